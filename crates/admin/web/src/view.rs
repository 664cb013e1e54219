//! The views of the web UI, and their URLs.

use crate::Form;

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub enum View {
    #[default]
    Overview,
    Resources,
    Resource(String),
    Nodes,
    Node(String),
    Daemons,
    Constraints,
    Fencing,
    Events,
    Settings,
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

impl View {
    /// Whether the view can change while the CIB stays the same.
    pub fn changes_without_cib(&self) -> bool {
        matches!(self, View::Clusters | View::Daemons | View::Permissions | View::Watchdogs | View::Job(_))
    }

    /// Parses the path after the prefix, and the query. Returns `None` for an unknown view.
    pub fn parse(path: &str, query: &Form) -> Option<View> {
        Some(match path.trim_matches('/') {
            "" => View::Overview,
            "resources" => View::Resources,
            "resource" => View::Resource(query.text("id").to_string()),
            "nodes" => View::Nodes,
            "node" => View::Node(query.text("id").to_string()),
            "daemons" => View::Daemons,
            "rules" => View::Constraints,
            "fencing" => View::Fencing,
            "story" => View::Events,
            "settings" => View::Settings,
            "access" => View::Access,
            "permissions" => View::Permissions,
            "watchdogs" => View::Watchdogs,
            "clusters" => View::Clusters,
            "work" => View::Job(query.text("id").to_string()),
            _ => return None,
        })
    }

    /// Parses a URL as [`View::address`] returns it.
    pub fn at(address: &str) -> Option<View> {
        let (path, query) = address.split_once('?').unwrap_or((address, ""));
        View::parse(path.strip_prefix(ROOT)?, &Form::parse(query))
    }

    fn place(&self) -> (&'static str, Option<&str>) {
        match self {
            View::Overview => ("", None),
            View::Resources => ("/resources", None),
            View::Resource(id) => ("/resource", Some(id)),
            View::Nodes => ("/nodes", None),
            View::Node(name) => ("/node", Some(name)),
            View::Daemons => ("/daemons", None),
            View::Constraints => ("/rules", None),
            View::Fencing => ("/fencing", None),
            View::Events => ("/story", None),
            View::Settings => ("/settings", None),
            View::Access => ("/access", None),
            View::Permissions => ("/permissions", None),
            View::Watchdogs => ("/watchdogs", None),
            View::Clusters => ("/clusters", None),
            View::Job(id) => ("/work", Some(id)),
        }
    }

    pub fn address(&self) -> String {
        self.with(&[])
    }

    /// The URL with additional query parameters.
    pub fn with(&self, more: &[(&str, &str)]) -> String {
        let (path, id) = self.place();
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(id.map(|id| ("id", id)));
        query.extend_pairs(more);
        let query = query.finish();
        let mark = if query.is_empty() { "" } else { "?" };
        format!("{ROOT}{path}{mark}{query}")
    }

    /// The navigation entry to which the view belongs.
    pub(crate) fn navigation_entry(&self) -> View {
        match self {
            View::Resource(_) => View::Resources,
            View::Node(_) | View::Daemons => View::Nodes,
            View::Access | View::Permissions => View::Settings,
            View::Watchdogs => View::Fencing,
            other => other.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_leads_to_its_view() {
        let all = [
            View::Overview,
            View::Resource("a b&c=d/é".into()),
            View::Node("n1".into()),
            View::Job("7".into()),
        ];
        for view in all {
            let address = view.with(&[("do", "x")]);
            assert_eq!(View::at(&address), Some(view), "{address}");
        }
        assert_eq!(View::at("/manage/other"), None);
        assert_eq!(View::at("https://elsewhere/manage"), None);
    }
}
