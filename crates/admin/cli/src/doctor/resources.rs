//! Finds what a configuration needs that Relevo's Pacemaker does not provide. It reads the CIB file, so the result is the
//! same before switching packages, while the cluster is stopped, and under upstream Pacemaker. Only the preview of the
//! scheduler needs the status of a running cluster.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cib_model::{properties, renamed};
use procedures::maintenance::{pending_changes, unmanaged_services};
use xml::{Document, Element};

use super::{CONFIGURATION, Check, failed, passed};

pub(super) const CIB: &str = "/var/lib/pacemaker/cib/cib.xml";
const WAY_BACK: &str = "keep the distribution's pacemaker package, or return to it (man relevo)";

/// Whether the installed `pacemakerd` is any version of Relevo, in which case it is a link.
pub(super) fn is_pacemaker_ours() -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let mut directories = std::env::split_paths(&path).chain(["/usr/sbin".into()]);
    let program = directories.find_map(|directory| directory.join("pacemakerd").canonicalize().ok());
    // It is a link to Relevo or, in the rpm packages, a script that runs one.
    program.is_some_and(|program| {
        !program.ends_with("pacemakerd")
            || std::fs::read_to_string(program).is_ok_and(|script| script.contains("/usr/libexec/relevo/"))
    })
}

/// The findings of `--resources`. They include corosync.conf, unless another cluster's CIB is being checked.
/// The second result is what would change, such as the actions of this program's scheduler.
pub(super) fn before_migration() -> (Vec<Check>, Vec<String>) {
    let is_local = std::env::var_os("CIB_file").is_none_or(|name| name.is_empty());
    let (mut findings, mut cib) = match read() {
        Ok(cib) => (of_configuration(&cib, true), Some(cib)),
        Err(finding) => (vec![finding], None),
    };
    if is_local {
        cib = super::cluster::cib().0;
    }
    let mut changes = cib.as_ref().map(|cib| preview(cib, &mut findings)).unwrap_or_default();
    changes.extend(cib.iter().flat_map(super::cluster::untied_primaries));
    changes.extend(cib.iter().flat_map(super::cluster::addresses_bound_by_dependents));
    // The check below reports a file that cannot be read.
    if is_local && let Ok(file) = corosync_conf::File::read(CONFIGURATION) {
        changes.extend(super::readings::differences(&file, &admin::Paths::default().corosync_authkey));
    }

    if is_local
        && !corosync_conf::is_absent(CONFIGURATION)
        && let Err(cause) = check_corosync()
    {
        findings.retain(Check::has_failed);
        let remedy =
            format!("change {CONFIGURATION} on all nodes first, or keep the distribution's packages");
        findings.push(failed(format!("Relevo's Corosync would not start: {cause}"), remedy));
    }
    (findings, changes)
}

/// Returns a warning for each change. They fail no check, because the rpm packages would then refuse an installation whose
/// effects the administrator accepts.
fn preview(cib: &Document, findings: &mut Vec<Check>) -> Vec<String> {
    if !cib_model::status::nodes(cib).any(|node| node.is_online()) {
        return Vec::new();
    }

    let found = pending_changes(cib).and_then(|changes| Ok((changes, unmanaged_services(cib)?)));
    let (changes, unmanaged) = match found {
        Ok(found) => found,
        Err(error) => return vec![format!("it is unknown what this version's scheduler would do: {error}")],
    };
    if changes.is_empty() && unmanaged.is_empty() {
        findings.push(passed("this version's scheduler would leave all services as they are"));
    }

    let known = changes
        .iter()
        .map(|change| format!("with this version's scheduler and without maintenance mode, {change}"));
    let unknown = unmanaged.iter().map(|id| {
        format!("it is unknown what this version's scheduler would do with {id}, which is unmanaged or in maintenance")
    });
    known.chain(unknown).collect()
}

