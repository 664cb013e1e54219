//! The command that works on a machine that has refused the namespaces of a lab.

use std::path::Path;

use base::shell::quote;

/// What the keeper prints on such a machine.
pub(crate) const ANSWER: &str = "forbidden";
/// Container engines, and the file that each puts into its containers.
const ENGINES: [(&str, &str); 2] = [("podman", "/run/.containerenv"), ("docker", "/.dockerenv")];

pub(crate) fn remedy() -> String {
    let command = own_command();
    if sys::namespace::effective_uid() != 0 && may_root_create_namespaces() != Some(false) {
        return format!("This machine restricts the namespaces of ordinary users. Run:\n  sudo {command}");
    }

    // By default, the host name of a container is its id.
    if let Some((engine, _)) = ENGINES.iter().find(|(_, marker)| Path::new(marker).exists())
        && let Ok(name) = std::fs::read_to_string("/etc/hostname")
    {
        let id = quote(name.trim());
        return format!(
            "A lab needs a container that was started with --privileged. To use a copy of this one, if its id is {id}, \
             run on its host:\n  \
             {engine} run --rm -it --privileged -u 0 --volumes-from {id} \"$({engine} commit {id})\" {command}"
        );
    }

    "Not even root may create namespaces here. Use a privileged container or a virtual machine".into()
}

fn may_root_create_namespaces() -> Option<bool> {
    const CAP_SYS_ADMIN: u64 = 1 << 21;

    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let limit = status.lines().find_map(|line| line.strip_prefix("CapBnd:"))?;
    Some(u64::from_str_radix(limit.trim(), 16).ok()? & CAP_SYS_ADMIN != 0)
}

/// The program has its absolute path, because sudo has another `PATH`.
fn own_command() -> String {
    let program = std::env::current_exe().unwrap_or_else(|_| "relevo".into());
    let words = std::iter::once(program.into_os_string()).chain(std::env::args_os().skip(1));
    words.map(|word| quote(&word.to_string_lossy())).collect::<Vec<_>>().join(" ")
}
