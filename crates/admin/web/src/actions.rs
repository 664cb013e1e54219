//! What can be done from the page: a table. Each entry is a command of pcs with gaps for the fields of its form, so the page
//! can do nothing that the command line cannot, and shows what it does.

mod table;

pub use table::{ACTIONS, find};

use crate::{Form, Language, Rights};

/// Who may do something, as `pcs_settings.conf` names it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Right {
    Read,
    Write,
    Grant,
    Full,
}

impl Rights {
    pub fn allow(self, right: Right) -> bool {
        match right {
            Right::Read => true,
            Right::Write => self.write || self.full,
            Right::Grant => self.grant || self.full,
            Right::Full => self.full,
        }
    }
}

/// How to find out beforehand what would come of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Trial {
    /// The command on a copy of the configuration.
    Same,
    /// Another command on a copy, which has the same effect.
    Command(&'static str),
    /// As if the node were in standby.
    Standby,
    /// As if the node lost its power.
    Down,
    /// Nothing that runs is touched, or nobody can know.
    Nothing,
}

#[derive(Debug)]
pub struct Action {
    pub name: &'static str,
    /// What the user chooses, in both languages.
    pub title: (&'static str, &'static str),
    /// The field that says what it is done to, which the page fills in.
    pub about: &'static str,
    pub right: Right,
    /// The command, see [`Action::command`]. Empty for a question that changes nothing.
    pub words: &'static str,
    pub trial: Trial,
    /// What a user should know before, in both languages.
    pub note: (&'static str, &'static str),
    /// The field with the nodes that have to accept the user's password first.
    pub logs_in_to: &'static str,
}

/// A command of pcs: its options, and its words.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Command {
    pub options: Vec<String>,
    pub words: Vec<String>,
}

/// Why there is no command yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Gap {
    /// A field that is needed is empty.
    Missing(&'static str),
    /// Every value is as it was.
    Unchanged,
}

/// One gap of a template.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Slot {
    pub name: &'static str,
    pub kind: SlotKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SlotKind {
    Needed,
    /// Without a value the word is left out.
    Optional,
    /// An empty value means something: it removes.
    Emptiable,
    /// Several words.
    List,
    /// `NAME=VALUE` for each field whose name begins so.
    Pairs,
}

impl Slot {
    fn read(text: &'static str) -> Slot {
        let kinds = [
            ("...", SlotKind::List),
            ("?", SlotKind::Optional),
            ("!", SlotKind::Emptiable),
            ("*", SlotKind::Pairs),
        ];
        let found = kinds.iter().find_map(|(mark, kind)| Some((text.strip_suffix(mark)?, *kind)));
        let (name, kind) = found.unwrap_or((text, SlotKind::Needed));
        Slot { name, kind }
    }
}

/// The gaps in a piece of a template.
fn slots_of(template: &'static str) -> impl Iterator<Item = Slot> {
    template.split('{').skip(1).filter_map(|part| part.split_once('}')).map(|(inside, _)| Slot::read(inside))
}