/// A warning if the installed pcs prints other listings than Relevo's will.
pub(super) fn changing_listings() -> Option<String> {
    const TIMEOUT: Duration = Duration::from_secs(30);
    let old_version = |program: &str| {
        let answer = sys::Spawn::new(program).arg("--version").run(TIMEOUT).ok()?;
        let version = answer.stdout_text().trim().to_string();
        (version.starts_with("0.10.") || version.starts_with("0.11.")).then_some(version)
    };

    let version = ["pcs", "/usr/sbin/pcs"].into_iter().find_map(old_version)?;
    Some(format!(
        "pcs {version} is installed, and Relevo's pcs prints its listings as 0.12 does; to keep those \
         of 0.11 for scripts, set {}=0.11 in their environment or in /etc/environment",
        pcs::dialect::VARIABLE
    ))
}

fn check_corosync() -> Result<(), String> {
    let map = corosync::daemon::read_config(Path::new(CONFIGURATION)).map_err(|error| error.to_string())?;
    corosync::daemon::check_content(&map).map_err(|error| error.to_string())
}

/// The findings beside the other checks, which report renamed properties themselves.
pub(super) fn look() -> Vec<Check> {
    read().map_or_else(|finding| vec![finding], |cib| of_configuration(&cib, false))
}

fn read() -> Result<Document, Check> {
    let named = std::env::var_os("CIB_file").filter(|name| !name.is_empty()).map(PathBuf::from);
    let path = named.as_deref().unwrap_or(Path::new(CIB));
    let unread = |cause: String, remedy: String| {
        Err(failed(format!("{} cannot be read: {cause}", path.display()), remedy))
    };
    match std::fs::read(path).map(|bytes| Document::parse_bytes(&bytes)) {
        Ok(Ok(cib)) => Ok(cib),
        Ok(Err(error)) => unread(error.to_string(), format!("crm_verify -V -x {}", path.display())),
        Err(error) if error.kind() == ErrorKind::NotFound && named.is_none() => {
            Err(passed("no resources are configured on this host"))
        }
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            unread(error.to_string(), "sudo relevo doctor".into())
        }
        Err(error) => unread(error.to_string(), format!("ls -l {}", path.display())),
    }
}

fn of_configuration(cib: &Document, checks_properties: bool) -> Vec<Check> {
    let root = cib.root_element();
    let within = |section| root.path(&["configuration", section]).into_iter().flat_map(|it| it.descendants());

    let resources = within("resources").filter(|element| matches!(element.name(), "primitive" | "template"));
    let faults = resources.filter_map(|resource| lack(&resource));
    let mut findings: Vec<Check> = faults.map(|text| failed(text, WAY_BACK)).collect();
    if checks_properties {
        findings.extend(renamed_properties(cib));
    }
    if findings.is_empty() {
        findings.push(passed("Relevo supports everything in the configuration"));
    }
    let has_guest = |element: Element<'_>| element.name() == "bundle" && element.child("primitive").is_some();
    if !cib_model::nodes::remotes(cib).is_empty() || within("resources").any(has_guest) {
        findings.push(remote_key());
    }
    findings
}

/// The renamed properties that change their effect with the packages: Pacemaker before 3.0.2 reads only the former name.
fn renamed_properties(cib: &Document) -> Vec<Check> {
    let options = admin::property::in_effect(cib);
    let conflicts = snapshot::hazards::conflicts(&options);
    let mut findings: Vec<Check> = conflicts.map(|finding| Check::of(&finding)).collect();
    let version = properties::configured(cib, "dc-version").unwrap_or_default();
    let numbers: Vec<u32> = version.split(['.', '-']).map_while(|part| part.parse().ok()).take(3).collect();
    if numbers.is_empty() || numbers >= vec![3, 0, 2] || version.contains("relevo") {
        return findings;
    }
    for (current, former) in renamed::names() {
        if let (Some(value), None) =
            (properties::configured(cib, current), properties::configured(cib, former))
        {
            findings.push(failed(
                format!("Pacemaker {version} ignores {current}={value}, but Relevo applies it as {former}"),
                format!("crm_attribute --name {current} --delete, then set {former} if you want that value"),
            ));
        }
    }
    findings
}

