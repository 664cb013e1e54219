//! A typed view of the resources in the configuration.

use std::fmt;

use base::Task;
use xml::{Document, Element, NodeId};

use crate::nvset::{NvPair, NvSet, SetKind};
use crate::rules::RuleInput;
use crate::{find, nvset};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Primitive,
    Group,
    /// Includes the legacy `<master>` element; see [`Resource::is_legacy_master`].
    Clone,
    Bundle,
}

impl Kind {
    /// The kind of resource that an element of this name describes.
    pub fn of(element_name: &str) -> Option<Kind> {
        Some(match element_name {
            "primitive" => Kind::Primitive,
            "group" => Kind::Group,
            "clone" | "master" => Kind::Clone,
            "bundle" => Kind::Bundle,
            _ => return None,
        })
    }

    pub fn name(self) -> &'static str {
        match self {
            Kind::Primitive => "primitive",
            Kind::Group => "group",
            Kind::Clone => "clone",
            Kind::Bundle => "bundle",
        }
    }

    /// Whether a resource of this kind runs several instances of its child.
    pub fn is_multi_instance(self) -> bool {
        matches!(self, Kind::Clone | Kind::Bundle)
    }
}

/// The standard (`class`), provider (OCF only) and type of an agent.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct AgentName {
    pub class: String,
    pub provider: Option<String>,
    pub kind: String,
}

impl AgentName {
    /// The agent that a `<primitive>` or `<template>` names.
    pub fn of(element: Element<'_>) -> AgentName {
        AgentName {
            class: element.attr("class").unwrap_or_default().into(),
            provider: element.attr("provider").map(str::to_string),
            kind: element.attr("type").unwrap_or_default().into(),
        }
    }

    pub fn is_fence_agent(&self) -> bool {
        self.class == "stonith"
    }

    /// Whether this is `ocf:pacemaker:remote`, the connection to a remote node.
    pub fn is_remote_connection(&self) -> bool {
        self.class == "ocf" && self.provider.as_deref() == Some("pacemaker") && self.kind == "remote"
    }
}

impl fmt::Display for AgentName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.provider {
            Some(provider) => write!(f, "{}:{provider}:{}", self.class, self.kind),
            None => write!(f, "{}:{}", self.class, self.kind),
        }
    }
}

/// A configured resource. To edit it, pass [`Resource::node`] to the document.
#[derive(Debug, Clone, Copy)]
pub struct Resource<'a> {
    element: Element<'a>,
    kind: Kind,
}

impl<'a> Resource<'a> {
    /// `None` if the element is not a resource.
    pub fn of(element: Element<'a>) -> Option<Resource<'a>> {
        Kind::of(element.name()).map(|kind| Resource { element, kind })
    }

    pub fn at(doc: &'a Document, node: NodeId) -> Option<Resource<'a>> {
        Resource::of(doc.element(node))
    }

    pub fn find(doc: &'a Document, id: &str) -> Option<Resource<'a>> {
        Resource::at(doc, find::resource(doc, id)?)
    }

    /// The resource with this id, or the resources in the tag with this id. `None` if there is neither.
    pub fn find_or_tagged(doc: &'a Document, id: &str) -> Option<Vec<Resource<'a>>> {
        let nodes = find::resource_or_tagged(doc, id)?;
        Some(nodes.into_iter().filter_map(|node| Resource::at(doc, node)).collect())
    }

    /// All resources at every depth, in document order.
    pub fn all(doc: &'a Document) -> impl Iterator<Item = Resource<'a>> {
        let section = doc.root_element().path(&["configuration", "resources"]);
        section.into_iter().flat_map(Element::descendants).filter_map(Resource::of)
    }

    pub fn element(self) -> Element<'a> {
        self.element
    }

    pub fn node(self) -> NodeId {
        self.element.id()
    }

    pub fn id(self) -> &'a str {
        self.element.attr("id").unwrap_or_default()
    }

    pub fn kind(self) -> Kind {
        self.kind
    }

    pub fn is(self, kind: Kind) -> bool {
        self.kind == kind
    }

    /// Whether this is a `<master>` element, which predates the `promotable` option of clones.
    pub fn is_legacy_master(self) -> bool {
        self.element.name() == "master"
    }

    pub fn is_promotable(self) -> bool {
        self.is_legacy_master()
            || (self.is(Kind::Clone) && self.meta("promotable").is_some_and(base::is_true))
    }

    pub fn is_fence_device(self) -> bool {
        find::is_stonith(self.element)
    }

    /// The agent of a primitive. Its parts are empty for other kinds, and for a primitive that uses a template.
    pub fn agent(self) -> AgentName {
        AgentName::of(self.element)
    }

    /// The group, clone or bundle that directly contains this resource.
    pub fn parent(self) -> Option<Resource<'a>> {
        Resource::of(self.element.parent()?)
    }

    /// The parent, if it is of this kind.
    pub fn parent_of_kind(self, kind: Kind) -> Option<Resource<'a>> {
        self.parent().filter(|parent| parent.is(kind))
    }

    /// The clone or bundle that contains this resource or its group.
    pub fn wrapper(self) -> Option<Resource<'a>> {
        self.ancestors().find(|ancestor| ancestor.kind.is_multi_instance())
    }

