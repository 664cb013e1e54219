//! Boots a host: creates its namespaces, network link and init process.

use crate::error::{Context, Error, Result};
use crate::files::HostFiles;
use crate::layout::{Host, INTERFACE, Layout, PREFIX, Plan, Role};
use rustix::fs::{Mode, OFlags};
use std::ffi::OsString;
use std::io::Read;
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{PermissionsExt, chown, symlink};
use std::path::Path;
use std::process::{Command, Stdio};
use sys::namespace::{self, Kinds};
use sys::rtnl::{AddressOptions, Rtnl};

/// Directory inside a host for the lab's own files.
pub(crate) const RUN_DIRECTORY: &str = "/run/relevo";
/// The control socket of a host's supervisor.
pub(crate) const SUPERVISOR_SOCKET: &str = "/run/relevo/systemctl.sock";
/// The socket inside a host on which the keeper accepts requests from fence agents.
pub(crate) const KEEPER_SOCKET: &str = "/run/relevo/keeper.sock";
/// The multi-call program inside a host.
pub(crate) const PROGRAM: &str = "/run/relevo/relevo";
/// First directory of PATH inside a host.
pub(crate) const BIN_DIRECTORY: &str = "/run/relevo/bin";
/// The byte that the init process sends when it is ready.
pub(crate) const READY: u8 = b'R';
/// Usual locations of systemctl; often the same directory under two names.
const SYSTEMCTL_PATHS: [&str; 2] = ["/usr/bin/systemctl", "/bin/systemctl"];
/// Usual locations of SBD's unit file.
const SBD_UNITS: [&str; 2] = ["/usr/lib/systemd/system/sbd.service", "/lib/systemd/system/sbd.service"];
/// Usual locations of ping. If it is missing, the built-in one is used.
const PING_PATHS: [&str; 4] = ["/usr/bin/ping", "/bin/ping", "/usr/sbin/ping", "/sbin/ping"];
/// Where fence agents are installed, and where resource agents look for the cluster's tools (`HA_SBIN_DIR`).
const AGENT_DIRECTORY: &str = "/usr/sbin";
/// Where a host sees the machine's own `/usr/sbin`.
const MACHINE_SBIN: &str = "/run/relevo/machine-sbin";
/// The same directory, for a guest inside the host that has its own `/run`.
const MACHINE_SBIN_FOR_GUESTS: &str = "/var/lib/relevo-lab/machine-sbin";
/// Name of the switch.
pub(crate) const BRIDGE: &str = "switch";

fn own_net_namespace() -> Result<OwnedFd> {
    rustix::fs::open("/proc/thread-self/ns/net", OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty())
        .context(|| "cannot open the network namespace".into())
}

/// Entry point of the short-lived process that creates a host, started by the keeper in the switch's namespaces. Returns the
/// PID of the host's init process.
pub(crate) fn boot(layout: &Layout, name: &str) -> Result<u32> {
    let plan = layout.plan()?;
    let host = plan.host(name)?;
    let switch = own_net_namespace()?;
    // Query this before creating the namespaces, because the first child in the new PID namespace becomes its process 1.
    let commands = if host.is_server() { crate::services::commands(&plan) } else { Vec::new() };
    if let Err(error) = crate::clocks::restart() {
        sys::errln!("cannot create a time namespace: {error}; {name} has the machine's uptime");
    }
    let kinds = Kinds::NET.and(Kinds::MOUNT).and(Kinds::UTS).and(Kinds::IPC).and(Kinds::PID);
    namespace::unshare(kinds).context(|| "cannot create namespaces".into())?;
    let inside = own_net_namespace()?;
    connect_cable(&host, &switch, &inside)?;
    configure_interface(&host)?;
    namespace::make_mounts_private().context(|| "cannot make mounts private".into())?;
    let files = HostFiles::new(layout, &host);
    prepare_run(&plan, &host, &files, &commands)?;
    show_keeper(layout, &files.run)?;
    files.mount()?;
    overlay_sbin(&files.run, &commands);
    replace_systemctl(&plan)?;
    hide_sbd_unit()?;
    // Last, because the lab's own files may be below the machine's /run.
    namespace::bind(&files.run, Path::new("/run")).context(|| "cannot mount /run".into())?;
    start_process_one(&host, &plan)
}

fn connect_cable(host: &Host, switch: &OwnedFd, inside: &OwnedFd) -> Result<()> {
    let enter =
        |ns: &OwnedFd| namespace::enter(ns, Kinds::NET).context(|| "cannot enter a network namespace".into());
    enter(switch)?;
    let made = plug_in(host, inside);
    enter(inside)?;
    made.context(|| format!("cannot connect {} to the switch", host.name))
}

