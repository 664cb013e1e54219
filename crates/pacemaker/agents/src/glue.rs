//! The fence plugins of cluster-glue, such as `external/ipmi`. The cluster runs them through `fence_legacy`.

use std::path::{Path, PathBuf};

use sys::Spawn;

use crate::installed::names_in;

/// The fence agent that runs a plugin, and its option that names the plugin.
pub const AGENT: &str = "fence_legacy";
pub const OPTION: &str = "plugin";
const PROGRAM: &str = "/usr/sbin/stonith";

/// The directories of the plugins on Debian and on other distributions.
fn directories() -> impl Iterator<Item = PathBuf> {
    let architectures = names_in(Path::new("/usr/lib")).into_iter().filter(|name| name.contains("-linux-"));
    let libraries = architectures.map(|name| Path::new("/usr/lib").join(name));
    libraries.chain(["/usr/lib", "/usr/lib64"].map(PathBuf::from)).map(|lib| lib.join("stonith/plugins"))
}

/// The installed plugins, sorted.
pub fn all() -> Vec<String> {
    let mut found: Vec<String> = directories().flat_map(|directory| in_directory(&directory)).collect();
    found.sort();
    found.dedup();
    found
}

fn in_directory(directory: &Path) -> Vec<String> {
    let scripts = names_in(&directory.join("external")).into_iter().map(|name| format!("external/{name}"));
    let libraries = names_in(&directory.join("stonith2"));
    // These two only run the plugins in their directories.
    let libraries = libraries.iter().filter_map(|name| name.strip_suffix(".so"));
    let libraries = libraries.filter(|name| !matches!(*name, "external" | "rhcs"));
    libraries.map(str::to_string).chain(scripts).collect()
}

/// Whether the type of a fence device is an installed plugin.
pub fn is_plugin(kind: &str) -> bool {
    !kind.starts_with("fence_") && all().iter().any(|known| known == kind)
}

/// The command that prints a plugin's metadata.
pub fn metadata_command(plugin: &str) -> Spawn {
    Spawn::new(PROGRAM).args(["-t", plugin, "-m"])
}
