//! Cluster status as text, XML and HTML, in upstream's layout.
//!
//! ```no_run
//! # fn main() -> Result<(), xml::XmlError> {
//! # let cib_text = "<cib/>";
//! let cib = xml::Document::parse(cib_text)?;
//! let options = scheduler::Settings { now_s: 1_700_000_000, ..Default::default() };
//! let cluster = scheduler::ClusterState::read(cib, &options);
//! let show = status::Show { inactive: true, ..Default::default() };
//! let items = status::sections(&cluster, &show, &status::Sections::MON, &status::Outside::default());
//! print!("{}", status::tree::text(&items));
//! # Ok(()) }
//! ```
//!
//! The text is a tree of [`tree::Item`]s, to which a tool can add its own parts, such as a header, before printing it with
//! [`tree::text`] or [`tree::html`]. [`xml::xml`](crate::xml::xml) produces the same information as XML.

mod bundle;
mod clone;
pub mod fencing;
pub mod fencing_delay;
pub mod filter;
pub mod nodes;
pub mod protection;
mod remedy;
pub mod resources;
pub mod rolling;
mod rule_state;
pub mod sections;
pub mod ticket;
pub mod tree;

mod whereabouts;
pub mod xml;

pub use protection::{Notice, Protection, can_be_fenced, may_be_off, notices, protection};
pub use remedy::Remedy;
pub use rule_state::{rule_state, state_of_rule};
use scheduler::ClusterState;
pub use sections::{sections, status_text};

pub use whereabouts::{Whereabouts, instances};

/// Display options and filters.
#[derive(Debug, Clone, Default)]
pub struct Show {
    /// Inactive resources as well.
    pub inactive: bool,
    /// Counts per agent instead of primitives.
    pub brief: bool,
    /// Resources below the node they run on.
    pub by_node: bool,
    /// Ids of nodes, and hosts of guest nodes.
    pub node_ids: bool,
    /// Every instance of a clone.
    pub clone_detail: bool,
    /// The implicit resources of bundles.
    pub implicit: bool,
    /// Pending actions.
    pub pending: bool,
    /// Times of operations.
    pub timing: bool,
    /// Failures with all technical details.
    pub failed_detail: bool,
    /// Descriptions of resources.
    pub description: bool,
    /// Feature sets of nodes.
    pub feature_set: bool,
    /// Only these nodes (names); all if empty.
    pub only_nodes: Vec<String>,
    /// Only these resources (ids); all if empty.
    pub only_rscs: Vec<String>,
    /// Only location constraints whose ids have this prefix.
    pub ban_prefix: String,
    /// The name of a node is known from the context.
    pub rsc_only: bool,
}

impl Show {
    pub(crate) fn node(&self, name: &str) -> bool {
        self.only_nodes.is_empty() || self.only_nodes.iter().any(|n| n.eq_ignore_ascii_case(name))
    }

    pub(crate) fn names_rsc(&self, id: &str) -> bool {
        self.only_rscs.is_empty() || self.only_rscs.iter().any(|r| r == id)
    }

    /// These options with each tag replaced by its members. An unknown name is kept, and matches nothing.
    pub(crate) fn without_tags(&self, cluster: &ClusterState) -> Show {
        let is_node = |name: &str| {
            cluster.config.nodes.indices().any(|n| cluster.node_name(n).eq_ignore_ascii_case(name))
        };
        let is_rsc = |id: &str| {
            cluster
                .config
                .resources
                .indices()
                .any(|r| &*cluster.resource(r).id == id || **cluster.resource(r).display_id() == *id)
        };
        let node_name = |id: &str| {
            cluster
                .config
                .node_with_id(id)
                .map_or_else(|| id.to_string(), |n| cluster.node_name(n).to_string())
        };
        Show {
            only_nodes: members(cluster, &self.only_nodes, is_node, node_name),
            only_rscs: members(cluster, &self.only_rscs, is_rsc, str::to_string),
            ..self.clone()
        }
    }
}

/// Names with each tag replaced by its members.
fn members(
    cluster: &ClusterState,
    names: &[String],
    is_known: impl Fn(&str) -> bool,
    member: impl Fn(&str) -> String,
) -> Vec<String> {
    let tags = cluster.config.cib.root_element().path(&["configuration", "tags"]);
    let mut out = Vec::new();
    for name in names {
        let tag = tags.and_then(|t| t.children_named("tag").find(|t| t.attr("id") == Some(name)));
        match tag.filter(|_| !is_known(name)) {
            Some(tag) => {
                out.extend(tag.children_named("obj_ref").filter_map(|r| r.attr("id")).map(&member));
            }
            None => out.push(name.clone()),
        }
    }
    out
}

/// Parts of the display.
#[derive(Debug, Clone, Copy, Default)]
pub struct Sections {
    pub stack: bool,
    pub dc: bool,
    pub times: bool,
    pub counts: bool,
    pub options: bool,
    pub maintenance: bool,
    pub nodes: bool,
    pub resources: bool,
    pub attributes: bool,
    pub failcounts: bool,
    pub operations: bool,
    pub failures: bool,
    /// Failed, pending and successful fencing actions.
    pub fence_failed: bool,
    pub fence_pending: bool,
    pub fence_worked: bool,
    pub tickets: bool,
    pub bans: bool,
}

impl Sections {
    /// As upstream, a display shows the effects of lost tickets only if one of its sections needs the constraints.
    fn revised_state(&self, cluster: &ClusterState) -> Option<ClusterState> {
        if self.bans || self.tickets { scheduler::placement::state_with_tickets(cluster) } else { None }
    }

    /// Nodes and resources only.
    pub const SHORT: Sections = Sections {
        stack: false,
        dc: false,
        times: false,
        counts: false,
        options: false,
        maintenance: false,
        nodes: true,
        resources: true,
        attributes: false,
        failcounts: false,
        operations: false,
        failures: false,
        fence_failed: false,
        fence_pending: false,
        fence_worked: false,
        tickets: false,
        bans: false,
    };

    /// The default sections of `crm_mon`.
    pub const MON: Sections = Sections {
        stack: true,
        dc: true,
        times: true,
        counts: true,
        maintenance: true,
        failures: true,
        fence_failed: true,
        fence_pending: true,
        ..Self::SHORT
    };

    pub const ALL: Sections = Sections {
        options: true,
        attributes: true,
        failcounts: true,
        operations: true,
        fence_worked: true,
        tickets: true,
        bans: true,
        ..Self::MON
    };
}

/// Information that is not in the CIB.
#[derive(Debug, Clone, Default)]
pub struct Outside {
    /// Name of this node.
    pub local_node: Option<String>,
    /// What the fencer knows.
    pub fencing: fencing::Known,
}

/// A time as C's `ctime` writes it.
pub fn time_text(epoch_s: i64, zone: base::iso8601::Zone) -> String {
    const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let time = zone.time(epoch_s);
    let name = |names: &[&'static str], at: i64| names.get(at as usize - 1).copied().unwrap_or("?");
    let ((year, month, day), (hour, minute, second)) = (time.calendar(), time.clock());
    let weekday = name(&DAYS, time.week().2.max(1));
    let month = name(&MONTHS, month.max(1));
    format!("{weekday} {month} {day:>2} {hour:02}:{minute:02}:{second:02} {year}")
}
