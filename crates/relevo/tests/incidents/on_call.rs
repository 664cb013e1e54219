//! A cluster, and everything that the person on call sees of it.

use std::cell::RefCell;

use serde_json::Value;

use crate::common::{Cluster, PASSWORD, cluster};

/// The secret part of the webhook's URL, and the password of resources and fence devices.
pub const SECRET: &str = "s3cr3t-w0rd";
/// Explains all resources, without the agent after each id.
pub const WHY: &str = r"relevo why | sed -E 's/ \([a-z]+:[^ )]*\)//'";
const SCREEN_LINES: usize = 24;

/// An init script that is running while /run/NAME.up exists. If /run/NAME.ACTION exists, that action runs it and fails.
const AGENT: &str = "#!/bin/sh
file=/run/${0##*/}
if [ -e $file.$1 ]; then . $file.$1; exit 1; fi
case $1 in
    start) touch $file.up ;;
    stop) rm -f $file.up ;;
    status) [ -e $file.up ] || exit 3 ;;
esac
";

pub struct OnCall {
    pub c: Cluster,
    /// The address of the mock servers.
    pub server: String,
    /// The ids of the incidents so far.
    seen: RefCell<Vec<String>>,
}

/// Asserts that a text has each of the parts, or lacks it if the part begins with `!`, and that it has no secret.
#[track_caller]
pub fn assert_says(text: &str, parts: &[&str]) {
    assert!(says(text, parts), "expected {parts:?} in:\n{text}");
    assert!(!text.contains(SECRET), "{text}");
}

fn says(text: &str, parts: &[&str]) -> bool {
    let text = text.replace(".example.com", "").to_lowercase();
    let has = |part: &str| text.contains(&part.to_lowercase());
    parts.iter().all(|part| part.strip_prefix('!').map_or_else(|| has(part), |part| !has(part)))
}

/// What a message says about one of its incidents.
fn part<'a>(message: &'a Value, id: &str) -> Option<&'a Value> {
    message["merged"].as_array().into_iter().flatten().chain([&message["incident"]]).find(|it| it["id"] == id)
}

impl OnCall {
    /// A cluster that sends its incidents to a webhook.
    pub fn new(name: &str, nodes: u8) -> Option<OnCall> {
        if !test_support::has_tools(&["/usr/bin/python3", "curl", "script"]) {
            return None;
        }
        let c = cluster(name, nodes)?;
        let start = [
            "sh",
            "-c",
            "/usr/bin/python3 -c \"$0\" >/run/recipient.log 2>&1 &",
            include_str!("recipient.py"),
        ];
        assert!(c.lab.exec("host", &start).unwrap().status.success());
        c.until("the mock servers listen", |c| c.run("host", "test -d /run/inbox").0 == 0);
        let server = c.lab.plan().host("host").unwrap().address().to_string();
        c.ok("nodo1", "pcs resource defaults update resource-stickiness=100");
        c.ok(
            "nodo1",
            &format!("relevo notify add webhook http://{server}:8025/hook/{SECRET} --rate-limit 3600"),
        );
        Some(OnCall { c, server, seen: RefCell::default() })
    }

    /// Runs commands on nodo1, and waits for the cluster to settle.
    pub fn configure(&self, commands: &str) {
        self.c.change("nodo1", &format!("(set -e; {commands})"));
    }

    /// Creates a resource that runs on this node whenever it can. A node loses its agent when it reboots.
    pub fn add_service(&self, id: &str, node: &str, options: &str) {
        // A lab host shares this directory with the machine.
        let own = "{ test -e /run/init.d || { mount -t tmpfs none /etc/init.d && touch /run/init.d; }; }";
        self.c.everywhere(&format!("{own} && echo '{AGENT}' >/etc/init.d/{id} && chmod +x /etc/init.d/{id}"));
        self.configure(&format!(
            "pcs resource create {id} lsb:{id} password={SECRET} op monitor interval=1s {options} --disabled --force; \
             pcs constraint location {id} prefers {node}.example.com=1000; pcs resource enable {id}"
        ));
    }

    /// Waits until the output of a command has these parts, in the notation of [`assert_says`].
    pub fn until_says(&self, host: &str, line: &str, parts: &[&str]) -> String {
        let text = RefCell::new(String::new());
        self.c.until(&format!("{line} says {parts:?}"), |c| {
            let new = c.run(host, line).1;
            if *text.borrow() != new {
                // The output of a test is shown if it fails.
                println!("{host}# {line}\n{new}");
            }
            text.replace(new);
            says(&text.borrow(), parts)
        });
        assert_says(&text.borrow(), &[]);
        text.into_inner()
    }

