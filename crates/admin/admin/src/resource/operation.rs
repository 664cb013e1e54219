//! Adding and removing the operations of a primitive.

use cib_model::nvset::SetKind;
use cib_model::resource::{Kind, Operation, Resource};
use cib_model::{Pairs, find, id, nvset, role};
use xml::{Document, NodeId};

use super::ResourceReport;
use crate::agent::{self, Library, Metadata, default_interval};
use crate::report::common;
use crate::values::seconds;
use crate::{Env, Error, Report, Reports, Severity, reports, schema};

reports! {
    pub enum OperationReport {
        InvalidAction { action: String } = Other("{action} does not appear to be a valid operation action"),
        NameAsOption = Other(
            "Specifying an operation name with 'name=<value>' syntax is deprecated. Write the name alone, before the options."
        ),
        IdInUse { id: String } = Other("id '{id}' is already in use, please specify another one"),
        SameInterval { resource_id: String, action: String, interval_s: u64, existing: Vec<String> } = Other(
            "operation {action} with interval {interval_s}s already specified for {resource_id}:\n{}",
            existing.join("\n")
        ),
        SameAction { resource_id: String, action: String, existing: Vec<String> } =
            Other("operation {action} already specified for {resource_id}:\n{}", existing.join("\n")),
        NotEditable { option: String } = Other("'{option}' of an operation cannot be changed; delete the operation and add another"),
        IdNotFound { id: String } = Other("unable to find operation id: {id}"),
        NoMatch { action: String, options: Vec<(String, String)> } = Other(
            "Unable to find operation matching: {action}{}",
            String::from_iter(options.iter().map(|(name, value)| format!(" {name}={value}")))
        ),
    }
}

#[derive(Debug, Clone, Default)]
pub struct NewOperation {
    /// For example `monitor`.
    pub action: String,
    pub options: Pairs,
}

impl NewOperation {
    /// The first operation of the primitive with the same action and role.
    fn counterpart(&self, primitive: Resource<'_>) -> Option<NodeId> {
        let key = (self.action.as_str(), self.options.value("role").map(role::primary));
        primitive.operations().find(|old| (old.name(), old.role()) == key).map(Operation::node)
    }

    fn check_action(&self) -> Result<(), Error> {
        if self.action.contains('=') {
            return Err(Error::failed(OperationReport::InvalidAction { action: self.action.clone() }));
        }
        Ok(())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Mode {
    /// Append the operation. A second operation for the same purpose must be forced.
    Add,
    /// Overwrite this operation, if there is one. Only a second operation with the same interval is a conflict.
    Update(Option<NodeId>),
}

fn find_primitive<'a>(doc: &'a Document, id: &str) -> Result<Resource<'a>, Error> {
    let found = Resource::find(doc, id).filter(|found| found.is(Kind::Primitive));
    found.ok_or_else(|| Error::failed(ResourceReport::NotFound { id: id.into() }))
}

/// # Errors
/// If there is no such primitive, an option is invalid, or the primitive already has such an operation.
pub fn add_operation(env: &mut Env<'_>, resource: &str, new: &NewOperation) -> Result<(), Error> {
    env.change(|env, doc| {
        let primitive = find_primitive(doc, resource)?;
        let (node, agent) = (primitive.node(), primitive.agent());
        let metadata = Library::new(&env.paths.agents).metadata(&agent).unwrap_or_else(|report| {
            env.report(Report { severity: Severity::Warning, ..report });
            Metadata::unknown(&agent)
        });
        new.check_action()?;
        let definition = Definition::new(env, doc, resource, &metadata, new)?;
        check_duplicates(
            env,
            find_primitive(doc, resource)?,
            &definition.name,
            &definition.options,
            Mode::Add,
        )?;

        let element = append_empty(doc, node);
        definition.write(doc, element)
    })
}

/// Stores an operation in place of its counterpart, or else at the end. An action without options changes nothing.
pub(super) fn put(
    env: &mut Env<'_>,
    doc: &mut Document,
    primitive: NodeId,
    metadata: &Metadata,
    new: &NewOperation,
) -> Result<(), Error> {
    new.check_action()?;
    if new.options.is_empty() {
        return Ok(());
    }

    let resource_id = doc.attr(primitive, "id").unwrap_or_default().to_string();
    let definition = Definition::new(env, doc, &resource_id, metadata, new)?;
    let resource = find_primitive(doc, &resource_id)?;
    let counterpart = new.counterpart(resource);
    check_duplicates(env, resource, &definition.name, &definition.options, Mode::Update(counterpart))?;

    let element = counterpart.unwrap_or_else(|| append_empty(doc, primitive));
    definition.write(doc, element)
}

