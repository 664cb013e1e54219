//! Parameter information from agent metadata: which parameters are reloadable, and which are private.

use std::collections::BTreeMap;

use executor::history::{Digests, digest_for_dc, digested};
use xml::{Document, Element};

/// Parameters treated as secret if the agent marks none as private.
const USUALLY_SECRET: [&str; 3] = ["password", "passwd", "user"];

/// The parameter information that the scheduler needs about an agent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Metadata {
    /// Parameters whose change needs a restart; `None` if every change does.
    restart: Option<Vec<String>>,
    secret: Vec<String>,
    /// The agent supports only the reload action of OCF 1.0.
    has_old_reload: bool,
}

impl Metadata {
    /// Parses the output of a `meta-data` action; `None` if it is not XML.
    pub fn read(text: &str) -> Option<Metadata> {
        let document = Document::parse(text).ok()?;
        let root = document.root_element();
        // Upstream lists them from the last to the first.
        let mut parameters: Vec<Element<'_>> =
            root.child("parameters").into_iter().flat_map(|all| all.children_named("parameter")).collect();
        parameters.reverse();
        let names = |fits: &dyn Fn(Element<'_>) -> bool| -> Vec<String> {
            let fitting = parameters.iter().filter(|parameter| fits(**parameter));
            fitting.filter_map(|parameter| parameter.attr("name")).map(str::to_string).collect()
        };
        let mut secret = names(&|parameter| is_true(parameter.attr("private")));
        if secret.is_empty() {
            secret = names(&|parameter| parameter.attr("name").is_some_and(|n| USUALLY_SECRET.contains(&n)));
        }
        let has = |action: &str| {
            let mut actions = root.child("actions").into_iter().flat_map(|all| all.children_named("action"));
            actions.any(|known| known.attr("name") == Some(action))
        };
        let has_old_reload = !is_new(root) && has("reload");
        let restart = match (is_new(root), has("reload-agent"), has("reload")) {
            (true, true, _) => Some(names(&|parameter| !is_true(parameter.attr("reloadable")))),
            // Before OCF 1.1, `unique` marked the parameters that need a restart.
            (false, _, true) => Some(names(&|parameter| is_true(parameter.attr("unique")))),
            _ => None,
        };
        Some(Metadata { restart, secret, has_old_reload })
    }

    /// That of `ocf:pacemaker:remote`, whose file may not be installed. Only `reconnect_interval` can be reloaded.
    pub fn of_remote_connection() -> Metadata {
        Metadata { restart: Some(["addr", "port", "server"].map(String::from).into()), ..Metadata::default() }
    }

    /// The action that reloads the agent's parameters, whichever of the two the DC requests.
    pub fn reload_action(&self) -> &'static str {
        if self.has_old_reload { "reload" } else { "reload-agent" }
    }

    /// Digests of an operation's parameters.
    pub fn digests(&self, parameters: &[(String, String)], interval_ms: u64) -> Digests {
        let mut digests = Digests::of(parameters, interval_ms);
        let pairs = || parameters.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        // Recurring operations are rescheduled, not reloaded.
        digests.restart = self.restart.as_ref().filter(|_| interval_ms == 0).map(|names| {
            let fitting: BTreeMap<&str, &str> =
                pairs().filter(|(name, _)| names.iter().any(|known| known == name)).collect();
            (list(names), digest_for_dc(fitting, pairs()))
        });
        if !self.secret.is_empty() {
            let mut open = digested(pairs(), interval_ms);
            open.retain(|name, _| !self.secret.iter().any(|known| known == name));
            digests.secure = Some((list(&self.secret), digest_for_dc(open, pairs())));
        }
        digests
    }
}

/// Whether the agent implements OCF 1.1 or later.
fn is_new(root: Element<'_>) -> bool {
    let text = root.child("version").map(Element::text).unwrap_or_default();
    let mut parts = text.trim().split('.').map(|part| part.parse::<u32>().unwrap_or(0));
    (parts.next().unwrap_or(0), parts.next().unwrap_or(0)) >= (1, 1)
}

fn is_true(text: Option<&str>) -> bool {
    text.is_some_and(base::is_true)
}

/// Formats a space-delimited list: the scheduler searches it for " NAME ".
fn list(names: &[String]) -> String {
    if names.is_empty() { String::new() } else { format!("  {}  ", names.join(" ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agent(version: &str, parameters: &str, actions: &[&str]) -> Metadata {
        let actions: String = actions.iter().map(|name| format!("<action name='{name}'/>")).collect();
        let text = format!(
            "<resource-agent><version>{version}</version><parameters>{parameters}</parameters>\
             <actions>{actions}</actions></resource-agent>"
        );
        Metadata::read(&text).unwrap()
    }

    fn pairs(list: &[(&str, &str)]) -> Vec<(String, String)> {
        list.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
    }

    /// Names and digests that Debian's Pacemaker 2.1.5 wrote for `ocf:pacemaker:Dummy` and `ocf:heartbeat:Dummy`.
    #[test]
    fn digests_match_upstream() {
        const NOTHING: &str = "f2317cad3d54cec5d7d7aa7d0bf35cf8";
        let new = agent(
            "1.1",
            "<parameter name='state' unique-group='state'/><parameter name='passwd' reloadable='1'/>\
             <parameter name='fake' reloadable='1'/>",
            &["start", "reload", "reload-agent"],
        );
        let digests = new.digests(&pairs(&[("fake", "a"), ("crm_feature_set", "3.16.1")]), 0);
        assert_eq!(digests.restart, Some(("  state  ".into(), NOTHING.into())));
        assert_eq!(digests.secure, Some(("  passwd  ".into(), digests.all.clone())));
        assert_eq!(digests.all, "e756776a8d7cee0ae564616935518c8a");
        assert_eq!(new.digests(&pairs(&[("fake", "a")]), 5_000).restart, None);

        let old = agent(
            "1.0",
            "<parameter name='state' unique='1'/><parameter name='fake' unique='0'/>",
            &["start", "reload"],
        );
        let digests = old.digests(&pairs(&[("fake", "a")]), 0);
        assert_eq!((digests.restart, digests.secure), (Some(("  state  ".into(), NOTHING.into())), None));
        assert_eq!((new.reload_action(), old.reload_action()), ("reload-agent", "reload"));
        assert_eq!(agent("1.0", "", &["start"]).digests(&[], 0).restart, None);
    }

    #[test]
    fn secrets_stay_out_of_the_digest_that_is_shown() {
        let agent = agent("1.0", "<parameter name='pin' private='1'/><parameter name='user'/>", &["start"]);
        let one = agent.digests(&pairs(&[("pin", "1"), ("user", "a")]), 0);
        let other = agent.digests(&pairs(&[("pin", "2"), ("user", "a")]), 0);
        assert_ne!(one.all, other.all);
        assert_eq!(one.secure, other.secure);
        assert_eq!(one.secure.map(|(names, _)| names), Some("  pin  ".into()));
    }
}