    /// The top-level resource that contains this one, or else this one.
    pub fn outermost(self) -> Resource<'a> {
        self.ancestors().last().unwrap_or(self)
    }

    fn ancestors(self) -> impl Iterator<Item = Resource<'a>> {
        std::iter::successors(self.parent(), |parent| parent.parent())
    }

    /// The members of a group, or the resource in a clone or bundle.
    pub fn children(self) -> impl Iterator<Item = Resource<'a>> {
        self.element.children().filter_map(Resource::of)
    }

    /// This resource and all resources in it, in document order.
    pub fn subtree(self) -> impl Iterator<Item = Resource<'a>> {
        self.element.descendants().filter_map(Resource::of)
    }

    /// The primitives in this resource; for a primitive, itself.
    pub fn primitives(self) -> impl Iterator<Item = Resource<'a>> {
        self.subtree().filter(|inner| inner.is(Kind::Primitive))
    }

    /// The operations of the primitives in this resource.
    pub fn operations(self) -> impl Iterator<Item = Operation<'a>> {
        self.element.descendants().filter(|element| element.name() == "op").map(Operation)
    }

    /// The first value that the resource itself configures for a meta attribute. Inheritance and rules are not applied.
    pub fn meta(self, name: &str) -> Option<&'a str> {
        nvset::value(self.element, SetKind::Meta, name)
    }

    /// As [`Resource::meta`], for an instance attribute.
    pub fn parameter(self, name: &str) -> Option<&'a str> {
        nvset::value(self.element, SetKind::Instance, name)
    }

    /// The `<template>` that a primitive uses.
    pub fn template(self) -> Option<Element<'a>> {
        let id = self.element.attr("template")?;
        let section = self.element.document().root_element().path(&["configuration", "resources"])?;
        section.children_named("template").find(|template| template.attr("id") == Some(id))
    }

    /// The value that applies to a meta attribute: the resource's own, else that of its template, of a parent, or of
    /// `rsc_defaults`.
    pub fn effective_meta(self, name: &str, input: &RuleInput<'_>) -> Option<&'a str> {
        let defaults = self.element.document().root_element().path(&["configuration", "rsc_defaults"]);
        let own = [self.element].into_iter().chain(self.template());
        let mut owners = own.chain(self.ancestors().map(Resource::element)).chain(defaults);
        owners.find_map(|owner| nvset::effective(owner, SetKind::Meta, name, input))
    }

    /// How many instances of a clone or bundle may be promoted, if it is promotable.
    pub fn promoted_max(self, input: &RuleInput<'_>) -> u32 {
        let configured = if self.is(Kind::Bundle) {
            self.element
                .children()
                .find_map(|runtime| runtime.attr("promoted-max").or(runtime.attr("masters")))
        } else {
            self.effective_meta("promoted-max", input).or_else(|| self.effective_meta("master-max", input))
        };
        configured.and_then(|text| text.trim().parse().ok()).unwrap_or(1)
    }

    /// Whether a primitive's stop has `on-fail=ignore`, from its own operation, its template or `op_defaults`. Rules are
    /// assumed to hold.
    pub fn may_ignore_failed_stop(self) -> bool {
        fn in_sets(owner: Element<'_>) -> impl Iterator<Item = &str> {
            let sets = [SetKind::Meta, SetKind::Instance]
                .into_iter()
                .flat_map(move |kind| nvset::ranked(owner, kind));
            sets.flat_map(NvSet::resolved_pairs)
                .filter(|pair| pair.is_named("on-fail"))
                .filter_map(NvPair::value)
        }
        let doc = self.element.document();
        let lists =
            [self.element].into_iter().chain(self.template()).filter_map(|owner| owner.child("operations"));
        let lists = lists.filter_map(|list| Some(doc.element(crate::rules::resolve(doc, list.id())?)));
        let stop = lists.flat_map(Element::children).find(|op| op.attr("name") == Some("stop"));
        let mut values: Vec<&str> =
            stop.into_iter().flat_map(|op| op.attr("on-fail").into_iter().chain(in_sets(op))).collect();
        if values.is_empty() {
            values.extend(
                doc.root_element().path(&["configuration", "op_defaults"]).into_iter().flat_map(in_sets),
            );
        }
        values
            .iter()
            .any(|value| value.eq_ignore_ascii_case("ignore") || value.eq_ignore_ascii_case("nothing"))
    }

    /// Whether the resource's own `target-role` is `Stopped`.
    pub fn is_disabled(self) -> bool {
        self.meta("target-role").is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
    }
}

