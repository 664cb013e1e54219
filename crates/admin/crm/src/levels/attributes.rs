//! Commands of the form `COMMAND OWNER set|delete|show NAME [VALUE]`, which `crm_resource` or `crm_attribute` carries out.

use crate::Error;
use crate::completion::{Request, choice};
use crate::shell::Shell;

/// The options with which a tool accesses one kind of attribute.
pub(super) struct Attributes {
    program: &'static str,
    /// Options that precede all others.
    kind: &'static [&'static str],
    owner: &'static str,
    /// The options that precede the name for `set`, `delete` and `show`, and the option that precedes a value.
    set: &'static [&'static str],
    delete: &'static [&'static str],
    show: &'static [&'static str],
    value: &'static str,
}

pub(super) fn actions(_: &Request<'_>) -> Vec<String> {
    choice(&["set", "delete", "show"])
}

impl Attributes {
    pub fn of_resource(kind: &'static [&'static str]) -> Attributes {
        Attributes {
            program: "crm_resource",
            kind,
            owner: "--resource",
            set: &["--set-parameter"],
            delete: &["--delete-parameter"],
            show: &["--get-parameter"],
            value: "--parameter-value",
        }
    }

    pub fn of_node(kind: &'static [&'static str]) -> Attributes {
        Attributes {
            program: "crm_attribute",
            kind,
            owner: "--node",
            set: &["--name"],
            delete: &["--delete", "--name"],
            show: &["--query", "--name"],
            value: "--update",
        }
    }

    fn options<'a>(&'a self, words: &'a [String]) -> Option<Vec<&'a str>> {
        let [owner, action, name, value @ ..] = words else { return None };
        let lead = match (action.as_str(), value.len()) {
            ("set", 1) => self.set,
            ("delete", 0) => self.delete,
            ("show" | "get", 0) => self.show,
            _ => return None,
        };
        let mut options = [self.kind, &[self.owner, owner], lead, &[name.as_str()]].concat();
        value.iter().for_each(|value| options.extend([self.value, value]));
        Some(options)
    }

    pub fn run(&self, shell: &Shell, words: &[String]) -> Result<(), Error> {
        shell.run(self.program, &self.options(words).ok_or(Error::BadArguments)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_become_options() {
        let options = |kind: &Attributes, line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_string).collect();
            kind.options(&words).map(|options| options.join(" "))
        };
        let (meta, status) =
            (Attributes::of_resource(&["--meta"]), Attributes::of_node(&["--type", "status"]));
        for (kind, line, want) in [
            (&meta, "A set priority 5", "--meta --resource A --set-parameter priority --parameter-value 5"),
            (&meta, "A delete ip", "--meta --resource A --delete-parameter ip"),
            (&status, "n1 show x", "--type status --node n1 --query --name x"),
            (&status, "n1 set x 1", "--type status --node n1 --name x --update 1"),
        ] {
            assert_eq!(options(kind, line).as_deref(), Some(want));
        }
        for wrong in ["A", "A set priority", "A show priority 5", "A change priority 5"] {
            assert!(options(&meta, wrong).is_none(), "{wrong}");
        }
    }
}
