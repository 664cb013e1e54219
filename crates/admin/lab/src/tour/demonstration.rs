//! The part of the tour that is shown: a virtual IP in front of a web service, and two failures.

use super::check::Check;
use super::client::Protocol;
use super::screen::Excerpt;
use super::step::{Action, Section, Step, essential, moved, run, step, until};

const ADD: &str = "relevo vip add 172.31.0.100 --nodes nodo1,nodo2 --prefer nodo1 \\
           --service systemd:hello --check http://localhost/ --yes";
const FETCH: &str = "curl -sS -m 2 http://172.31.0.100/";
const ON_NODE_1: Check = Check::Says(&["is on nodo1", "nodo1: healthy", "nodo2: healthy"]);

const fn shown(excerpt: Excerpt, step: Step) -> Step {
    Step { excerpt: Some(excerpt), ..step }
}

/// A failure, with the downtime that a web client sees.
const fn failure(name: &'static str, action: Action) -> Step {
    shown(Excerpt::All, Step { measured: Some((name, Protocol::Http)), ..moved(name, action, Check::Served) })
}

/// These follow the tutorial, which sets the password of `hacluster` and leaves no cluster.
pub(super) fn sections() -> Vec<Section> {
    vec![
        Section { title: "One command puts a virtual IP in front of a web service", steps: setup() },
        Section { title: "The service is killed", steps: crash() },
        Section { title: "The node with the address loses power", steps: power_cut() },
        Section { title: "The node returns", steps: recovery() },
    ]
}

fn setup() -> Vec<Step> {
    vec![
        essential(run("nodo1", "pcs host auth nodo1 nodo2 -u hacluster -p hapass", Check::Succeeds)),
        run("nodo1", "systemctl start hello", Check::Succeeds),
        run("nodo2", "systemctl start hello", Check::Active(&["hello"])),
        shown(Excerpt::LastLines(3), essential(run("nodo1", ADD, Check::Succeeds))),
        until("nodo1", "relevo vip", 60, ON_NODE_1),
        shown(Excerpt::All, until("host", FETCH, 30, Check::Says(&["Hello from nodo1"]))),
    ]
}

fn crash() -> Vec<Step> {
    vec![
        failure("web service: killed", Action::Run("nodo1", "kill -9 $(cat /run/hello.pid)")),
        shown(Excerpt::All, until("nodo1", "relevo incidents", 60, Check::Says(&["resolved", "hello"]))),
        // If the restart was slow, the address has left. It returns because it prefers this node.
        until("nodo1", "relevo vip", 60, ON_NODE_1),
        run("nodo1", "crm_resource --wait", Check::Succeeds),
    ]
}

fn power_cut() -> Vec<Step> {
    let status = Check::Says(&["Health: degraded", "serving  nodo2", "open for", "nodo1 was lost"]);
    vec![
        failure("web service: power cut", Action::Lab(&["kill", "nodo1"])),
        shown(Excerpt::All, until("host", FETCH, 30, Check::Says(&["Hello from nodo2"]))),
        shown(Excerpt::FirstParagraphs(4), until("nodo2", "relevo status", 60, status)),
    ]
}

fn recovery() -> Vec<Step> {
    let report = Check::Says(&["(resolved)", "nodo1 was lost", "vip on nodo1: unavailable for"]);
    vec![
        shown(Excerpt::All, step(Action::Lab(&["boot", "nodo1"]), Check::Succeeds)),
        shown(Excerpt::FirstParagraphs(2), until("nodo2", "relevo incidents last", 60, report)),
        shown(Excerpt::All, until("nodo2", "relevo status --check", 60, Check::Says(&["CLUSTER OK"]))),
    ]
}
