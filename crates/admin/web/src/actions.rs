//! The actions of the web UI. Each has a template of the equivalent pcs command, which defines the fields of its form and is
//! shown to the user. The command is never run: pcsd turns the form into a typed operation.

mod table;

pub use table::{ACTIONS, find};

use privileges::{Entrance, Permission, Privilege, Requirement};

use crate::{Form, Language, Rights};

impl Rights {
    pub fn allow(self, privilege: Privilege) -> bool {
        match privilege.requirement() {
            Requirement::Nothing | Requirement::Login | Requirement::Has(Permission::Read) => true,
            Requirement::Has(Permission::Write) => self.write || self.full,
            Requirement::Has(Permission::Grant) => self.grant || self.full,
            Requirement::Has(Permission::Full) => self.full,
            Requirement::Superuser => false,
        }
    }

    pub fn permit(self, action: &Action) -> bool {
        Entrance::Action(action.name).privilege().is_some_and(|privilege| self.allow(privilege))
            && (self.reads_whole_cib || !action.replaces_configuration())
    }

    /// The action that this user gets for a name. The probes of a returning node would reveal what ACLs hide.
    pub fn action(self, name: &str) -> Option<&'static Action> {
        find(if name == "unstandby" && !self.reads_whole_cib { "unstandby-anyway" } else { name })
    }

    pub fn may_read_logs(self) -> bool {
        self.allow(Privilege::ReadLogs) && self.reads_whole_cib
    }
}

#[derive(Debug)]
pub struct Action {
    pub name: &'static str,
    /// The title, in English and Spanish.
    pub title: (&'static str, &'static str),
    /// The field that names the object of the action. The link that opens the form fills it in.
    pub about: &'static str,
    /// The template of the command, which is one of pcs unless it begins with another program; see [`Action::command`].
    /// Empty for an action that only shows a preview.
    pub words: &'static str,
    /// A warning or explanation, in English and Spanish.
    pub note: (&'static str, &'static str),
    /// The field with the nodes to which pcsd must authenticate first.
    pub logs_in_to: &'static str,
    /// Further fields that the link fills in.
    pub given: &'static [&'static str],
    /// Initial values that differ from those of the fields.
    pub presets: &'static [(&'static str, &'static str)],
}

/// The equivalent pcs command, for display.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Command {
    pub options: Vec<String>,
    pub words: Vec<String>,
    /// The parameters that the agent marks as private.
    pub private: std::collections::BTreeSet<String>,
    /// A word that is secret as a whole: anyone who has the URL of a webhook can post to it.
    pub secret: Option<String>,
    /// The whole command without secrets, if it has options that the form lacks.
    pub line: Option<String>,
}

/// Why a form is not ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Gap {
    /// A required field is empty.
    Missing(&'static str),
    /// No value has changed.
    Unchanged,
}

/// A placeholder in a template.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Slot {
    pub name: &'static str,
    pub kind: SlotKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SlotKind {
    Needed,
    /// Without a value, the argument is omitted.
    Optional,
    /// An empty value is allowed, and means removal.
    Emptiable,
    /// Like `Optional`, but the value is not part of the argument.
    Flag,
    /// Several arguments.
    List,
    /// `NAME=VALUE` for each field with this prefix.
    Pairs,
}

impl Slot {
    fn read(text: &'static str) -> Slot {
        let kinds = [
            ("...", SlotKind::List),
            ("?", SlotKind::Optional),
            ("#", SlotKind::Flag),
            ("!", SlotKind::Emptiable),
            ("*", SlotKind::Pairs),
        ];
        let found = kinds.iter().find_map(|(mark, kind)| Some((text.strip_suffix(mark)?, *kind)));
        let (name, kind) = found.unwrap_or((text, SlotKind::Needed));
        Slot { name, kind }
    }
}

/// The placeholders in a part of a template.
fn slots_of(template: &'static str) -> impl Iterator<Item = Slot> {
    template.split('{').skip(1).filter_map(|part| part.split_once('}')).map(|(inside, _)| Slot::read(inside))
}

