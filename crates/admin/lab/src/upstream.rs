//! The distribution's upstream programs, for `--stack upstream`.

use crate::error::{Error, Result};
use crate::layout::Stack;
use std::path::Path;

/// Required programs, and the packages that provide them.
const NEEDED: [(&str, &str, bool); 6] = [
    ("/usr/sbin/corosync", "corosync", true),
    ("/usr/sbin/pacemakerd", "pacemaker", false),
    ("/usr/sbin/pcs", "pcs", false),
    ("/usr/share/pcsd/pcsd", "pcs", false),
    ("/usr/sbin/crm", "crmsh", false),
    ("/usr/lib/ocf/resource.d/heartbeat/IPaddr2", "resource-agents", false),
];

/// Checks that the programs of the stack are installed.
pub(crate) fn ensure(stack: Stack) -> Result<()> {
    let missing: Vec<&str> = match stack {
        Stack::Relevo => return Ok(()),
        Stack::Upstream => missing(|_| true),
        Stack::UpstreamCorosync => missing(|engine| engine),
    };
    if missing.is_empty() {
        return Ok(());
    }
    Err(Error::Failed(format!(
        "upstream's programs are not all installed; run as root: apt-get install --no-install-recommends {}",
        missing.join(" ")
    )))
}

/// Debian's package `pacemaker-remote` conflicts with `pacemaker`, so its daemon is rarely installed beside the stack.
pub(crate) fn ensure_remoted(stack: Stack) -> Result<()> {
    if stack != Stack::Upstream || Path::new("/usr/sbin/pacemaker-remoted").exists() {
        return Ok(());
    }
    Err(Error::Failed(
        "upstream's pacemaker-remoted is not installed; run `apt-get download pacemaker-remote`, unpack it with \
         `dpkg -x`, and name the program with --remoted".into(),
    ))
}

fn missing(wanted: impl Fn(bool) -> bool) -> Vec<&'static str> {
    let mut packages: Vec<&str> = NEEDED
        .iter()
        .filter(|(path, _, engine)| wanted(*engine) && !Path::new(path).exists())
        .map(|(_, package, _)| *package)
        .collect();
    packages.dedup();
    packages
}
