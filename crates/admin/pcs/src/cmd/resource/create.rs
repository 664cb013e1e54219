//! `pcs resource create`.

use admin::agent::{AgentError, AgentName, Library, Metadata};
use admin::model::schema;
use admin::{Report, Reports, agent};
use cib_model::find::resources;
use cib_model::{Pairs, find, id, nodes, nvset, role};
use xml::{Document, NodeId};

use super::create_words::{self, Place};
use super::{change_and_wait, clone, missing, opinion};
use crate::cmd::cluster::remote::{address_in_use, guest_conflicts, member_conflicts};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

/// A primitive as the user described it.
#[derive(Debug, Clone, Default)]
pub struct NewPrimitive {
    pub id: String,
    pub agent: String,
    pub options: Pairs,
    pub meta: Pairs,
    pub operations: Vec<Pairs>,
    pub disabled: bool,
    pub default_operations: bool,
    /// "resource" or "stonith": how messages call it.
    pub noun: &'static str,
}

pub(super) fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [resource_id, agent, rest @ ..] = words else { return Err(Failure::USAGE) };
    let described = create_words::read(context, rest)?;
    let place = described.place;
    let new = NewPrimitive {
        id: resource_id.clone(),
        agent: agent.clone(),
        options: described.options,
        meta: described.meta,
        operations: described.operations,
        // What is cloned is disabled as a whole.
        disabled: context.options.has("--disabled") && !matches!(place, Place::Clone { .. }),
        default_operations: !context.options.has("--no-default-ops"),
        noun: "resource",
    };
    if agent.starts_with("stonith:") {
        return Err(Failure::issue(Report::new(
            "This command does not accept stonith resource. Use 'pcs stonith create' command instead.",
        )));
    }
    let library = Library::new(&context.paths.agents);
    #[allow(clippy::disallowed_methods, reason = "the other thread only reads the description")]
    std::thread::scope(|scope| {
        // The agent describes itself while the configuration is read.
        let mut asked = Some(scope.spawn(|| look_up(&library, agent)));
        change_and_wait(context, std::slice::from_ref(resource_id), |context, doc| {
            let found = asked.take().and_then(|asked| asked.join().ok());
            let metadata = accept(context, agent, found.unwrap_or_else(|| look_up(&library, agent)))?;
            add_in_place(context, doc, &new, &metadata, &place)
        })
    })
}

fn add_in_place(
    context: &mut Context<'_>,
    doc: &mut Document,
    new: &NewPrimitive,
    metadata: &Metadata,
    place: &Place,
) -> Outcome {
    if let Place::Clone { meta, .. } = place {
        let issues = clone::unfit(metadata, meta, "");
        context.settle(Reports(issues))?;
    }
    if new.operations.iter().any(|operation| operation.value("on-fail") == Some("demote")) {
        schema::require(&mut context.env(), doc, schema::DEMOTE, schema::UPGRADED)?;
    }
    let issues = remote_by_hand(context, doc, new, &metadata.name);
    context.settle(issues)?;
    let earlier = check_place(context, doc, place)?;
    let primitive = insert(context, doc, new, metadata, earlier)?;
    put(context, doc, primitive, place)
}

/// What can be said about the place before the resource is looked at. What does not end the command is returned.
fn check_place(context: &mut Context<'_>, doc: &Document, place: &Place) -> Result<Reports, Failure> {
    let mut issues = Reports::default();
    match place {
        Place::Clone { id: clone_id, meta } => {
            if let Some(clone_id) = clone_id {
                issues.0.extend(id::faults("id", clone_id).into_iter().map(Report::new));
                if id::exists(doc, clone_id) {
                    issues.push(Report::new(format!("'{clone_id}' already exists")));
                }
            }
            if meta.iter().any(|(_, value)| !value.is_empty()) {
                issues.push(Report::warning("Meta attributes of clone are not validated"));
            }
            context.settle(issues)?;
            return Ok(Reports::default());
        }
        Place::Group { id: group, beside } => {
            if let Some((other, _)) = beside.as_ref().filter(|(other, _)| !id::exists(doc, other)) {
                return Err(Failure::issue(missing(doc, other, "")));
            }
            if !id::exists(doc, group) {
                issues.0.extend(id::faults("group name", group).into_iter().map(Report::new));
            }
        }
        Place::Top | Place::Bundle(_) => {}
    }
    Ok(issues)
}