impl Command {
    /// Fills in a template. A word may have gaps: `{a}` is needed, without a value for `{a?}` the word is left out, `{a!}` may
    /// be empty, `{a...}` is a list of words, and `{a_*}` stands for `NAME=VALUE` of every field `a_NAME`. A plus sign joins words
    /// that are left out together.
    fn fill(template: &'static str, form: &Form) -> Result<Command, Gap> {
        let mut command = Command::default();
        for piece in template.split(' ').filter(|piece| !piece.is_empty()) {
            let slots: Vec<Slot> = slots_of(piece).collect();
            if let Some(empty) =
                slots.iter().find(|slot| slot.kind == SlotKind::Needed && !form.has(slot.name))
            {
                return Err(Gap::Missing(empty.name));
            }
            if slots.iter().any(|slot| slot.kind == SlotKind::Optional && !form.has(slot.name)) {
                continue;
            }
            match slots.first() {
                Some(Slot { name, kind: SlotKind::List }) => {
                    let words = form.text(name).split(|c: char| c.is_whitespace() || c == ',');
                    let words: Vec<String> =
                        words.filter(|word| !word.is_empty()).map(str::to_string).collect();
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

    /// As arguments of the program.
    pub fn arguments(&self) -> Vec<&str> {
        let words = self.words.iter().map(String::as_str);
        self.options.iter().map(String::as_str).chain(["--"]).chain(words).collect()
    }

    /// As a person types it, with stars for secrets: it is shown, and stands in the log.
    pub fn text(&self) -> String {
        let quoted = |word: &String| {
            if let Some((name, value)) = word.split_once('=')
                && base::is_secret_name(name)
                && !value.is_empty()
            {
                return format!("{name}={}", base::HIDDEN_VALUE);
            }
            let is_plain = |c: char| c.is_alphanumeric() || "-_=.,:/@%+#".contains(c);
            match !word.is_empty() && word.chars().all(is_plain) {
                true => word.clone(),
                false => format!("'{}'", word.replace('\'', r"'\''")),
            }
        };
        let all: Vec<String> = self.words.iter().chain(&self.options).map(quoted).collect();
        format!("pcs {}", all.join(" "))
    }
}

fn with_values(word: &'static str, form: &Form) -> String {
    let mut text = String::new();
    let mut rest = word;
    while let Some((before, after)) = rest.split_once('{') {
        let (inside, after) = after.split_once('}').unwrap_or((after, ""));
        text.push_str(before);
        text.push_str(form.text(Slot::read(inside).name));
        rest = after;
    }
    text + rest
}

/// Options with which a refusal can be overruled, if it names them.
pub const OVERRULING: [&str; 2] = ["--force", "--skip-offline"];

impl Action {
    pub fn title(&self, language: Language) -> &'static str {
        language.say(self.title.0, self.title.1)
    }

    pub(crate) fn slots(&self) -> Vec<Slot> {
        slots_of(self.words).collect()
    }

    /// The command that does it, or what is missing.
    ///
    /// # Errors
    /// See [`Gap`].
    pub fn command(&self, form: &Form) -> Result<Command, Gap> {
        let mut command = Command::fill(self.words, form)?;
        let changes = self.slots().into_iter().rfind(|slot| slot.kind == SlotKind::Pairs);
        if changes.is_some_and(|slot| !self.creates() && form.starting(slot.name).next().is_none()) {
            return Err(Gap::Unchanged);
        }
        // Programs say 1.
        let overruled = form.text("force").replace('1', "--force");
        for option in overruled.split_whitespace().filter(|option| OVERRULING.contains(option)) {
            command.options.push(option.to_string());
        }
        Ok(command)
    }

    /// Whether it makes something new from an agent.
    pub fn creates(&self) -> bool {
        matches!(self.name, "create" | "device-create")
    }

    /// The words after `relevo what-if` that show what would come of it.
    pub fn question(&self, form: &Form) -> Option<Vec<String>> {
        let after = |command: Command| {
            let words = command.arguments().into_iter().filter(|word| *word != "--").map(str::to_string);
            Some(["--", "pcs"].map(str::to_string).into_iter().chain(words).collect())
        };
        match self.trial {
            Trial::Same => after(self.command(form).ok()?),
            Trial::Command(template) => after(Command::fill(template, form).ok()?),
            Trial::Standby => Some(vec![format!("--standby={}", form.text("node"))]),
            Trial::Down => Some(vec![format!("--node-down={}", form.text("node"))]),
            Trial::Nothing => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn filled(template: &'static str, form: &str) -> Result<String, Gap> {
        Command::fill(template, &Form::parse(form)).map(|command| command.text())
    }

    #[test]
    fn gaps_are_filled_left_out_or_missed() {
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
    fn what_a_user_types_is_one_word_and_no_option() {
        let command = Command::fill("resource delete {resource}", &Form::parse("resource=--all+x'")).unwrap();
        assert_eq!(command.arguments(), ["--", "resource", "delete", "--all x'"]);
        assert_eq!(command.text(), r"pcs resource delete '--all x'\'''");
    }

    #[test]
    fn a_password_reaches_the_command_but_neither_page_nor_log() {
        let command =
            Command::fill("stonith create {id} {agent} {o_*}", &Form::parse("id=a&agent=f&o_passwd=hush"))
                .unwrap();
        assert_eq!(command.text(), "pcs stonith create a f passwd=********");
        assert_eq!(command.arguments().last(), Some(&"passwd=hush"));
    }

    #[test]
    fn an_update_without_a_change_is_none() {
        let update = find("update").unwrap();
        assert_eq!(update.command(&Form::parse("resource=a")), Err(Gap::Unchanged));
        assert!(update.command(&Form::parse("resource=a&o_ip=1")).is_ok());
    }

    #[test]
    fn names_are_unique_and_every_gap_has_a_field() {
        for (at, action) in ACTIONS.iter().enumerate() {
            assert!(ACTIONS[..at].iter().all(|other| other.name != action.name), "{}", action.name);
            for slot in action.slots().iter().filter(|slot| slot.kind != SlotKind::Pairs) {
                assert!(crate::panel::field(slot.name).is_some(), "{} {}", action.name, slot.name);
            }
        }
    }
}
