//! The system packages that the tests need.

use std::io::IsTerminal as _;

use crate::run::{command, is_installed, is_root, target};

/// Debian packages for `cargo xtask test`. Most are upstream's programs, which the tests compare with.
pub const FOR_TESTS: &[&str] = &[
    "corosync",
    "pacemaker",
    "pacemaker-cli-utils",
    "pcs",
    "crmsh",
    "resource-agents",
    "iproute2",
    "iputils-ping",
    "nftables",
    "libxml2-utils",
    "curl",
    "procps",
    "corosync-vqsim",
    "corosync-qdevice",
    "corosync-qnetd",
    "gcc",
    "libc6-dev",
    "libcpg-dev",
    "libquorum-dev",
    "libvotequorum-dev",
    "libcmap-dev",
    "libcfg-dev",
    // Fence agents, and what they and their simulated devices need.
    "fence-agents",
    "cluster-glue",
    "dlm-controld",
    "snmp",
    "openssl",
    "booth",
    "booth-pacemaker",
    // `crm cluster`. The server is in `UNPACKED`, and needs this library.
    "openssh-client",
    "libwrap0",
    // Shell completion.
    "zsh",
    "fish",
    // The web UI and the metrics.
    "chromium-headless-shell",
    "fonts-dejavu-core",
    "prometheus-hacluster-exporter",
    // The manual's web server and alert rules.
    "nginx",
    "prometheus",
    // Linters for scripts.
    "python3-venv",
    "shellcheck",
];

/// This package is not installed, because that would create host keys and start an SSH server on the machine. The tests run
/// its sshd only inside the hosts of a lab.
const UNPACKED: &str = "openssh-server";

/// Further packages for `--full`: to build and test Relevo's packages, for the fuzzer, and for bundles.
pub const FOR_FULL: &[&str] = &[
    "ansible-core",
    "apt-utils",
    "binutils",
    "crun",
    "debhelper",
    "e2fsprogs",
    "g++",
    "iptables",
    "lintian",
    "mmdebstrap",
    "podman",
    "qemu-system-x86",
    "rpm",
    "systemd-container",
    "tgt",
];

/// Lists the missing packages and installs them; on a terminal only after asking. Tests that still lack one are skipped.
///
/// # Errors
/// When the installation fails.
pub fn install(packages: &[&str]) -> Result<(), String> {
    let missing: Vec<&str> = packages.iter().copied().filter(|name| !is_installed(name)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let install = [&["apt-get", "install", "-y", "--no-install-recommends"], missing.as_slice()].concat();
    eprintln!("\nThe tests use these Debian packages, which are not installed:\n  {}", missing.join(" "));
    eprintln!("Debian starts the services of some of them, so prefer a machine that is meant for testing.");
    let can_install = is_root() && std::path::Path::new("/usr/bin/apt-get").exists();
    if !can_install || !is_confirmed() {
        eprintln!(
            "Tests that need them will be skipped. To install them, run as root:\n  {}",
            install.join(" ")
        );
        return Ok(());
    }
    command("apt-get", &["update", "-q"])?;
    command("env", &[&["DEBIAN_FRONTEND=noninteractive"], install.as_slice()].concat())
}

/// Unpacks the package [`UNPACKED`] into `unpacked` in the target directory. If that fails, its tests are skipped.
pub fn unpack() {
    let directory = target().join("unpacked");
    if is_installed(UNPACKED) || directory.join("usr").exists() {
        return;
    }
    let script = r#"mkdir -p "$1" && cd "$1" && apt-get download -q "$2" && dpkg-deb -x "$2"_*.deb ."#;
    let fetch = || command("sh", &["-c", script, "sh", &directory.to_string_lossy(), UNPACKED]);
    // The package lists may be missing or out of date.
    if let Err(error) = fetch().or_else(|_| command("apt-get", &["update", "-q"]).and_then(|()| fetch())) {
        eprintln!("Could not unpack {UNPACKED}, so the tests that need it will be skipped: {error}");
    }
}

fn is_confirmed() -> bool {
    let input = std::io::stdin();
    if !input.is_terminal() {
        return true;
    }
    eprint!("Install them now? [y/N] ");
    let mut answer = String::new();
    input.read_line(&mut answer).is_ok() && matches!(answer.trim(), "y" | "Y" | "yes")
}
