//! `--list-options`: describes the options of the cluster, primitives and fence devices, as text or as OCF metadata.

use base::ExitCode;
use cib_model::properties::{Kind, PROPERTIES, Property, Use};
use xml::{Document, Element, NodeId};

use crate::err;
use crate::options::Parsed;
use crate::output::answer;

/// A list of options, with its name, title and description.
struct List {
    name: &'static str,
    title: &'static str,
    about: &'static str,
    options: Vec<Listed>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
struct Listed {
    name: String,
    short: String,
    /// Equal to `short` if there is no longer description.
    long: String,
    kind: String,
    /// `None` if there is no default or it depends on other settings.
    default: Option<String>,
    choices: Vec<String>,
    is_advanced: bool,
    is_deprecated: bool,
    /// The option that replaces this one.
    replaced_by: Option<String>,
    /// Set by the cluster, not by users.
    is_generated: bool,
}

/// Prints the requested list, which must be one of the tool's `lists`.
pub(crate) fn show(parsed: &Parsed, tool: &str, lists: &[&str]) -> Result<(), ExitCode> {
    let wanted = parsed.value("list-options").unwrap_or_default();
    let list = match wanted {
        _ if !lists.contains(&wanted) => None,
        "cluster" => Some(cluster()),
        "primitive" => Some(primitive()),
        _ => Some(fencing()),
    };
    let Some(list) = list else {
        let allowed = lists.join(", ");
        err(&format!("{tool}: Invalid --list-options value '{wanted}'. Allowed values: {allowed}"));
        return Err(ExitCode::USAGE);
    };
    answer(|| list.text(parsed.has("all")), |doc, root| list.element(doc, root));
    Ok(())
}

fn cluster() -> List {
    let choices =
        |property: &Property| property.choices().unwrap_or_default().into_iter().map(str::to_string);
    let one = |property: &Property| Listed {
        name: property.name.to_string(),
        short: property.about.to_string(),
        long: property.about.to_string(),
        kind: property.kind_name().to_string(),
        default: Some(property.default.to_string()).filter(|text| !text.is_empty()),
        choices: choices(property).collect(),
        is_advanced: property.is_advanced(),
        is_deprecated: property.whose == Use::Deprecated || property.today().is_some(),
        replaced_by: property.today().map(str::to_string),
        is_generated: property.is_read_only() && property.name != "cluster-name",
    };
    List {
        name: "cluster-options",
        title: "Pacemaker cluster options",
        about: "Cluster options (properties) apply to the whole cluster and are stored in the crm_config section.",
        options: PROPERTIES.iter().filter(|property| !property.is_hidden()).map(one).collect(),
    }
}

/// Name, type, default, allowed values and description.
type Meta = (&'static str, Kind, &'static str, &'static str);

const ROLES: Kind = Kind::OneOf(&["Stopped", "Started", "Unpromoted", "Promoted"]);
const NEEDS: Kind = Kind::OneOf(&["nothing", "quorum", "fencing", "unfencing"]);
const ACTIVE_TWICE: Kind = Kind::OneOf(&["block", "stop_only", "stop_start", "stop_unexpected"]);

const PRIMITIVE: &[Meta] = &[
    (
        "priority",
        Kind::Score,
        "0",
        "If not all resources can run, those with a higher priority are preferred.",
    ),
    (
        "critical",
        Kind::Boolean,
        "true",
        "Default for the influence option of colocation constraints with this resource as the dependent.",
    ),
    ("target-role", ROLES, "Started", "The highest role that the cluster may put the resource in."),
    (
        "is-managed",
        Kind::Boolean,
        "true",
        "Whether the cluster may start, stop, promote and demote the resource.",
    ),
    (
        "maintenance",
        Kind::Boolean,
        "false",
        "Whether the cluster stops managing and monitoring the resource.",
    ),
    ("resource-stickiness", Kind::Score, "", "Score added to the node on which the resource is active."),
    ("requires", NEEDS, "", "Conditions that must be met before the resource can start."),
    (
        "migration-threshold",
        Kind::Score,
        "INFINITY",
        "Number of failures after which the resource is banned from a node; 0 disables the limit.",
    ),
    ("failure-timeout", Kind::Time, "0", "Time after which failures expire; 0 means never."),
    (
        "multiple-active",
        ACTIVE_TWICE,
        "stop_start",
        "The recovery for a resource that is found running on several nodes.",
    ),
    ("allow-migrate", Kind::Boolean, "", "Whether to use live migration, if the agent supports it."),
    ("allow-unhealthy-nodes", Kind::Boolean, "false", "Whether the resource may run on unhealthy nodes."),
    (
        "container-attribute-target",
        Kind::Text,
        "",
        "If set to host, a resource in a container uses the node attributes of the container's host.",
    ),
    ("remote-node", Kind::Text, "", "Name of the guest node that this virtual machine resource provides."),
    ("remote-addr", Kind::Text, "", "Address of the guest node (default: its name)."),
    ("remote-port", Kind::Port, "3121", "Port of the guest node."),
    ("remote-connect-timeout", Kind::Watchdog, "60s", "Timeout for connecting to the guest node."),
    (
        "remote-allow-migrate",
        Kind::Boolean,
        "true",
        "Whether the guest node's connection may be live-migrated.",
    ),
];

fn primitive() -> List {
    let one = |(name, kind, default, about): &Meta| {
        let choices = if let Kind::OneOf(all) = kind { *all } else { &[] };
        Listed {
            name: (*name).to_string(),
            short: (*about).to_string(),
            long: (*about).to_string(),
            kind: kind.name().to_string(),
            default: Some((*default).to_string()).filter(|text| !text.is_empty()),
            choices: choices.iter().map(ToString::to_string).collect(),
            ..Listed::default()
        }
    };
    List {
        name: "primitive-meta",
        title: "Primitive meta-attributes",
        about: "Meta-attributes control how the cluster manages a primitive; they are not parameters of its agent.",
        options: PRIMITIVE.iter().map(one).collect(),
    }
}

const ADVANCED: &str = "Advanced use only: ";

/// The options in the fencer's metadata.
fn fencing() -> List {
    let options = Document::parse(&fencer::metadata()).ok().map(|doc| {
        let parameters = doc.root_element().child("parameters").into_iter();
        parameters.flat_map(|all| all.children_named("parameter")).map(parameter).collect()
    });
    List {
        name: "fence-attributes",
        title: "Fencing resource common parameters",
        about: "These parameters are available for all fence devices and are interpreted by the fencer, not the agent.",
        options: options.unwrap_or_default(),
    }
}

fn parameter(parameter: Element<'_>) -> Listed {
    let text = |name: &str| parameter.child(name).map(Element::text).unwrap_or_default();
    let short = text("shortdesc");
    let content = parameter.child("content");
    let of_content = |name: &str| content.and_then(|content| content.attr(name)).map(str::to_string);
    Listed {
        name: parameter.attr("name").unwrap_or_default().to_string(),
        is_advanced: short.starts_with(ADVANCED),
        short: short.trim_start_matches(ADVANCED).to_string(),
        long: text("longdesc"),
        kind: of_content("type").map_or_else(String::new, |kind| kind.replace("time", "duration")),
        default: of_content("default").filter(|text| !text.is_empty()),
        ..Listed::default()
    }
}

impl Listed {
    fn text(&self, indent: &str) -> String {
        let Listed { name, short, long, .. } = self;
        let more = if long == short { String::new() } else { format!("{indent}  * {long}\n") };
        let who = if self.is_generated { " (generated by Pacemaker)" } else { "" };
        let mark = |choice: &String| {
            format!("\"{choice}\"{}", if self.default.as_ref() == Some(choice) { " (default)" } else { "" })
        };
        let values = match &self.default {
            _ if !self.choices.is_empty() => self.choices.iter().map(mark).collect::<Vec<_>>().join(", "),
            Some(default) => format!("{} (default: {default})", self.kind),
            None => format!("{} (no default)", self.kind),
        };
        format!("{indent}* {name}: {short}\n{more}{indent}  * Possible values{who}: {values}\n")
    }

    fn element(&self, doc: &mut Document, list: NodeId) {
        let flag = |is_set: bool| if is_set { "1" } else { "0" };
        let about = [
            ("name", self.name.as_str()),
            ("advanced", flag(self.is_advanced)),
            ("generated", flag(self.is_generated)),
        ];
        let entry = doc.append_with(list, "parameter", &about);
        if self.is_deprecated {
            let place = doc.append(entry, "deprecated");
            if let Some(name) = &self.replaced_by {
                doc.append_with(place, "replaced-with", &[("name", name)]);
            }
        }
        describe(doc, entry, &self.long, &self.short);
        let kind = if self.choices.is_empty() { self.kind.as_str() } else { "select" };
        let content = doc.append_with(entry, "content", &[("type", kind)]);
        if let Some(default) = &self.default {
            doc.set_attr(content, "default", default);
        }
        for choice in &self.choices {
            doc.append_with(content, "option", &[("value", choice)]);
        }
    }
}

fn describe(doc: &mut Document, at: NodeId, long: &str, short: &str) {
    for (name, text) in [("longdesc", long), ("shortdesc", short)] {
        let place = doc.append_with(at, name, &[("lang", "en")]);
        doc.append_text(place, text);
    }
}

impl List {
    /// The text form. Common options come first; the others are shown only with `all`.
    fn text(&self, all: bool) -> String {
        let part = |indent: &str, wanted: &dyn Fn(&Listed) -> bool| {
            let of_part = self.options.iter().filter(|option| wanted(option));
            of_part.map(|option| option.text(indent)).collect::<Vec<_>>().join("\n")
        };
        let usual = part("  ", &|option| !option.is_advanced && !option.is_deprecated);
        let mut text = format!("{}\n\n{}\n\n{usual}", self.title, self.about);
        let advanced = part("    ", &|option| option.is_advanced && !option.is_deprecated);
        let deprecated = part("    ", &|option| option.is_deprecated);
        for (title, part) in [
            ("ADVANCED OPTIONS", advanced),
            ("DEPRECATED OPTIONS (will be removed in a future release)", deprecated),
        ] {
            if all && !part.is_empty() {
                text.push_str(&format!("\n  * {title}:\n\n{part}"));
            }
        }
        text
    }

    fn element(&self, doc: &mut Document, root: NodeId) {
        let about = [("name", self.name), ("version", base::PACEMAKER_VERSION)];
        let agent = doc.append_with(root, "resource-agent", &about);
        let version = doc.append(agent, "version");
        doc.append_text(version, "1.1");
        describe(doc, agent, self.about, self.title);
        let list = doc.append(agent, "parameters");
        self.options.iter().for_each(|option| option.element(doc, list));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_say_what_can_be_set() {
        let text = cluster().text(false);
        assert!(text.contains("  * no-quorum-policy: ") && text.contains("\"stop\" (default)"), "{text}");
        assert!(!text.contains("stonith-enabled") && !text.contains("election-timeout"), "{text}");
        let text = cluster().text(true);
        assert!(text.contains("    * stonith-enabled: ") && text.contains("ADVANCED OPTIONS:"), "{text}");
        // The expected values are from upstream's lists.
        assert_eq!(
            (cluster().options.len(), primitive().options.len(), fencing().options.len()),
            (56, 18, 25)
        );
        assert_eq!(fencing().options.iter().filter(|option| option.is_advanced).count(), 19);
    }
}