fn append_empty(doc: &mut Document, primitive: NodeId) -> NodeId {
    let list = find::child_or_new(doc, primitive, "operations");
    doc.append(list, "op")
}

/// The validated content of an `op` element.
struct Definition {
    name: String,
    options: Pairs,
    default_id: String,
}

impl Definition {
    /// Also upgrades the schema of the CIB if an option needs that.
    fn new(
        env: &mut Env<'_>,
        doc: &mut Document,
        resource_id: &str,
        metadata: &Metadata,
        new: &NewOperation,
    ) -> Result<Definition, Error> {
        if new.options.value("on-fail") == Some("demote") {
            schema::require(env, doc, schema::DEMOTE, schema::UPGRADED_OLD)?;
        }

        let action = &new.action;
        let mut options = normalized(env, metadata, new)?;
        // A `name` option overrides the action, except in the id.
        let name = options.take("name").unwrap_or_default();
        let interval = options.value("interval").unwrap_or(default_interval(action)).to_string();
        options.set("interval", &interval);
        Ok(Definition { name, options, default_id: format!("{resource_id}-{action}-interval-{interval}") })
    }

    /// Makes this the whole content of an element. The ids that the element had can be used again.
    fn write(self, doc: &mut Document, element: NodeId) -> Result<(), Error> {
        let Definition { name, mut options, default_id } = self;
        let empty = Document::new("op");
        doc.overwrite(element, &empty, empty.root());

        let op_id = match options.take("id") {
            Some(id) if id::exists(doc, &id) => return Err(Error::failed(OperationReport::IdInUse { id })),
            Some(id) => common::invalid_id("operation id", &id)
                .into_iter()
                .next()
                .map_or(Ok(id), Err)
                .map_err(Error::Failed)?,
            None => id::unique(doc, &default_id),
        };
        let level = options.take("OCF_CHECK_LEVEL");
        let new_roles = role::new_names(doc);
        doc.set_attr(element, "id", &op_id);
        doc.set_attr(element, "name", &name);
        for (name, value) in options.sorted() {
            doc.set_attr(element, name, if name == "role" { role::for_cib(value, new_roles) } else { value });
        }
        if let Some(level) = level {
            let set_id = id::unique(doc, &format!("params-{op_id}"));
            let set = nvset::append_with_id(doc, element, SetKind::Instance, &set_id, &[]);
            let pair_id = id::unique(doc, &format!("{op_id}-OCF_CHECK_LEVEL-{level}"));
            doc.append_with(
                set,
                "nvpair",
                &[("name", "OCF_CHECK_LEVEL"), ("value", &level), ("id", &pair_id)],
            );
        }
        Ok(())
    }
}

/// Validates the options, and returns them in their canonical spelling, including `name`.
fn normalized(env: &mut Env<'_>, metadata: &Metadata, new: &NewOperation) -> Result<Pairs, Error> {
    let mut options = new.options.clone();
    if options.has("name") {
        env.report(Report::deprecation(OperationReport::NameAsOption));
    } else {
        options.set("name", &new.action);
    }
    let mut reports = Reports::default();
    agent::check_operation(metadata, &mut options, &mut reports);
    // The agent may be installed only on other nodes, so its actions are unknown here.
    reports.0.retain(|report| metadata.exists || !report.forceable);
    env.settle(reports).map(|()| options)
}

/// An action can have only one operation per interval. Monitors serve different purposes if their role or depth differs.
fn check_duplicates(
    env: &Env<'_>,
    primitive: Resource<'_>,
    action: &str,
    options: &Pairs,
    mode: Mode,
) -> Result<(), Error> {
    let same_action = || {
        primitive.operations().filter(|old| old.name() == action && mode != Mode::Update(Some(old.node())))
    };
    let (resource_id, interval) = (primitive.id().to_string(), options.value("interval").and_then(seconds));
    let existing: Vec<String> = same_action()
        .filter(|operation| seconds(operation.interval().unwrap_or("0")) == interval)
        .map(text)
        .collect();
    if !existing.is_empty() {
        let (action, interval_s) = (action.into(), interval.unwrap_or(0));
        return Err(Error::failed(OperationReport::SameInterval {
            resource_id,
            action,
            interval_s,
            existing,
        }));
    }
    let purpose = (options.value("role").map(role::primary), options.value("OCF_CHECK_LEVEL"));
    let same_purpose =
        same_action().filter(|old| !old.is_monitor() || (old.role(), old.check_level()) == purpose);
    let existing: Vec<String> = same_purpose.map(text).collect();
    if mode != Mode::Add || existing.is_empty() {
        return Ok(());
    }
    let report =
        Report::forceable(OperationReport::SameAction { resource_id, action: action.into(), existing });
    env.refuse(report)
}

