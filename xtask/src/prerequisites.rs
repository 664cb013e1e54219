//! What `cargo xtask test --install` installs: Debian packages, and tools in the target directory.

use std::path::PathBuf;

use crate::run::{command, is_installed, is_root, stdout, target};

/// Debian packages for the standard tests. Most are upstream's programs, which the tests compare with.
const FOR_TESTS: &[&str] = &[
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
    // Upstream's pcsd runs /usr/bin/systemctl, which a lab can replace only if it exists.
    "systemd",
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
    // Limits the SSH connections to a host of a lab.
    "iptables",
    // Unpacks programs of Debian 13.
    "mmdebstrap",
    // Shell completion.
    "zsh",
    "fish",
    // The web UI and the metrics.
    "chromium-headless-shell",
    "fonts-dejavu-core",
    "prometheus-hacluster-exporter",
    // The manual's web server and alert rules.
    "keepalived",
    "nginx",
    "prometheus",
    // Linters for scripts.
    "python3-venv",
    "shellcheck",
    "git",
];

/// This package is not installed, because that would create host keys and start an SSH server on the machine. The tests run
/// its sshd only inside the hosts of a lab.
const UNPACKED: &str = "openssh-server";

/// The major version of Node.js that the packages in `tests/tools` need.
const OLDEST_NODE: u32 = 26;

/// Further packages for `--full`: to build and test Relevo's packages, for the fuzzer, for bundles, and for arm64.
/// The test with Enterprise Linux's C library also needs micromamba, which Debian 12 does not have.
pub const FOR_FULL: &[&str] = &[
    "ansible-core",
    "apt-utils",
    "binutils",
    "cpio",
    "crun",
    "debhelper",
    "dnf",
    "e2fsprogs",
    "g++",
    "gcc-aarch64-linux-gnu",
    "libc6-dev-arm64-cross",
    "libgcc-s1:arm64",
    "libpam0g:arm64",
    "lintian",
    "patchelf",
    "podman",
    "qemu-system-arm",
    "qemu-system-x86",
    "qemu-user",
    "rpm",
    "systemd-container",
    "podman",
    "runc",
    "tgt",
    "zypper",
];

/// Installs the Debian packages that the tests need.
///
/// # Errors
/// This is not root on Debian 12, or an installation fails.
pub fn install_packages(is_full: bool) -> Result<(), String> {
    let release = std::fs::read_to_string("/etc/os-release").unwrap_or_default();
    if !is_root() || !release.lines().any(|line| line == "VERSION_CODENAME=bookworm") {
        return Err("--install needs root on Debian 12, whose programs the tests compare with; \
                    'cargo xtask test' runs the other tests anywhere"
            .into());
    }
    let node = stdout("node", &["--print", "parseInt(process.versions.node)"])
        .and_then(|text| text.trim().parse().ok());
    if node < Some(OLDEST_NODE) {
        return Err(format!(
            "first install Node.js {OLDEST_NODE} or later with npm; Debian 12's is too old for the browser tests"
        ));
    }
    let mut packages = [FOR_TESTS, if is_full { FOR_FULL } else { &[] }].concat();
    packages.retain(|name| !is_installed(name));
    if has_arm64(&packages) {
        command("dpkg", &["--add-architecture", "arm64"])?;
    }
    if !packages.is_empty() {
        command("apt-get", &["update", "-q"])?;
        let install =
            ["DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "-y", "--no-install-recommends"];
        command("env", &[&install, packages.as_slice()].concat())?;
    }
    Ok(())
}

/// Installs the other tools in the target directory.
///
/// # Errors
/// An installation fails.
pub fn install_tools() -> Result<(), String> {
    unpack()?;
    command("sh", &["tests/tools/unpack-pacemaker-3.sh", &target().join("pacemaker-3").to_string_lossy()])?;
    python_tools("tests/tools/requirements.txt")?;
    npm_tools()
}

/// # Errors
/// One of these Debian packages is missing.
pub fn require(packages: &[&str]) -> Result<(), String> {
    first_run(&commands_to_install(packages))
}

/// The commands that install those of these Debian packages that are missing.
pub fn commands_to_install(packages: &[&str]) -> Vec<String> {
    let missing: Vec<&str> = packages.iter().copied().filter(|name| !is_installed(name)).collect();
    let sudo = if is_root() { "" } else { "sudo " };

    let mut commands = Vec::new();
    if has_arm64(&missing) {
        commands.push(format!("{sudo}dpkg --add-architecture arm64"));
        commands.push(format!("{sudo}apt-get update"));
    }
    if !missing.is_empty() {
        // qemu-user recommends a package that would register it with the kernel for all foreign programs.
        commands.push(format!("{sudo}apt-get install --no-install-recommends {}", missing.join(" ")));
    }
    commands
}

/// Asks the user to run these commands.
///
/// # Errors
/// There is at least one.
pub fn first_run(commands: &[String]) -> Result<(), String> {
    if commands.is_empty() {
        return Ok(());
    }
    Err(format!("prerequisites are missing; first run:\n  {}", commands.join("\n  ")))
}

fn has_arm64(packages: &[&str]) -> bool {
    packages.iter().any(|name| name.ends_with(":arm64"))
}

/// Unpacks the package [`UNPACKED`] into `unpacked` in the target directory.
fn unpack() -> Result<(), String> {
    let directory = target().join("unpacked");
    if is_installed(UNPACKED) || directory.join("usr").exists() {
        return Ok(());
    }
    let script = r#"mkdir -p "$1" && cd "$1" && apt-get download -q "$2" && dpkg-deb -x "$2"_*.deb ."#;
    let fetch = || command("sh", &["-c", script, "sh", &directory.to_string_lossy(), UNPACKED]);
    // The package lists may be missing or out of date.
    fetch().or_else(|_| command("apt-get", &["update", "-q"]).and_then(|()| fetch()))
}

/// The virtual environment with the tools from PyPI.
pub fn venv() -> PathBuf {
    target().join("venv")
}

/// The directory with `node_modules`. Scripts that import those packages are copied below it.
pub fn npm() -> PathBuf {
    target().join("npm")
}

/// Installs the pinned tools of a requirements file in [`venv`].
///
/// # Errors
/// Python is missing, or the installation fails.
pub fn python_tools(requirements: &str) -> Result<(), String> {
    let pip = venv().join("bin/pip");
    if !pip.exists() {
        command("python3", &["-m", "venv", &venv().to_string_lossy()])?;
    }
    command(
        &pip.to_string_lossy(),
        &["install", "--quiet", "--disable-pip-version-check", "--requirement", requirements],
    )
}

/// Installs the locked npm packages in [`npm`].
///
/// # Errors
/// npm is missing, or the installation fails.
pub fn npm_tools() -> Result<(), String> {
    let script = r#"mkdir -p "$1" && cp tests/tools/package*.json "$1" && cd "$1" && npm ci --no-audit --no-fund --ignore-scripts"#;
    command("sh", &["-c", script, "sh", &npm().to_string_lossy()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_error_names_all_missing_packages_and_their_architecture() {
        assert_eq!(require(&[]), Ok(()));

        let error = require(&["relevo-absent-a", "relevo-absent-b"]).unwrap_err();
        assert!(error.ends_with(" relevo-absent-a relevo-absent-b"), "{error}");
        assert!(!error.contains("--add-architecture"), "{error}");

        let error = require(&["relevo-absent-a", "relevo-absent-b:arm64"]).unwrap_err();
        assert!(error.contains("dpkg --add-architecture arm64"), "{error}");
        assert!(error.ends_with(" relevo-absent-a relevo-absent-b:arm64"), "{error}");
    }
}
