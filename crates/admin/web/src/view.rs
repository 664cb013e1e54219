//! The views of the web UI, and their URLs.

use snapshot::history::Severity;

use crate::Form;
use crate::views::log;

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub enum View {
    #[default]
    Overview,
    Resources(Filter),
    Resource(String),
    Graph(Filter),
    Nodes,
    Node(String),
    /// A log file of this node.
    Log(String, Filter),
    Daemons,
    Constraints(Filter),
    Constraint(String),
    Fencing,
    Incidents(Filter),
    Incident(String),
    Notifications,
    Events(Filter),
    Timeline(Filter),
    /// The failover that was detected at this Unix time in ms.
    Failover(i64),
    Checkpoints(Filter),
    /// The difference between two checkpoints. Each is a number, or [`LIVE`].
    Diff(String, String),
    Settings(Filter),
    Access,
    Permissions,
    Watchdogs,
    /// The list of other clusters.
    Clusters,
    /// The progress of the job with this id.
    Job(String),
}

/// The path prefix of all views.
pub const ROOT: &str = "/manage";
/// Stands for the current configuration in place of a checkpoint's number, as in pcs.
pub const LIVE: &str = "live";
/// Longer filter values are truncated.
const FILTER_CHARS_MAX: usize = 200;

/// The part of a list that the user has selected. Empty values select everything.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct Filter {
    /// Words that must all occur, in any case.
    pub text: String,
    /// The view's main choice, such as a state, a severity or a period.
    pub show: String,
    pub node: String,
    /// The lowest severity of a log's lines: `warning` or `error`.
    pub level: String,
    /// Counted from zero.
    pub page: usize,
}

impl Filter {
    pub fn search(text: &str) -> Filter {
        Filter { text: text.into(), ..Filter::default() }
    }

    /// The names differ from those of the fields of actions, which share the query.
    fn parse(query: &Form) -> Filter {
        let text = |name: &str| {
            query.text(name).chars().take(FILTER_CHARS_MAX).collect::<String>().trim_end().to_string()
        };
        let page = query.text("page").parse::<u32>().map_or(0, |page| page.saturating_sub(1) as usize);
        Filter { text: text("q"), show: text("show"), node: text("on"), level: text("level"), page }
    }

    fn pairs(&self) -> impl Iterator<Item = (&'static str, String)> {
        let page = if self.page == 0 { String::new() } else { (self.page + 1).to_string() };
        let all = [
            ("q", self.text.clone()),
            ("show", self.show.clone()),
            ("on", self.node.clone()),
            ("level", self.level.clone()),
            ("page", page),
        ];
        all.into_iter().filter(|(_, value)| !value.is_empty())
    }

    pub fn is_empty(&self) -> bool {
        *self == Filter::default()
    }

    /// Whether the text contains all words. It is computed only if there are any.
    pub fn matches<T: AsRef<str>>(&self, text: impl FnOnce() -> T) -> bool {
        self.text.is_empty() || {
            let text = text().as_ref().to_lowercase();
            self.text.to_lowercase().split_whitespace().all(|word| text.contains(word))
        }
    }

    /// Whether a line of a log is severe enough.
    pub fn matches_level(&self, line: &str) -> bool {
        match self.level.as_str() {
            "error" => log::severity(line) == Severity::Error,
            "warning" => log::severity(line) >= Severity::Warning,
            _ => true,
        }
    }

    pub(crate) fn matches_node(&self, node: &str) -> bool {
        self.node.is_empty() || self.node == node
    }
}

impl View {
    /// Whether the view can change while the CIB stays the same.
    pub fn changes_without_cib(&self) -> bool {
        matches!(
            self,
            View::Clusters
                | View::Daemons
                | View::Notifications
                | View::Permissions
                | View::Watchdogs
                | View::Job(_)
                | View::Incidents(_)
                | View::Incident(_)
                | View::Timeline(_)
                | View::Failover(_)
                | View::Checkpoints(_)
        )
    }

    /// Parses the path after the prefix, and the query. Returns `None` for an unknown view.
    pub fn parse(path: &str, query: &Form) -> Option<View> {
        let (id, filter) = (query.text("id").to_string(), Filter::parse(query));
        Some(match path.trim_matches('/') {
            "" => View::Overview,
            "resources" => View::Resources(filter),
            "resource" => View::Resource(id),
            "graph" => View::Graph(filter),
            "nodes" => View::Nodes,
            "node" => View::Node(id),
            "log" => View::Log(id, filter),
            "daemons" => View::Daemons,
            // `rules` and `story` are the paths of earlier releases. `events` is taken by the stream of states.
            "constraints" | "rules" => View::Constraints(filter),
            "event-log" | "story" => View::Events(filter),
            "constraint" => View::Constraint(id),
            "fencing" => View::Fencing,
            "incidents" => View::Incidents(filter),
            "incident" => View::Incident(id),
            "notifications" => View::Notifications,
            "timeline" => View::Timeline(filter),
            "failover" => View::Failover(id.parse().unwrap_or_default()),
            "checkpoints" => View::Checkpoints(filter),
            "diff" => {
                View::Diff(query.text("from").into(), query.optional("to").unwrap_or_else(|| LIVE.into()))
            }
            "settings" => View::Settings(filter),
            "access" => View::Access,
            "permissions" => View::Permissions,
            "watchdogs" => View::Watchdogs,
            "clusters" => View::Clusters,
            "work" => View::Job(id),
            _ => return None,
        })
    }