/// Connections to remote nodes and guests are made by commands of their own, which prepare the nodes as well.
fn remote_by_hand(context: &Context<'_>, doc: &Document, new: &NewPrimitive, agent: &AgentName) -> Reports {
    let mut issues = Reports::default();
    let by_hand = |what: &str, command: &str| {
        Report::forceable(format!(
            "this command is not sufficient for creating a {what}, use 'pcs cluster node {command}'"
        ))
    };
    if agent.provider.as_deref() == Some("pacemaker") && agent.kind == "remote" {
        issues.push(by_hand("remote connection", "add-remote"));
        let address = new.options.value("server").unwrap_or(&new.id);
        if nodes::remotes(doc).iter().any(|node| node.address == address) {
            issues.push(Report::new(address_in_use(address)));
        }
        issues.0.extend(member_conflicts(context, None, Some(address)));
    }
    if let Some(name) = new.meta.value("remote-node") {
        issues.push(by_hand("guest node", "add-guest"));
        guest_conflicts(doc, name, new.meta.value("remote-addr"), &mut issues);
        issues.0.extend(member_conflicts(context, Some(name), new.meta.value("remote-addr")));
    }
    issues
}

/// Metadata of the agent; with `--force` a missing agent is only warned about.
///
/// # Errors
/// When there is no such agent.
pub(crate) fn metadata(context: &mut Context<'_>, agent: &str) -> Result<Metadata, Failure> {
    let found = look_up(&Library::new(&context.paths.agents), agent);
    accept(context, agent, found)
}

/// An agent's full name, and what it says of itself.
type Found = Result<(AgentName, Result<Metadata, AgentError>), AgentError>;

fn look_up(library: &Library, agent: &str) -> Found {
    let name = library.resolve(agent)?;
    let metadata = library.metadata(&name);
    Ok((name, metadata))
}

fn accept(context: &mut Context<'_>, agent: &str, found: Found) -> Result<Metadata, Failure> {
    if let (Ok((name, _)), false) = (&found, agent.contains(':')) {
        context.info(format!("Assumed agent name '{name}' (deduced from '{agent}')"));
    }
    let error = match found {
        Ok((_, Ok(metadata))) => return Ok(metadata),
        Ok((name, Err(error))) if error.forceable() && context.force() => {
            context.warn(error.to_string());
            return Ok(Metadata::unknown(&name));
        }
        Ok((_, Err(error))) | Err(error) => error,
    };
    Err(Failure::issue(Report {
        near: error.near().map(str::to_string),
        next: error.next().map(str::to_string),
        forceable: error.forceable(),
        ..Report::new(error.to_string())
    }))
}

/// Checks a new primitive and appends it to the resources.
///
/// # Errors
/// The issues found; nothing was added then.
pub fn add_primitive(
    context: &mut Context<'_>,
    doc: &mut Document,
    new: &NewPrimitive,
    metadata: &Metadata,
) -> Result<NodeId, Failure> {
    insert(context, doc, new, metadata, Reports::default())
}

/// The same after something else was checked; what is wrong with it is said together with what is wrong here.
fn insert(
    context: &mut Context<'_>,
    doc: &mut Document,
    new: &NewPrimitive,
    metadata: &Metadata,
    earlier: Reports,
) -> Result<NodeId, Failure> {
    if id::exists(doc, &new.id) {
        earlier.0.iter().for_each(|issue| context.message(Message::from(issue)));
        // Said without the closing line, as it is found before anything is checked.
        context.message(Message::Error(format!("'{}' already exists", new.id)));
        if find::resource(doc, &new.id).is_some() {
            let noun = new.noun;
            context.info(format!(
                "Hint: try: pcs {noun} config {0} (to change it: pcs {noun} update {0} …)",
                new.id
            ));
        }
        return Err(Failure::Exit(1));
    }
    if let Err(message) = id::validate(&format!("{} name", new.noun), &new.id) {
        earlier.0.iter().for_each(|issue| context.message(Message::from(issue)));
        context.message(Message::Error(message));
        return Err(Failure::Exit(1));
    }
    let mut issues = earlier.0;
    let mut warnings = Vec::new();
    let new_roles = role::new_names(doc);
    let operations = agent::operations(
        metadata,
        &new.operations,
        new.default_operations,
        new_roles,
        &mut issues,
        &mut warnings,
    );
    context.settle(Reports(issues))?;
    for warning in warnings {
        context.warn(warning);
    }
    let mut issues = agent::instance_attributes(metadata, &new.options, None, doc);
    let kind = if new.noun == "stonith" { "Stonith" } else { "Resource" };
    let idle = crate::cmd::meta_names::unknown(kind, new.meta.iter());
    issues.extend(idle.map(Report::warning));
    context.settle(Reports(issues))?;
    let options = new.options.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    let opinion = opinion::ask(context, metadata, &new.id, None, &options);
    context.settle(opinion)?;
    let top = resources(doc);
    let name = &metadata.name;
    let primitive =
        doc.append_with(top, "primitive", &[("id", &new.id), ("class", &name.class), ("type", &name.kind)]);
    if let Some(provider) = &name.provider {
        doc.set_attr(primitive, "provider", provider);
    }
    if !new.options.is_empty() {
        nvset::append(doc, primitive, "instance_attributes", &new.options.sorted());
    }
    nvset::first_meta(doc, primitive, &new.meta.sorted());
    write_operations(doc, primitive, operations)?;
    if new.disabled {
        nvset::set_meta(doc, primitive, "target-role", "Stopped");
    }
    Ok(primitive)
}