fn plug_in(host: &Host, inside: &OwnedFd) -> sys::Result<()> {
    let mut rtnl = Rtnl::open()?;
    // Left over from a host that was just powered off.
    if let Ok(old) = rtnl.link(&host.port()) {
        rtnl.delete_link(old.index)?;
    }
    rtnl.add_veth(&host.port(), INTERFACE, host.mac(), inside)?;
    let (port, bridge) = (rtnl.link(&host.port())?, rtnl.link(BRIDGE)?);
    rtnl.set_master(port.index, bridge.index)?;
    rtnl.set_up(port.index, true)
}

fn configure_interface(host: &Host) -> Result<()> {
    let configure = || -> sys::Result<()> {
        let mut rtnl = Rtnl::open()?;
        let lo = rtnl.link("lo")?;
        rtnl.set_up(lo.index, true)?;
        let link = rtnl.link(INTERFACE)?;
        let options =
            AddressOptions { broadcast: Some(Ipv4Addr::new(172, 31, 255, 255)), ..AddressOptions::default() };
        rtnl.add_address(link.index, host.address().into(), PREFIX, &options)?;
        rtnl.set_up(link.index, true)
    };
    configure().context(|| format!("cannot configure the network of {}", host.name))
}

/// A fresh /run and /dev/shm, with the commands of the node.
fn prepare_run(plan: &Plan, host: &Host, files: &HostFiles, commands: &[String]) -> Result<()> {
    let run = &files.run;
    let make = |path: &Path, mode: u32| -> Result<()> {
        let made = std::fs::create_dir_all(path)
            .and_then(|()| std::fs::set_permissions(path, PermissionsExt::from_mode(mode)));
        made.context(|| format!("cannot create {}", path.display()))
    };
    namespace::mount("tmpfs", run, "mode=755").context(|| format!("cannot mount {}", run.display()))?;
    for (dir, mode) in [("lock", 0o1777), ("crm", 0o750), ("resource-agents", 0o755), ("user", 0o755)] {
        make(&run.join(dir), mode)?;
    }
    if host.is_server() {
        // Makes pcs use its systemd code path.
        make(&run.join("systemd/system"), 0o755)?;
        let unit = run.join("systemd/system/hello.service");
        std::fs::write(&unit, "[Service]\n").context(|| format!("cannot create {}", unit.display()))?;
    }
    let (uid, gid) = files.cluster_ids();
    chown(run.join("crm"), Some(uid), Some(gid)).context(|| "cannot change the owner of /run/crm".into())?;
    let own = run.join("relevo");
    make(&own.join("bin"), 0o755)?;
    let program = own.join("relevo");
    std::fs::write(&program, "").context(|| format!("cannot create {}", program.display()))?;
    namespace::bind(&plan.program, &program)
        .context(|| format!("cannot mount {} in the host", plan.program.display()))?;
    if host.role == Role::Remote {
        // pcs looks for the unit.
        let unit = run.join("systemd/system/pacemaker_remote.service");
        std::fs::write(&unit, "[Service]\n").context(|| format!("cannot create {}", unit.display()))?;
    }
    if let Some(remoted) = &plan.remoted {
        let link = own.join("bin/pacemaker-remoted");
        symlink(remoted, &link).context(|| format!("cannot create {}", link.display()))?;
    }
    link_commands(commands, &own.join("bin"))?;
    add_harmless(&own.join("bin"))?;
    namespace::mount("tmpfs", Path::new("/dev/shm"), "mode=1777").context(|| "cannot mount /dev/shm".into())
}

/// Installs a harmless stub in place of a program that would reset the whole machine. Tests replace it with their own.
fn add_harmless(bin: &Path) -> Result<()> {
    let path = bin.join("sbd");
    let text = "#!/bin/sh\necho 'sbd: not in a lab, it would reset the whole machine' >&2\nexit 1\n";
    write_script(&path, text).context(|| format!("cannot create {}", path.display()))
}

fn write_script(path: &Path, text: &str) -> std::io::Result<()> {
    std::fs::write(path, text)?;
    std::fs::set_permissions(path, PermissionsExt::from_mode(0o755))
}

/// Lets fence agents in the host talk to the keeper.
fn show_keeper(layout: &Layout, run: &Path) -> Result<()> {
    let socket = run.join("relevo/keeper.sock");
    std::fs::write(&socket, "").context(|| format!("cannot create {}", socket.display()))?;
    namespace::bind(&layout.control(), &socket)
        .context(|| "cannot mount the supervisor's socket in the host".into())
}