    /// Parses a URL as [`View::address`] returns it.
    pub fn at(address: &str) -> Option<View> {
        let (path, query) = address.split_once('?').unwrap_or((address, ""));
        View::parse(path.strip_prefix(ROOT)?, &Form::parse(query))
    }

    /// The path after the prefix.
    pub(crate) fn path(&self) -> &'static str {
        match self {
            View::Overview => "",
            View::Resources(_) => "/resources",
            View::Resource(_) => "/resource",
            View::Graph(_) => "/graph",
            View::Nodes => "/nodes",
            View::Node(_) => "/node",
            View::Log(..) => "/log",
            View::Daemons => "/daemons",
            View::Constraints(_) => "/constraints",
            View::Constraint(_) => "/constraint",
            View::Fencing => "/fencing",
            View::Events(_) => "/event-log",
            View::Incidents(_) => "/incidents",
            View::Incident(_) => "/incident",
            View::Notifications => "/notifications",
            View::Timeline(_) => "/timeline",
            View::Failover(_) => "/failover",
            View::Checkpoints(_) => "/checkpoints",
            View::Diff(..) => "/diff",
            View::Settings(_) => "/settings",
            View::Access => "/access",
            View::Permissions => "/permissions",
            View::Watchdogs => "/watchdogs",
            View::Clusters => "/clusters",
            View::Job(_) => "/work",
        }
    }

    /// The URL without a query, as the target of a form.
    pub(crate) fn action(&self) -> String {
        format!("{ROOT}{}", self.path())
    }

    pub(crate) fn query(&self) -> Vec<(&'static str, String)> {
        match self {
            View::Resource(id)
            | View::Node(id)
            | View::Constraint(id)
            | View::Incident(id)
            | View::Job(id) => {
                vec![("id", id.clone())]
            }
            View::Failover(at_ms) => vec![("id", at_ms.to_string())],
            View::Log(node, filter) => [("id", node.clone())].into_iter().chain(filter.pairs()).collect(),
            View::Diff(from, to) => vec![("from", from.clone()), ("to", to.clone())],
            View::Resources(filter)
            | View::Graph(filter)
            | View::Constraints(filter)
            | View::Incidents(filter)
            | View::Events(filter)
            | View::Timeline(filter)
            | View::Checkpoints(filter)
            | View::Settings(filter) => filter.pairs().collect(),
            _ => Vec::new(),
        }
    }

    pub fn address(&self) -> String {
        self.with(&[])
    }

    /// The URL of the login form, which then leads to this view.
    pub fn after_login(&self) -> String {
        if *self == View::Overview {
            return "/login".into();
        }
        format!(
            "/login?{}",
            form_urlencoded::Serializer::new(String::new()).append_pair("next", &self.address()).finish()
        )
    }

    /// The URL with additional query parameters.
    pub fn with(&self, more: &[(&str, &str)]) -> String {
        let query = form_urlencoded::Serializer::new(String::new())
            .extend_pairs(self.query())
            .extend_pairs(more)
            .finish();
        let mark = if query.is_empty() { "" } else { "?" };
        format!("{}{mark}{query}", self.action())
    }

    /// The entry of the main navigation to which the view belongs.
    pub(crate) fn navigation_entry(&self) -> View {
        let all = Filter::default();
        match self {
            View::Resources(_)
            | View::Resource(_)
            | View::Graph(_)
            | View::Constraints(_)
            | View::Constraint(_) => View::Resources(all),
            View::Node(_) | View::Log(..) | View::Daemons => View::Nodes,
            View::Watchdogs => View::Fencing,
            View::Incidents(_) | View::Incident(_) => View::Incidents(all),
            View::Events(_)
            | View::Timeline(_)
            | View::Failover(_)
            | View::Checkpoints(_)
            | View::Diff(..) => View::Events(all),
            View::Settings(_) | View::Access | View::Permissions | View::Clusters => View::Settings(all),
            other => other.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_view_is_parsed_from_its_address() {
        let filter = Filter {
            text: "a&b c".into(),
            show: "error".into(),
            node: "n1".into(),
            level: "warning".into(),
            page: 2,
        };
        let all = [
            View::Overview,
            View::Resource("a b&c=d/é".into()),
            View::Node("n1".into()),
            View::Job("7".into()),
            View::Events(filter.clone()),
            View::Log("n2".into(), filter),
            View::Failover(17),
            View::Diff("3".into(), LIVE.into()),
        ];
        for view in all {
            let address = view.with(&[("do", "x"), ("node", "n9")]);
            assert_eq!(View::at(&address), Some(view), "{address}");
        }
        assert_eq!(View::at("/manage/other"), None);
        assert_eq!(View::at("https://elsewhere/manage"), None);
    }

    #[test]
    fn the_paths_of_earlier_releases_work() {
        assert_eq!(View::at("/manage/rules"), Some(View::Constraints(Filter::default())));
        assert_eq!(View::at("/manage/story"), Some(View::Events(Filter::default())));
    }
}