fn write_operations(doc: &mut Document, primitive: NodeId, mut operations: Vec<Pairs>) -> Outcome {
    let owner = doc.attr(primitive, "id").unwrap_or_default().to_string();
    operations.sort_by(|a, b| a.value("name").cmp(&b.value("name")));
    let list = doc.append(primitive, "operations");
    for mut operation in operations {
        let level = operation.take("OCF_CHECK_LEVEL");
        let name = operation.value("name").unwrap_or_default().to_string();
        let interval = operation.value("interval").unwrap_or_default().to_string();
        let op_id = match operation.take("id") {
            Some(given) if id::exists(doc, &given) => {
                return Err(Failure::Error(format!("'{given}' already exists")));
            }
            Some(given) => given,
            None => id::unique(doc, &id::sanitize(&format!("{owner}-{name}-interval-{interval}"))),
        };
        let element = doc.append(list, "op");
        for (key, value) in ordered(&operation) {
            doc.set_attr(element, key, value);
        }
        doc.set_attr(element, "id", &op_id);
        if let Some(level) = level {
            nvset::append(doc, element, "instance_attributes", &[("OCF_CHECK_LEVEL", &level)]);
        }
    }
    Ok(())
}

/// Name and interval first, as readers expect them.
fn ordered(operation: &Pairs) -> Vec<(&str, &str)> {
    let rank = |name: &str| {
        ["name", "interval", "start-delay", "timeout", "role"].iter().position(|n| *n == name).unwrap_or(9)
    };
    let mut all: Vec<(&str, &str)> = operation.iter().collect();
    all.sort_by_key(|(name, _)| rank(name));
    all
}

fn put(context: &mut Context<'_>, doc: &mut Document, primitive: NodeId, place: &Place) -> Outcome {
    match place {
        Place::Top => Ok(()),
        Place::Clone { id: clone_id, meta } => {
            let clone = super::clone::wrap(doc, primitive, clone_id.as_deref())?;
            nvset::first_meta(doc, clone, &meta.sorted());
            if context.options.has("--disabled") {
                nvset::set_meta(doc, clone, "target-role", "Stopped");
            }
            Ok(())
        }
        Place::Bundle(bundle) => put_in_bundle(context, doc, primitive, bundle),
        Place::Group { id: group_id, beside } => {
            let wrong = |text: String| Err(Failure::issue(Report::new(text)));
            if doc.attr(primitive, "id") == Some(group_id) {
                return Err(Failure::Error(format!("'{group_id}' already exists")));
            }
            if id::exists(doc, group_id)
                && find::resource(doc, group_id).is_none_or(|found| doc.name(found) != "group")
            {
                return wrong(format!("'{group_id}' is not a group"));
            }
            let group = super::group::group_or_new(doc, group_id)?;
            let before = match beside {
                None => None,
                Some((other, before)) => {
                    let member = find::resource(doc, other).filter(|node| doc.parent(*node) == Some(group));
                    let Some(member) = member else {
                        return wrong(format!(
                            "There is no resource '{other}' in the group '{group_id}', cannot add resources next to it"
                        ));
                    };
                    if *before { Some(member) } else { doc.next_sibling(member) }
                }
            };
            doc.move_to(primitive, group, before);
            Ok(())
        }
    }
}

