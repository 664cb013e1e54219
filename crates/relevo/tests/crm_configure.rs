//! The `configure` level of the crm shell on a running cluster.

use crate::common::Cluster;
use crate::common::ssh::{WITH_PASSWORD, machines_with_ssh};
use crate::common::terminal::{IN_SESSION, Session};

/// A promotable resource with an address, written as in PAF's guide for crmsh.
const GUIDE: &str = r#"crm conf <<EOC

# 1. the database
primitive db ocf:pacemaker:Stateful                \
  op monitor interval=15s timeout=20s role="Master" \
  op monitor interval=16s timeout=20s role="Slave"
ms db-ha db meta notify=true
primitive ip IPaddr2 params ip=172.31.0.100 cidr_netmask=16
colocation ip-with-pri inf: ip db-ha:Master
order promote-then-ip Mandatory: \
  db-ha:promote ip:start \
  sequential=true symmetrical=false

EOC"#;

fn refuses(c: &Cluster, line: &str, part: &str) {
    let (status, text) = c.run("nodo1", line);
    assert!(status == 1 && text.contains(part), "{line}\n{text}");
}

fn shows(c: &Cluster, line: &str, part: &str) {
    let text = c.ok("nodo1", line);
    assert!(text.contains(part), "{line}\n{text}");
}

/// Writes an executable shell script on both nodes.
fn install(c: &Cluster, path: &str, script: &str) {
    for node in ["nodo1", "nodo2"] {
        c.ok(node, &format!("{{ cat >{path} <<'END'\n#!/bin/sh\n{script}\nEND\nchmod +x {path}; }}"));
    }
}

fn in_terminal(c: &Cluster, line: &str) -> Session {
    Session::start(c.lab.command("nodo1", &[&IN_SESSION[..], &["sh", "-c", line]].concat()))
}

#[test]
fn a_running_cluster_is_configured() {
    let Some(c) = machines_with_ssh("crm-configure", 2) else { return };
    c.ok("nodo1", "crm cluster init -y");
    c.ok("nodo2", &format!("{WITH_PASSWORD} crm cluster join -y -c nodo1"));
    c.ok("nodo1", &format!("{{ {GUIDE}\n}}"));
    c.until("the address follows the promoted instance", |c| c.holders().len() == 1);
    c.ok("nodo1", "crm --wait configure primitive web ocf:pacemaker:Dummy params fake=one");
    running_objects_are_protected(&c);
    an_edit_is_reopened_and_merged(&c);
    resources_are_tested_outside_the_cluster(&c);

    shows(
        &c,
        "printf 'location off web -inf: nodo1.example.com\\nset web.fake new\\nptest\\nrefresh\\n' | crm configure",
        "web",
    );
    shows(&c, "crm configure graph", "\"db\" -> \"ip\"");
    c.ok("nodo1", "crm configure validate-all ip");
    refuses(&c, "printf 'set ip.ip nonsense\\nvalidate-all ip\\n' | crm configure", "crm_resource");
    c.ok("nodo1", "crm configure schema pacemaker-3.7");
    shows(&c, "crm configure schema", "pacemaker-3.7");
    shows(&c, "{ crm configure upgrade force && crm configure schema; }", "pacemaker-3.9");
    in_terminal(&c, "TERM=xterm crm configure show web").expect("\u{1b}[33mprimitive\u{1b}[0m web");
}

fn running_objects_are_protected(c: &Cluster) {
    let version = || c.ok("nodo1", "cibadmin -Q | grep -o ' epoch=\"[0-9]*\"'");
    let before = version();
    c.ok("nodo1", "crm configure save /root/all.crm && crm configure load replace /root/all.crm");
    refuses(c, "crm configure filter 'sed s/web/site/'", "resource web is running");
    refuses(c, "crm configure erase", "is running");
    refuses(c, "crm configure delete nodo2.example.com", "is online");
    shows(c, "grep -v '^node 2' /root/all.crm | crm configure load push -", "stays in the configuration");
    assert_eq!(version(), before);

    // The stop is committed at once, and the other changes stay pending until the end.
    c.ok("nodo1", "crm --wait configure primitive old ocf:pacemaker:Dummy");
    c.ok("nodo1", "printf 'tag t web\\ndelete --force old\\n' | crm configure");
    shows(c, "crm configure show t", "tag t web");
    refuses(c, "crm configure show old", "does not exist");
}

fn an_edit_is_reopened_and_merged(c: &Cluster) {
    // The editor makes a syntax error, then a wrong parameter, and then gets it right while someone else changes web.
    let editor = "grep -q 'fake=one' $1 && exec sed -i 's/fake=one/=two/' $1\n\
                  grep -q ' =two' $1 && exec sed -i 's/=two/fak=two/' $1\n\
                  sed -i 's/fak=/fake=/' $1; crm_resource -r web --meta -p priority -v 3";
    install(c, "/root/editor", editor);
    let mut session = in_terminal(c, "EDITOR=/root/editor crm configure edit web");
    session.expect("line 2: syntax in primitive at '=two'").expect("(y/n)? ").send("y\r");
    session.expect("did you mean 'fake'").expect("edit again (y/n)? ").send("y\r");
    assert_eq!(session.finish(), Some(0));
    shows(c, "crm configure show web", "params fake=two \\\n\tmeta priority=3");

    install(c, "/root/editor", "sed -i s/two/mine/ $1; crm_resource -r web -p fake -v theirs");
    let mut session = in_terminal(c, "TMPDIR=/root EDITOR=/root/editor crm configure edit web");
    assert_eq!(session.expect("someone else has changed web").finish(), Some(1));
    shows(c, "crm configure show web", "fake=theirs");
    shows(c, "cat /root/crm-changes-*", "fake=mine");
}

fn resources_are_tested_outside_the_cluster(c: &Cluster) {
    let agent = "echo $1 \"$OCF_RESKEY_word\" >>/root/calls\ntest -e /root/fail-$1 && echo broken && exit 1\n\
                 test $1 = monitor && exit 7\nexit 0";
    for node in ["nodo1", "nodo2"] {
        c.ok(node, "mkdir /run/ocf && mount --bind /run/ocf /usr/lib/ocf/resource.d/heartbeat");
        // Debian's ocf:pacemaker:Dummy reads this file.
        c.ok(node, "ln -s /usr/lib/ocf/lib/heartbeat/ocf-shellfuncs /run/ocf/.ocf-shellfuncs");
    }
    install(c, "/run/ocf/Logger", agent);
    let test = "printf 'primitive p ocf:heartbeat:Logger word=\"a ;b\"\\nprimitive q ocf:pacemaker:Dummy\\nrsctest p q\\nrefresh\\n' | crm configure";
    let calls = |node| c.ok(node, "{ cat /root/calls; rm /root/calls; }");
    c.ok("nodo1", test);
    for node in ["nodo1", "nodo2"] {
        assert_eq!(calls(node), "monitor a ;b\nstart a ;b\nstop a ;b\n");
    }
    refuses(c, "crm configure rsctest web", "stop it before testing it");

    c.ok("nodo1", "touch /root/fail-stop");
    refuses(c, test, "no further node was tested");
    assert_eq!(calls("nodo2"), "monitor a ;b\n");
}