/// An `<op>` of a primitive.
#[derive(Debug, Clone, Copy)]
pub struct Operation<'a>(Element<'a>);

impl<'a> Operation<'a> {
    pub fn element(self) -> Element<'a> {
        self.0
    }

    pub fn node(self) -> NodeId {
        self.0.id()
    }

    pub fn id(self) -> &'a str {
        self.0.attr("id").unwrap_or_default()
    }

    /// The action, such as `start` or `monitor`.
    pub fn name(self) -> &'a str {
        self.0.attr("name").unwrap_or_default()
    }

    pub fn task(self) -> Task {
        Task::from(self.name())
    }

    pub fn is_monitor(self) -> bool {
        self.task() == Task::Monitor
    }

    pub fn is_enabled(self) -> bool {
        self.0.attr("enabled").is_none_or(base::is_true)
    }

    pub fn interval(self) -> Option<&'a str> {
        self.0.attr("interval")
    }

    /// The role under its current name: `Promoted` for `Master`.
    pub fn role(self) -> Option<&'a str> {
        self.0.attr("role").map(crate::role::primary)
    }

    /// The depth of a monitor (`OCF_CHECK_LEVEL`).
    pub fn check_level(self) -> Option<&'a str> {
        nvset::value(self.0, SetKind::Instance, "OCF_CHECK_LEVEL")
    }

    /// The XML attributes other than the id and the name, sorted.
    pub fn properties(self) -> Vec<(&'a str, &'a str)> {
        let mut all: Vec<_> = self.0.attrs().filter(|(name, _)| !matches!(*name, "id" | "name")).collect();
        all.sort_unstable();
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib><configuration><resources><template id='T'/><master id='M'><group id='G'>\
        <primitive id='A' class='ocf' provider='pacemaker' type='remote'><operations>\
        <op id='o' name='monitor' role='Master' enabled='no'/></operations></primitive>\
        <primitive id='F' class='stonith' type='fence_x'/></group></master></resources></configuration></cib>";

    #[test]
    fn a_resource_knows_its_relatives() {
        let doc = Document::parse(CIB).unwrap();
        let ids = |all: Vec<Resource<'_>>| all.into_iter().map(Resource::id).collect::<String>();
        assert_eq!(ids(Resource::all(&doc).collect()), "MGAF");
        let member = Resource::find(&doc, "A").unwrap();
        assert_eq!(member.parent_of_kind(Kind::Group).map(Resource::id), Some("G"));
        let clone = member.wrapper().unwrap();
        assert_eq!((clone.kind(), clone.node()), (Kind::Clone, member.outermost().node()));
        assert!(clone.is_promotable() && clone.wrapper().is_none());
        assert_eq!(
            (ids(clone.children().collect()), ids(clone.primitives().collect())),
            ("G".into(), "AF".into())
        );
        assert!(Resource::find(&doc, "T").is_none() && Resource::find(&doc, "o").is_none());
    }

    #[test]
    fn agents_and_operations() {
        let doc = Document::parse(CIB).unwrap();
        let (remote, device) = (Resource::find(&doc, "A").unwrap(), Resource::find(&doc, "F").unwrap());
        assert!(remote.agent().is_remote_connection() && !remote.is_fence_device());
        assert!(device.is_fence_device() && device.agent().to_string() == "stonith:fence_x");
        let monitor = remote.operations().next().unwrap();
        assert!(monitor.is_monitor() && !monitor.is_enabled() && monitor.role() == Some("Promoted"));
    }

    #[test]
    fn promoted_max_comes_from_references_defaults_and_bundles() {
        let two =
            "<meta_attributes id='two'><nvpair id='p' name='promoted-max' value='2'/></meta_attributes>";
        let one =
            "<meta_attributes id='one'><nvpair id='q' name='promoted-max' value='1'/></meta_attributes>";
        let cases = [
            ("<clone id='C'/>".to_string(), "", 1),
            ("<clone id='C'/>".into(), two, 2),
            (format!("<clone id='C'>{one}</clone>"), two, 1),
            (
                format!("<clone id='D'>{two}</clone><clone id='C'><meta_attributes id-ref='two'/></clone>"),
                "",
                2,
            ),
            (format!("<clone id='C'><primitive id='A'>{two}</primitive></clone>"), "", 1),
            ("<bundle id='C'><podman promoted-max='3'/></bundle>".into(), "", 3),
        ];
        let now = base::iso8601::Moment { epoch_s: 0, zone: base::iso8601::Zone::Fixed(0) };
        for (resources, defaults, expected) in cases {
            let text = format!(
                "<cib><configuration><resources>{resources}</resources><rsc_defaults>{defaults}</rsc_defaults>\
                 </configuration></cib>"
            );
            let doc = Document::parse(&text).unwrap();
            assert_eq!(
                Resource::find(&doc, "C").unwrap().promoted_max(&RuleInput::at(now)),
                expected,
                "{text}"
            );
        }
    }

    #[test]
    fn only_the_stop_of_the_resource_itself_ignores_a_failed_stop() {
        let op = |name: &str, on_fail: &str| {
            format!("<operations><op name='{name}' on-fail='{on_fail}'/></operations>")
        };
        let default = "<meta_attributes><nvpair name='on-fail' value='ignore'/></meta_attributes>";
        let cases = [
            (op("stop", "ignore"), String::new(), "", true),
            (op("monitor", "ignore"), String::new(), "", false),
            (String::new(), op("stop", "ignore"), "", true),
            (String::new(), String::new(), default, true),
            (op("stop", "fence"), op("stop", "ignore"), default, false),
        ];
        for (own, template, defaults, expected) in cases {
            let text = format!(
                "<cib><configuration><resources><template id='T'>{template}</template>\
                 <primitive id='A' template='T'>{own}</primitive><primitive id='B'>{}</primitive></resources>\
                 <op_defaults>{defaults}</op_defaults></configuration></cib>",
                op("stop", "ignore")
            );
            let doc = Document::parse(&text).unwrap();
            assert_eq!(Resource::find(&doc, "A").unwrap().may_ignore_failed_stop(), expected, "{text}");
        }
    }
}