    pub fn json(&self, node: &str, line: &str) -> Value {
        serde_json::from_str(&self.c.ok(node, line)).unwrap()
    }

    pub fn inbox(&self, name: &str) -> Vec<Value> {
        let text = self.c.run("host", &format!("cat /run/inbox/{name}")).1;
        text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    }

    /// What the webhook has received about an incident.
    pub fn messages(&self, id: &str) -> Vec<Value> {
        self.inbox("hook").into_iter().filter(|message| part(message, id).is_some()).collect()
    }

    pub fn first_screen(&self, node: &str) -> String {
        self.c.ok(node, &format!("script -qec 'pcs status' /dev/null | head -n {SCREEN_LINES}"))
    }

    pub fn ids(&self, node: &str) -> Vec<String> {
        let all = self.json(node, "relevo incidents --json");
        all["incidents"].as_array().unwrap().iter().map(|it| it["id"].as_str().unwrap().to_string()).collect()
    }

    /// Waits for exactly one new incident whose report has this state, trigger and details. Checks that the status and the
    /// overview refer to it, and that `relevo why` says what it should. Returns the incident's id.
    pub fn expect(&self, node: &str, state: &str, trigger: &str, details: &[&str], why: &[&str]) -> String {
        let (title, line) = (format!("({state})"), format!("Trigger: {trigger}"));
        self.c.until(trigger, |_| self.ids(node).last() != self.seen.borrow().last());
        self.until_says(node, "relevo incidents last", &[&[title.as_str(), &line], details].concat());
        let mut ids = self.ids(node);
        let id = ids.pop().unwrap();
        assert_eq!(ids, *self.seen.borrow(), "{}", self.c.ok(node, "relevo incidents"));
        self.seen.borrow_mut().push(id.clone());

        // An open incident is shown with its present causes, which need not include the trigger.
        let parts = if state == "open" { &["Open for"][..] } else { &["!Open for", trigger] };
        assert_says(&self.first_screen(node), &[&["INCIDENTS:", &id], parts].concat());
        assert_says(&self.c.ok(node, "pcs status"), &["!INCIDENTS"]);
        self.until_says(node, WHY, why);
        let (curl, root) = ("curl -sk -c /run/jar -b /run/jar", format!("https://{node}.example.com:2224"));
        self.c.ok("host", &format!("{curl} -d username=hacluster -d password={PASSWORD} {root}/login"));
        self.until_says("host", &format!("{curl} {root}/manage"), &[&format!("incident?id={id}")]);
        if state == "open" {
            self.until_notified(node, &id, state);
        }
        id
    }

    /// Waits for a message with this state, and with the trigger that the node knows.
    fn until_notified(&self, node: &str, id: &str, state: &str) {
        let trigger = &self.json(node, &format!("relevo incidents {id} --json"))["trigger"];
        let is_meant = |message: &Value| {
            message["status"] == state && part(message, id).is_some_and(|it| it["trigger"] == *trigger)
        };
        self.c.until(&format!("{id} is sent as {state}"), |_| self.messages(id).iter().any(is_meant));
    }

    pub fn until_resolved(&self, node: &str, id: &str, details: &[&str]) {
        self.until_says(node, &format!("relevo incidents {id}"), &[&["(resolved)"], details].concat());
    }

    /// Checks that there were no other incidents, and that each was sent again only with a lower severity or with news.
    pub fn assert_each_was_sent_once(&self, node: &str) {
        assert_eq!(self.ids(node), *self.seen.borrow(), "{}", self.c.ok(node, "relevo incidents"));
        for id in self.seen.borrow().iter() {
            self.until_notified(node, id, "resolved");
            let mut messages = self.messages(id);
            messages.dedup_by(|next, first| {
                next["status"] == "open"
                    && next["severity"] == first["severity"]
                    && next["text"] != first["text"]
            });
            let states: Vec<&Value> = messages.iter().map(|message| &message["severity"]).collect();
            let mut order = ["critical", "warning", "info"].into_iter();
            assert!(states.iter().all(|state| order.any(|next| *state == next)), "{id}: {states:?}");
        }
        for message in self.inbox("hook") {
            let is_known = self.seen.borrow().iter().any(|id| message["incident"]["id"] == **id);
            assert!(is_known || message["status"] == "test", "{message}");
            assert_says(&message.to_string(), &[]);
        }
    }

    /// The short names of the DC and of another node.
    pub fn dc_and_other(&self) -> (String, &'static str) {
        let dc =
            self.json("nodo1", "relevo status --json")["dc"].as_str().unwrap().replace(".example.com", "");
        let other = if dc == "nodo1" { "nodo2" } else { "nodo1" };
        (dc, other)
    }
}
