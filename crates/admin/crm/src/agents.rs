//! Checks of resources against the metadata of their agents.

use std::collections::{BTreeSet, HashMap};

use cib_model::nvset::{self, NvPair, NvSet, SetKind};
use xml::{Document, Element};

use crate::render::objects;
use crate::shell::unpack;

/// Parameters that every OCF agent takes through the shell library.
const OCF_PARAMETERS: &[&str] = &["trace_ra", "trace_file", "trace_dir"];
/// Parameters of every fence device that the fencer's metadata does not list.
const DEVICE_PARAMETERS: &[&str] = &["priority", "provides", "stonith-timeout"];
/// Parameters that the fencer passes to a fence agent itself.
const SUPPLIED_BY_FENCER: &[&str] = &["action", "port", "plug"];

/// The metadata of an agent such as `ocf:heartbeat:IPaddr2`; `None` if it is not installed or does not answer.
pub(crate) fn metadata(agent: &str) -> Option<Document> {
    let text = admin::agent::raw::metadata(agent).ok()?;
    Document::parse(text.get(text.find('<')?..)?).ok()
}

/// How a primitive uses its agent.
#[derive(PartialEq, Eq)]
struct Usage<'d> {
    id: &'d str,
    agent: String,
    /// Names of the parameters that the primitive or its template sets.
    own: BTreeSet<&'d str>,
    /// Names of the parameters that its group or clone sets.
    inherited: BTreeSet<&'d str>,
}

fn parameter_names<'d>(resource: Element<'d>) -> impl Iterator<Item = &'d str> {
    let sets = nvset::sets(resource, SetKind::Instance).filter_map(NvSet::resolved);
    sets.flat_map(NvSet::pairs)
        .filter_map(|pair| pair.name().or_else(|| pair.resolved().and_then(NvPair::name)))
}

fn usages(doc: &Document) -> Vec<Usage<'_>> {
    let all = objects(doc);
    let primitives = all.iter().copied().filter(|object| object.name() == "primitive");
    let usages = primitives.filter_map(|primitive| {
        let template = primitive
            .attr("template")
            .and_then(|id| all.iter().copied().find(|object| object.attr("id") == Some(id)));
        let parts = ["class", "provider", "type"].map(|name| template.unwrap_or(primitive).attr(name));
        let parents = std::iter::successors(primitive.parent(), |parent| parent.parent());
        Some(Usage {
            id: primitive.attr("id")?,
            agent: parts.into_iter().flatten().collect::<Vec<_>>().join(":"),
            own: template.into_iter().chain([primitive]).flat_map(parameter_names).collect(),
            inherited: parents.flat_map(parameter_names).collect(),
        })
    });
    usages.collect()
}

fn declared(metadata: &Document) -> impl Iterator<Item = (&str, Element<'_>)> {
    let all = metadata.root_element().descendants().filter(|element| element.name() == "parameter");
    all.filter_map(|parameter| Some((parameter.attr("name")?, parameter)))
}

impl Usage<'_> {
    /// Whether metadata can be expected. Remote connections are built in, and Linux-HA fence plugins have none here.
    fn has_metadata(&self) -> bool {
        let is_plugin = self.agent.strip_prefix("stonith:").is_some_and(|name| !name.starts_with("fence_"));
        !is_plugin && self.agent != "ocf:pacemaker:remote"
    }

    fn problems(&self, metadata: &Document) -> Vec<String> {
        let Usage { id, agent, own, inherited } = self;
        let is_device = agent.starts_with("stonith:");
        let fencer = is_device.then(|| Document::parse(&fencer::metadata()).ok()).flatten();
        let mut known: Vec<&str> =
            [metadata].into_iter().chain(&fencer).flat_map(declared).map(|(name, _)| name).collect();
        known.extend(if is_device { DEVICE_PARAMETERS } else { OCF_PARAMETERS });
        let unknown = own.iter().filter(|name| !known.contains(name)).map(|name| {
            let near = base::nearest(name, known.iter().copied());
            let hint = near.map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default();
            format!("{id}: parameter \"{name}\" is not known to {agent}{hint}")
        });
        let missing = declared(metadata).filter(|(name, parameter)| {
            // A parameter with two names may be set under either.
            let has_alias = parameter.attr("deprecated").or(parameter.attr("obsoletes")).is_some()
                || parameter.child("deprecated").is_some();
            let is_set = own.contains(name)
                || inherited.contains(name)
                || (is_device && SUPPLIED_BY_FENCER.contains(name));
            parameter.attr("required") == Some("1") && !has_alias && !is_set
        });
        missing
            .map(|(name, _)| format!("{id}: required parameter \"{name}\" not defined"))
            .chain(unknown)
            .collect()
    }
}

/// Missing agents and unknown or missing parameters that `after` has and `before` did not have.
pub(crate) fn new_problems(before: &Document, after: &Document) -> Vec<String> {
    let old: HashMap<&str, Usage<'_>> = usages(before).into_iter().map(|usage| (usage.id, usage)).collect();
    let mut cache: HashMap<String, Option<Document>> = HashMap::new();
    let mut check = |usage: &Usage<'_>| match cache
        .entry(usage.agent.clone())
        .or_insert_with(|| metadata(&usage.agent))
    {
        Some(metadata) => usage.problems(metadata),
        // In an opt-in cluster an agent need not be installed on every node.
        None if !cib_model::text::is_true(Some(&unpack(after).option("symmetric-cluster"))) => Vec::new(),
        None => vec![format!(
            "{}: no such resource agent: {} is not installed here or has no metadata",
            usage.id, usage.agent
        )],
    };
    let mut problems = Vec::new();
    for usage in usages(after).iter().filter(|usage| usage.has_metadata() && old.get(usage.id) != Some(usage))
    {
        let known = old.get(usage.id).map(&mut check).unwrap_or_default();
        problems.extend(check(usage).into_iter().filter(|problem| !known.contains(problem)));
    }
    problems
}