/// A bundle runs at most one resource in its containers.
fn put_in_bundle(
    context: &mut Context<'_>,
    doc: &mut Document,
    primitive: NodeId,
    bundle_id: &str,
) -> Outcome {
    let wrong = |text: String| Err(Failure::Error(text));
    let Some(bundle) = find::resource(doc, bundle_id) else {
        return wrong(id::absent(doc, "bundle", bundle_id));
    };
    if doc.name(bundle) != "bundle" {
        return wrong(format!("'{bundle_id}' is not a bundle"));
    }
    if !super::bundle::is_reachable(doc.element(bundle)) {
        let inner = doc.attr(primitive, "id").unwrap_or_default();
        let issues = Reports(vec![super::bundle::out_of_reach(inner, bundle_id)]);
        context.settle(issues)?;
    }
    if let Some(inside) = doc.child(bundle, "primitive") {
        let inside = doc.attr(inside, "id").unwrap_or_default();
        return wrong(format!(
            "bundle '{bundle_id}' already contains resource '{inside}', a bundle may contain at most one resource"
        ));
    }
    doc.move_to(primitive, bundle, None);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::cib;

    fn ipaddr2() -> Metadata {
        let name =
            AgentName { class: "ocf".into(), provider: Some("heartbeat".into()), kind: "IPaddr2".into() };
        Metadata::parse(
            &name,
            "<resource-agent><parameters><parameter name='ip' unique='1' required='1'><content type='string'/></parameter>\
             <parameter name='cidr_netmask'><content type='string'/></parameter></parameters>\
             <actions><action name='start' timeout='20s'/><action name='stop' timeout='20s'/>\
             <action name='monitor' timeout='20s' interval='10s'/><action name='meta-data' timeout='5s'/></actions></resource-agent>",
        )
        .unwrap()
    }

    fn add(doc: &mut Document, line: &str) -> Result<NodeId, Failure> {
        let words: Vec<String> = line.split(' ').map(str::to_string).collect();
        let (options, groups) = crate::words::groups(&words, &["op"]);
        let new = NewPrimitive {
            id: "IP".into(),
            options: crate::words::pairs(&options)?,
            operations: create_words::operations(&groups)?,
            default_operations: true,
            noun: "resource",
            ..NewPrimitive::default()
        };
        let mut sink = crate::report::Kept::default();
        let mut context = Context {
            options: crate::options::Options::default(),
            paths: admin::Paths::default(),
            store: Box::new(admin::store::MemoryStore(doc.clone())),
            sink: &mut sink,
            command: "",
        };
        add_primitive(&mut context, doc, &new, &ipaddr2())
    }

    #[test]
    fn the_tutorials_address() {
        let mut doc = cib("");
        let node = add(&mut doc, "ip=172.31.0.100 cidr_netmask=16 op monitor interval=60s").unwrap();
        assert_eq!(
            doc.node_to_pretty(node),
            r#"<primitive id="IP" class="ocf" type="IPaddr2" provider="heartbeat">
  <instance_attributes id="IP-instance_attributes">
    <nvpair id="IP-instance_attributes-cidr_netmask" name="cidr_netmask" value="16"/>
    <nvpair id="IP-instance_attributes-ip" name="ip" value="172.31.0.100"/>
  </instance_attributes>
  <operations>
    <op name="monitor" interval="60s" id="IP-monitor-interval-60s"/>
    <op name="start" interval="0s" timeout="20s" id="IP-start-interval-0s"/>
    <op name="stop" interval="0s" timeout="20s" id="IP-stop-interval-0s"/>
  </operations>
</primitive>
"#
        );
    }

    #[test]
    fn problems_are_found_together() {
        let mut doc = cib("");
        let Err(Failure::Issues(issues)) = add(&mut doc, "ipp=1.2.3.4") else { panic!("accepted") };
        let texts: Vec<String> = issues.iter().map(crate::report::report_text).collect();
        assert_eq!(
            texts,
            [
                "invalid resource option 'ipp', allowed options are: 'cidr_netmask', 'ip', 'trace_file', \
                 'trace_ra', use --force to override",
                "required resource option 'ip' is missing, use --force to override",
            ]
        );
        assert_eq!(issues[0].near.as_deref(), Some("ip"));
        assert!(add(&mut doc, "ip=1 op monitor").is_err());
        assert!(add(&mut doc, "ip=1 op interval=1").is_err());
        assert!(add(&mut doc, "ip=1 op monitor interval=10 op monitor interval=10s").is_err());
        assert!(add(&mut doc, "ip=1 op monitro interval=10").is_err());
    }
}