/// For example `monitor interval=60s (A-monitor-interval-60s)`.
fn text(operation: Operation<'_>) -> String {
    let mut options: Vec<String> =
        operation.properties().iter().map(|(name, value)| format!(" {name}={value}")).collect();
    options.sort();
    options.extend(operation.check_level().map(|level| format!(" OCF_CHECK_LEVEL={level}")));
    format!("{}{} ({})", operation.name(), options.concat(), operation.id())
}

/// Changes options of one operation, and keeps its other options and its name-value sets. An empty value removes an option.
///
/// # Errors
/// If no resource has an operation with this id, an option is invalid, or another operation has the new interval.
pub fn update_operation(env: &mut Env<'_>, id: &str, changes: &Pairs) -> Result<(), Error> {
    if let Some(option) = ["id", "name", "OCF_CHECK_LEVEL"].into_iter().find(|name| changes.has(name)) {
        return Err(Error::failed(OperationReport::NotEditable { option: option.into() }));
    }
    env.change(|env, doc| {
        if changes.value("on-fail") == Some("demote") {
            schema::require(env, doc, schema::DEMOTE, schema::UPGRADED_OLD)?;
        }
        let (primitive, old) = find_operation(doc, id)?;
        let mut options = Pairs::default();
        for (name, value) in old.properties().into_iter().chain(changes.iter()) {
            options.set(name, value);
        }
        options.0.retain(|(_, value)| !value.is_empty());
        if !options.has("interval") {
            options.set("interval", default_interval(old.name()));
        }
        // The action stays the same, so the agent need not be asked whether it has it.
        let metadata = Metadata::unknown(&primitive.agent());
        let options = normalized(env, &metadata, &NewOperation { action: old.name().into(), options })?;
        let node = old.node();
        check_duplicates(env, primitive, old.name(), &options, Mode::Update(Some(node)))?;
        let new_roles = role::new_names(doc);
        for (name, _) in changes.iter() {
            match options.value(name) {
                Some(value) if name == "role" => doc.set_attr(node, name, role::for_cib(value, new_roles)),
                Some(value) => doc.set_attr(node, name, value),
                None => {
                    doc.remove_attr(node, name);
                }
            }
        }
        Ok(())
    })
}

fn find_operation<'a>(doc: &'a Document, id: &str) -> Result<(Resource<'a>, Operation<'a>), Error> {
    Resource::all(doc)
        .find_map(|resource| Some((resource, resource.operations().find(|operation| operation.id() == id)?)))
        .ok_or_else(|| Error::failed(OperationReport::IdNotFound { id: id.into() }))
}

/// # Errors
/// If no resource has an operation with this id.
pub fn remove_operation_by_id(env: &mut Env<'_>, id: &str) -> Result<(), Error> {
    env.change(|_, doc| {
        let node = find_operation(doc, id)?.1.node();
        doc.remove(node);
        Ok(())
    })
}

/// Removes the operation that has exactly these options; without options, all operations for the action.
///
/// # Errors
/// If there is no such primitive or operation.
pub fn remove_operations(
    env: &mut Env<'_>,
    resource: &str,
    action: &str,
    options: &Pairs,
) -> Result<(), Error> {
    env.change(|_, doc| {
        let wanted = options.sorted();
        let matches =
            |op: &Operation<'_>| op.name() == action && (wanted.is_empty() || op.properties() == wanted);
        let matching = find_primitive(doc, resource)?.operations().filter(matches).map(Operation::node);
        let going: Vec<NodeId> = matching.take(if wanted.is_empty() { usize::MAX } else { 1 }).collect();
        if going.is_empty() {
            return Err(Error::failed(OperationReport::NoMatch {
                action: action.into(),
                options: options.0.clone(),
            }));
        }
        going.into_iter().for_each(|operation| doc.remove(operation));
        Ok(())
    })
}