impl Command {
    /// Fills in a template. `{a}` is required, `{a?}` omits the argument if it is empty, `{a!}` may be empty, `{a...}` is a
    /// list, `{a#}` is the check box of a flag, and `{a_*}` stands for `NAME=VALUE` of every field `a_NAME`. A plus sign
    /// joins arguments that are omitted together.
    fn fill(template: &'static str, form: &Form) -> Result<Command, Gap> {
        let mut command = Command::default();
        for piece in template.split(' ').filter(|piece| !piece.is_empty()) {
            let slots: Vec<Slot> = slots_of(piece).collect();
            if let Some(empty) =
                slots.iter().find(|slot| slot.kind == SlotKind::Needed && !form.has(slot.name))
            {
                return Err(Gap::Missing(empty.name));
            }
            if slots
                .iter()
                .any(|slot| matches!(slot.kind, SlotKind::Optional | SlotKind::Flag) && !form.has(slot.name))
            {
                continue;
            }
            match slots.first() {
                Some(Slot { name, kind: SlotKind::List }) => {
                    let words = form.list(name);
                    if words.is_empty() {
                        return Err(Gap::Missing(name));
                    }
                    command.words.extend(words);
                }
                Some(Slot { name, kind: SlotKind::Pairs }) => {
                    command.words.extend(form.starting(name).map(|(name, value)| format!("{name}={value}")));
                }
                _ => {
                    let list =
                        if piece.starts_with("--") { &mut command.options } else { &mut command.words };
                    list.extend(piece.split('+').map(|word| with_values(word, form)));
                }
            }
        }
        Ok(command)
    }

    /// The command as it would be typed, with secrets masked, because it is shown and logged.
    pub fn text(&self) -> String {
        if let Some(line) = &self.line {
            return line.clone();
        }

        let quoted = |word: &String| {
            if self.secret.as_ref() == Some(word) {
                return base::HIDDEN_VALUE.into();
            }
            // The command line takes a template from a file. Both it and a header usually contain a key.
            if word.starts_with("--template=") {
                return "--template=FILE".into();
            }
            if let Some((name, value)) = word.split_once('=')
                && (base::is_secret_name(name) || name == "--header" || self.private.contains(name))
                && !value.is_empty()
            {
                return format!("{name}={}", base::HIDDEN_VALUE);
            }
            base::shell::word(&base::shown_argument(word))
        };
        let all: Vec<String> = self.words.iter().chain(&self.options).map(quoted).collect();
        let program =
            if self.words.first().is_some_and(|first| matches!(first.as_str(), "relevo" | "stonith_admin")) {
                ""
            } else {
                "pcs "
            };
        format!("{program}{}", all.join(" "))
    }
}

fn with_values(word: &'static str, form: &Form) -> String {
    let mut text = String::new();
    let mut rest = word;
    while let Some((before, after)) = rest.split_once('{') {
        let (inside, after) = after.split_once('}').unwrap_or((after, ""));
        text.push_str(before);
        let slot = Slot::read(inside);
        if slot.kind != SlotKind::Flag {
            text.push_str(form.text(slot.name));
        }
        rest = after;
    }
    text + rest
}

/// A way to override a refusal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Override {
    Force,
    SkipOffline,
}

impl Override {
    /// The option of pcs, which is also its value in a form.
    pub fn option(self) -> &'static str {
        match self {
            Override::Force => "--force",
            Override::SkipOffline => "--skip-offline",
        }
    }

    /// The overrides that the user has accepted. Scripts send `force=1`.
    pub fn given(form: &Form) -> Vec<Override> {
        let words =
            || form.text("force").split_whitespace().map(|word| if word == "1" { "--force" } else { word });
        [Override::Force, Override::SkipOffline]
            .into_iter()
            .filter(|one| words().any(|word| word == one.option()))
            .collect()
    }
}