/// A connection that cannot start gets its remote node fenced.
pub(super) fn remote_key() -> Check {
    match pacemakerd::check_remote_key() {
        Ok(()) => passed("this node has credentials for Pacemaker Remote"),
        Err(cause) => {
            failed(format!("this node cannot use Pacemaker Remote: {cause}"), "ls -l /etc/pacemaker/authkey")
        }
    }
}

/// What a resource or template needs that is missing. Agents from other packages are not checked, because a node does not
/// need the agents of resources that never run on it.
fn lack(resource: &Element<'_>) -> Option<String> {
    let (id, class, kind) = (resource.attr("id")?, resource.attr("class")?, resource.attr("type")?);
    let agent = match (class, resource.attr("provider")) {
        ("nagios" | "upstart", _) => {
            return Some(format!("{id} is of class {class}, which Relevo does not support"));
        }
        ("ocf", Some("pacemaker")) if is_gone(kind) => format!("ocf:pacemaker:{kind}"),
        _ => return None,
    };
    Some(format!("{id} needs {agent}, which Relevo's packages do not provide"))
}

/// Debian ships most `ocf:pacemaker` agents in a package that stays installed; other distributions ship them all in the
/// packages that Relevo replaces.
fn is_gone(kind: &str) -> bool {
    match kind {
        "o2cb" => true,
        "controld" => false,
        _ => {
            let file = Path::new(agents::installed::DIRECTORY).join("pacemaker").join(kind);
            agents::find("pacemaker", kind).is_none() && (!file.exists() || is_removed_by_rpm(&file))
        }
    }
}

/// Whether an agent belongs to an rpm package that Relevo's replaces without providing that agent.
fn is_removed_by_rpm(agent: &Path) -> bool {
    const PROVIDED: [&str; 2] = ["attribute", "ping"];
    const TIMEOUT: Duration = Duration::from_secs(30);
    let is_debian = Path::new("/usr/share/doc/pacemaker-resource-agents/copyright").exists();
    if is_debian || PROVIDED.iter().any(|name| agent.ends_with(name)) {
        return false;
    }

    match sys::Spawn::new("rpm")
        .args(["--query", "--queryformat", "%{NAME}\n", "--file"])
        .arg(agent)
        .run(TIMEOUT)
    {
        Ok(answer) => {
            answer.stdout_text().lines().any(|owner| matches!(owner, "pacemaker" | "pacemaker-cli"))
        }
        // A locked database must not let an unsafe installation pass.
        Err(error) => matches!(error, sys::RunError::TimedOut(_)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_property_that_would_change_its_effect_is_a_problem() {
        let problems = |properties: &str| {
            let pair = |(name, value)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
            let pairs: String = properties.split(' ').filter_map(|it| it.split_once('=')).map(pair).collect();
            let text = format!(
                "<cib><configuration><crm_config><cluster_property_set id='o'>{pairs}</cluster_property_set>\
                 </crm_config></configuration></cib>"
            );
            of_configuration(&Document::parse(&text).unwrap(), true)
                .iter()
                .filter(|it| it.has_failed())
                .count()
        };
        assert_eq!(problems("dc-version=2.1.5-a3f44794f94 stonith-enabled=true fencing-enabled=false"), 1);
        assert_eq!(problems("dc-version=2.1.5-a3f44794f94 fencing-enabled=false"), 1);
        assert_eq!(problems("dc-version=2.1.5-a3f44794f94 stonith-enabled=false"), 0);
        assert_eq!(problems("dc-version=3.0.2-0a519a6e6b fencing-enabled=false"), 0);
    }
}
