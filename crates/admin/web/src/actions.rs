//! The actions of the web UI, one file for each kind of object.
//!
//! An [`Action`] is defined once, with its privilege, its equivalent command and its operation. The arguments of the command
//! name the [`Field`]s of the form. The command is only shown: a worker of pcsd runs the operation, and previews it first.
//! To add an action, define it in its file, and pass it to `components::act` in the views that offer it.

/// Defines actions, and lists them in `ALL` so that a request can name them.
macro_rules! actions {
    ($($(#[$doc:meta])* pub static $name:ident: Action = $definition:expr;)*) => {
        $($(#[$doc])* pub static $name: Action = $definition;)*
        pub(super) static ALL: &[&Action] = &[$(&$name),*];
    };
}

pub mod acls;
pub mod cluster;
mod command;
pub mod constraints;
pub mod fencing;
mod field;
pub mod fields;
pub mod nodes;
pub mod notifications;
pub mod resources;
#[cfg(test)]
mod tests;
pub mod virtual_ip;

use std::fmt;

pub(crate) use command::{Argument, Slot};
pub use command::{Command, Gap, Override, ParametersOf};
pub use field::Field;
pub(crate) use field::{Input, PARAMETER_PREFIX, Values};
use operations::{Operation, Preview};
use privileges::{Permission, Privilege, Requirement};

use crate::{Form, Language, Rights, Running};

pub fn all() -> impl Iterator<Item = &'static Action> {
    let lists = [
        acls::ALL,
        cluster::ALL,
        constraints::ALL,
        fencing::ALL,
        nodes::ALL,
        notifications::ALL,
        resources::ALL,
        virtual_ip::ALL,
    ];
    lists.into_iter().flatten().copied()
}

/// The action that a request names in its field `do`.
pub fn find(name: &str) -> Option<&'static Action> {
    all().find(|action| action.name == name)
}

/// A text in English and Spanish.
type Label = (&'static str, &'static str);
/// A function of a form's values.
type Rule<T> = fn(&Values<'_>) -> T;
/// A sentence about a form's values, if it applies to them.
type Remark = fn(&Values<'_>, Language) -> Option<String>;

pub struct Action {
    /// Its name in URLs and forms.
    pub name: &'static str,
    pub privilege: Privilege,
    title: Label,
    /// Empty for a simulation.
    arguments: &'static [Argument],
    pub(crate) work: Work,
    /// The field that names the object of the action. The link that opens the form fills it in.
    pub(crate) about: Option<&'static Field>,
    /// Further fields that the link fills in.
    pub(crate) given: &'static [&'static Field],
    /// A warning or explanation.
    pub(crate) note: Label,
    /// The field with the nodes to which pcsd must authenticate first.
    pub(crate) logs_in_to: Option<&'static Field>,
    /// Whether it cannot be undone, or can destroy data.
    pub(crate) is_dangerous: bool,
    /// Whether its object is the whole configuration.
    pub(crate) replaces_configuration: bool,
    pub(crate) sequel: Sequel,
    /// The values with which the form opens.
    pub(crate) initial_values: Option<Rule<Vec<(&'static Field, String)>>>,
    /// The whole command without secrets, if it has options that the form lacks.
    pub(crate) whole_command: Option<Rule<String>>,
    pub(crate) refusal: Option<Remark>,
    pub(crate) caution: Option<Remark>,
    for_virtual_ip: Option<&'static Action>,
    without_whole_cib: Option<&'static Action>,
}

pub(crate) enum Work {
    Run(Rule<Operation>),
    Simulate(Rule<Preview>),
}

/// What the user gets after an action has succeeded.
pub(crate) enum Sequel {
    /// The view from which it was started.
    Stay,
    /// The list, if that view was the page of the deleted object.
    ShowList,
    /// The page of the resource that this field names.
    ShowResource(&'static Field),
    /// That view, with the form of another action.
    Open(&'static Action),
    /// That view, with a button for another action and its object.
    Offer(Rule<Option<(&'static Action, String)>>),
}

impl Action {
    const fn new(
        name: &'static str,
        title: Label,
        privilege: Privilege,
        arguments: &'static [Argument],
        operation: Rule<Operation>,
    ) -> Action {
        Action::with_work(name, title, privilege, arguments, Work::Run(operation))
    }

    /// An action that only shows a preview.
    const fn simulation(name: &'static str, title: Label, preview: Rule<Preview>) -> Action {
        Action::with_work(name, title, Privilege::View, &[], Work::Simulate(preview))
    }

    const fn with_work(
        name: &'static str,
        title: Label,
        privilege: Privilege,
        arguments: &'static [Argument],
        work: Work,
    ) -> Action {
        Action {
            name,
            privilege,
            title,
            arguments,
            work,
            about: None,
            given: &[],
            note: ("", ""),
            logs_in_to: None,
            is_dangerous: false,
            replaces_configuration: false,
            sequel: Sequel::Stay,
            initial_values: None,
            whole_command: None,
            refusal: None,
            caution: None,
            for_virtual_ip: None,
            without_whole_cib: None,
        }
    }

    const fn about(self, field: &'static Field) -> Action {
        Action { about: Some(field), ..self }
    }

    const fn given(self, given: &'static [&'static Field]) -> Action {
        Action { given, ..self }
    }

    const fn note(self, english: &'static str, spanish: &'static str) -> Action {
        Action { note: (english, spanish), ..self }
    }

    const fn logs_in_to(self, nodes: &'static Field) -> Action {
        Action { logs_in_to: Some(nodes), ..self }
    }

    const fn dangerous(self) -> Action {
        Action { is_dangerous: true, ..self }
    }

    const fn replaces_configuration(self) -> Action {
        Action { replaces_configuration: true, ..self }
    }

    const fn then(self, sequel: Sequel) -> Action {
        Action { sequel, ..self }
    }

    const fn opened_with(self, values: Rule<Vec<(&'static Field, String)>>) -> Action {
        Action { initial_values: Some(values), ..self }
    }

    const fn shown_as(self, command: Rule<String>) -> Action {
        Action { whole_command: Some(command), ..self }
    }

    /// The form shows the reason that this function returns, instead of a preview.
    const fn refused_if(self, reason: Remark) -> Action {
        Action { refusal: Some(reason), ..self }
    }

    /// The form shows the warning that this function returns, even before it is filled in.
    const fn warns_if(self, warning: Remark) -> Action {
        Action { caution: Some(warning), ..self }
    }

    /// A link opens `other` for a virtual IP, whose checks this action would ignore or leave behind.
    const fn for_virtual_ip(self, other: &'static Action) -> Action {
        Action { for_virtual_ip: Some(other), ..self }
    }

    /// A user from whom ACLs hide a part of the CIB gets `other`.
    const fn without_whole_cib(self, other: &'static Action) -> Action {
        Action { without_whole_cib: Some(other), ..self }
    }

    pub fn title(&self, language: Language) -> &'static str {
        language.say(self.title.0, self.title.1)
    }

    pub fn is_simulation(&self) -> bool {
        matches!(self.work, Work::Simulate(_))
    }

    /// Whether its form asks for the password of `hacluster`. The nodes cannot be inspected before that login, so the action
    /// is applied without a preview.
    pub fn logs_in(&self) -> bool {
        self.logs_in_to.is_some()
    }

    /// Whose parameters its form asks for.
    pub fn parameters(&self) -> Option<ParametersOf> {
        self.arguments.iter().find_map(|argument| match argument {
            Argument::Parameters(owner) => Some(*owner),
            _ => None,
        })
    }

    /// Whether it creates a resource or fence device from an agent.
    pub fn creates(&self) -> bool {
        matches!(self.parameters(), Some(ParametersOf::NewResource | ParametersOf::NewDevice))
    }

    pub fn is_for_fence_device(&self) -> bool {
        matches!(self.parameters(), Some(ParametersOf::NewDevice | ParametersOf::Device))
    }

    /// Whether its form offers the names of the cluster properties.
    pub fn lists_properties(&self) -> bool {
        self.slots().iter().any(|slot| slot.field.input == Input::Property)
    }

    /// Whether its form is the choice between the kinds of fencing.
    pub fn has_cards(&self) -> bool {
        self.slots().iter().any(|slot| slot.field.input == Input::Card)
    }

    /// Its fields, in the order of the command.
    pub(crate) fn slots(&self) -> Vec<Slot> {
        self.arguments.iter().flat_map(Argument::slots).collect()
    }
}

impl fmt::Debug for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

impl PartialEq for Action {
    fn eq(&self, other: &Action) -> bool {
        self.name == other.name
    }
}

impl Eq for Action {}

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
        self.allow(action.privilege) && (self.reads_whole_cib || !action.replaces_configuration)
    }

    /// The action that this user gets for a name, whether or not it is permitted.
    pub fn action(self, name: &str) -> Option<&'static Action> {
        let action = find(name)?;
        Some(action.without_whole_cib.filter(|_| !self.reads_whole_cib).unwrap_or(action))
    }

    /// The action that a link opens for this user; `None` unless it is permitted.
    pub fn linked_action(self, query: &Form, running: Option<&Running>) -> Option<&'static Action> {
        let mut action = self.action(query.text("do"))?;
        if let Some(special) = action.for_virtual_ip.filter(|special| self.permit(special))
            && virtual_ip::of_form(&Values::new(query, &[], running)).is_some()
        {
            action = special;
        }
        Some(action).filter(|action| self.permit(action))
    }

    pub fn may_read_logs(self) -> bool {
        self.allow(Privilege::ReadLogs) && self.reads_whole_cib
    }
}