impl Action {
    pub fn title(&self, language: Language) -> &'static str {
        language.say(self.title.0, self.title.1)
    }

    pub(crate) fn slots(&self) -> Vec<Slot> {
        slots_of(self.words).collect()
    }

    /// The equivalent command.
    ///
    /// # Errors
    /// See [`Gap`].
    pub fn command(&self, form: &Form) -> Result<Command, Gap> {
        let mut command = Command::fill(self.words, form)?;
        if self.slots().iter().any(|slot| slot.name == "url") {
            command.secret = form.optional("url");
        }
        let changes = self.slots().into_iter().rfind(|slot| slot.kind == SlotKind::Pairs);
        if changes.is_some_and(|slot| {
            !self.creates() && self.name != "op-add" && form.starting(slot.name).next().is_none()
        }) {
            return Err(Gap::Unchanged);
        }
        command.options.extend(Override::given(form).into_iter().map(|one| one.option().to_string()));
        Ok(command)
    }

    /// Whether its object is the whole configuration.
    pub fn replaces_configuration(&self) -> bool {
        self.name == "restore"
    }

    pub fn is_for_fence_device(&self) -> bool {
        self.name.starts_with("device-")
    }

    /// Whether it cannot be undone, or can destroy data.
    pub(crate) fn is_dangerous(&self) -> bool {
        ["delete", "destroy", "remove", "confirm"].iter().any(|word| self.name.contains(word))
    }

    /// Whether it creates a resource or fence device from an agent.
    pub fn creates(&self) -> bool {
        matches!(self.name, "create" | "device-create")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filled(template: &'static str, form: &str) -> Result<String, Gap> {
        Command::fill(template, &Form::parse(form)).map(|command| command.text())
    }

    #[test]
    fn placeholders_are_filled_omitted_or_reported() {
        let template = "resource move {resource} {node?}";
        assert_eq!(filled(template, "resource=web&node=n1").unwrap(), "pcs resource move web n1");
        assert_eq!(filled(template, "resource=web").unwrap(), "pcs resource move web");
        assert_eq!(filled(template, "node=n1"), Err(Gap::Missing("resource")));
        let pair = "node attribute {node} {name}={value!}";
        assert_eq!(filled(pair, "node=n1&name=a&value=").unwrap(), "pcs node attribute n1 a=");
        let create = "resource create {id} {agent} {o_*} group+{group?}";
        assert_eq!(
            filled(create, "id=a&agent=ocf:x:y&o_ip=10.0.0.1&o_nic=&group=g").unwrap(),
            "pcs resource create a ocf:x:y ip=10.0.0.1 nic= group g"
        );
        assert_eq!(
            filled("cluster setup {name} {nodes...}", "name=c&nodes=a,+b").unwrap(),
            "pcs cluster setup c a b"
        );
        assert_eq!(filled("cluster setup {name} {nodes...}", "name=c"), Err(Gap::Missing("nodes")));
    }

    #[test]
    fn user_input_is_one_argument_and_never_an_option() {
        let command = Command::fill("resource delete {resource}", &Form::parse("resource=--all+x'")).unwrap();
        assert_eq!((command.options.len(), &command.words[2][..]), (0, "--all x'"));
        assert_eq!(command.text(), r"pcs resource delete '--all x'\'''");
    }

    #[test]
    fn a_password_reaches_the_command_but_neither_page_nor_log() {
        let command =
            Command::fill("stonith create {id} {agent} {o_*}", &Form::parse("id=a&agent=f&o_passwd=hush"))
                .unwrap();
        assert_eq!(command.text(), "pcs stonith create a f passwd=********");
        assert_eq!(command.words.last().unwrap(), "passwd=hush");

        let form = Form::parse("id=a&o_licence=hush");
        let command = Command::fill("resource update {id} {o_*}", &form).unwrap();
        let command = Command { private: ["licence".to_string()].into(), ..command };
        assert_eq!(command.text(), "pcs resource update a licence=********");
    }

    #[test]
    fn an_update_without_a_change_runs_no_command() {
        let update = find("update").unwrap();
        assert_eq!(update.command(&Form::parse("resource=a")), Err(Gap::Unchanged));
        assert!(update.command(&Form::parse("resource=a&o_ip=1")).is_ok());
    }

    #[test]
    fn names_are_unique_and_every_placeholder_has_a_field() {
        for (at, action) in ACTIONS.iter().enumerate() {
            assert!(ACTIONS[..at].iter().all(|other| other.name != action.name), "{}", action.name);
            for slot in action.slots().iter().filter(|slot| slot.kind != SlotKind::Pairs) {
                assert!(crate::panel::field(slot.name).is_some(), "{} {}", action.name, slot.name);
            }
        }
    }
}