/// Whether resource agents call this command by its path in `/usr/sbin`.
fn is_called_by_agents(name: &str) -> bool {
    name.starts_with("crm_") || matches!(name, "crmadmin" | "cibadmin" | "attrd_updater" | "stonith_admin")
}

/// Mounts a writable layer over the machine's `/usr/sbin`, with the lab's fence agent and with the tools among `commands`
/// that resource agents call by absolute path. Without the layer, agents would run the tools of an upstream installation on
/// the machine; those remain available in [`MACHINE_SBIN`]. Users can add agents to the layer. Where overlay mounts are not
/// permitted, the lab runs without it.
fn overlay_sbin(run: &Path, commands: &[String]) {
    let (upper, work) = (run.join("relevo/sbin"), run.join("relevo/sbin-work"));
    let add = || -> std::io::Result<()> {
        std::fs::create_dir(&upper)?;
        std::fs::create_dir(&work)?;
        for machine in [run.join(MACHINE_SBIN.trim_start_matches("/run/")), MACHINE_SBIN_FOR_GUESTS.into()] {
            std::fs::create_dir_all(&machine)?;
            namespace::bind(Path::new(AGENT_DIRECTORY), &machine)?;
        }
        for name in commands.iter().filter(|name| is_called_by_agents(name)) {
            // A node of a mixed cluster changes to upstream's tools by removing its links.
            let own = format!("{BIN_DIRECTORY}/{name}");
            let text = format!(
                "#!/bin/sh\n[ -e {own} ] && exec {own} \"$@\"\nexec {MACHINE_SBIN_FOR_GUESTS}/{name} \"$@\"\n"
            );
            write_script(&upper.join(name), &text)?;
        }
        symlink(PROGRAM, upper.join("fence_lab"))?;
        symlink(Path::new(BIN_DIRECTORY).join("sbd"), upper.join("sbd"))?;
        let (upper, work) = (upper.display(), work.display());
        let layers = format!("lowerdir={AGENT_DIRECTORY},upperdir={upper},workdir={work}");
        Ok(namespace::mount("overlay", Path::new(AGENT_DIRECTORY), &layers)?)
    };
    if let Err(error) = add() {
        sys::errln!(
            "cannot mount an overlay on {AGENT_DIRECTORY}: {error}; fence_lab is missing, and resource agents \
             call the machine's own cluster tools"
        );
    }
}

/// Masks the machine's unit of SBD, whose daemon a host never runs, so that pcs reports SBD as not installed.
fn hide_sbd_unit() -> Result<()> {
    for path in SBD_UNITS.map(Path::new).into_iter().filter(|path| path.is_file()) {
        namespace::bind(Path::new("/dev/null"), path)
            .context(|| format!("cannot hide {}", path.display()))?;
    }
    Ok(())
}

/// Programs that call systemctl by its path must reach the host's supervisor too.
fn replace_systemctl(plan: &Plan) -> Result<()> {
    for path in SYSTEMCTL_PATHS.map(Path::new) {
        if path.symlink_metadata().is_ok_and(|m| m.is_file()) {
            namespace::bind(&plan.program, path).context(|| format!("cannot replace {}", path.display()))?;
            break;
        }
    }
    Ok(())
}

fn link_commands(commands: &[String], bin: &Path) -> Result<()> {
    let mut names = ["relevo", "systemctl"].map(str::to_owned).to_vec();
    if !PING_PATHS.iter().any(|path| Path::new(path).exists()) {
        names.push("ping".to_owned());
    }
    for name in names.iter().chain(commands) {
        let link = bin.join(name);
        if !link.exists() {
            symlink(PROGRAM, &link).context(|| format!("cannot create {}", link.display()))?;
        }
    }
    Ok(())
}

/// Starts the host's init process and waits until it is ready.
fn start_process_one(host: &Host, plan: &Plan) -> Result<u32> {
    let (mut read, write) = std::io::pipe().context(|| "cannot create a pipe".into())?;
    let words: [OsString; 4] =
        ["lab".into(), "__init".into(), host.name.clone().into(), plan.encode().into()];
    let child = Command::new(PROGRAM)
        .args(words)
        .env_clear()
        .stdin(Stdio::inherit())
        .stdout(write)
        .spawn()
        .context(|| format!("cannot start {}", host.name))?;
    let mut said = [0];
    match read.read(&mut said) {
        Ok(1) if said == [READY] => Ok(child.id()),
        _ => Err(Error::Failed(format!("{} did not start; see the lab's log", host.name))),
    }
}
