//! The shortcuts for XPath expressions in ACL rules, such as `meta:<resource>:<name>`.

use crate::object::is_valid_id;

const NAMES: [&str; 10] = [
    "cib",
    "status",
    "property",
    "node",
    "nodeattr",
    "nodeutil",
    "meta",
    "params",
    "utilization",
    "location",
];

/// The XPath expression of a shortcut; `None` if no shortcut has this name and takes these arguments.
pub(crate) fn to_xpath(name: &str, arguments: &[&str]) -> Option<String> {
    if arguments.contains(&"") {
        return None;
    }

    Some(match (name, arguments) {
        ("cib", []) => "/cib".into(),
        ("status", []) => "/cib/status".into(),
        ("property", []) => "//crm_config/cluster_property_set".into(),
        ("property", [pair]) => format!("//crm_config/cluster_property_set/nvpair[@name='{pair}']"),
        ("node", []) => "//nodes/node".into(),
        ("node", [node]) => format!("//nodes/node[@uname='{node}']"),
        ("nodeattr", []) => "//nodes/node/instance_attributes".into(),
        ("nodeattr", [pair]) => format!("//nodes/node/instance_attributes/nvpair[@name='{pair}']"),
        ("nodeutil", []) => "//nodes/node/utilization".into(),
        // This selects nothing, but crmsh stores it, and a correction would grant rights that the same file did not grant before.
        ("nodeutil", [node]) => format!("//nodes/node/utilization[@uname='{node}']"),
        ("meta", [id]) => format!("//primitive[@id='{id}']/meta_attributes"),
        ("meta", [id, pair]) => format!("//primitive[@id='{id}']/meta_attributes/nvpair[@name='{pair}']"),
        ("params", [id]) => format!("//primitive[@id='{id}']/instance_attributes"),
        ("params", [id, pair]) => {
            format!("//primitive[@id='{id}']/instance_attributes/nvpair[@name='{pair}']")
        }
        ("utilization", [id]) => format!("//primitive[@id='{id}']/utilization"),
        ("location", [id]) => format!("//rsc_location[@id='cli-prefer-{id}' and @rsc='{id}']"),
        _ => return None,
    })
}

/// The name and the arguments of the shortcut that stands for exactly this XPath expression.
pub(crate) fn from_xpath(xpath: &str) -> Option<(&'static str, Vec<&str>)> {
    // The arguments of every shortcut are the last quoted strings of its expression.
    let quoted: Vec<&str> = xpath.split('\'').skip(1).step_by(2).collect();
    let mut arguments = quoted.as_slice();
    loop {
        let name = NAMES.into_iter().find(|name| to_xpath(name, arguments).as_deref() == Some(xpath));
        if let Some(name) = name {
            // Other arguments could contain a colon or need quotes.
            let is_writable = arguments.iter().all(|argument| is_valid_id(argument));
            return is_writable.then(|| (name, arguments.to_vec()));
        }
        arguments = arguments.split_first()?.1;
    }
}
