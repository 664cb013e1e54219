//! Actions in the web UI, in a real browser, on live clusters.

use crate::browser::scripts;
use crate::common::{Cluster, PASSWORD, cluster, machines};

/// The timeout of a script on a busy machine.
const LONG: std::time::Duration = std::time::Duration::from_secs(300);

pub const BOTH: &str = "nodo1.example.com nodo2.example.com";

/// Hosts without a cluster.
pub fn new_hosts(name: &str, count: u8) -> Option<Cluster> {
    let c = machines(name, count)?;
    for n in 1..=count {
        let node = format!("nodo{n}");
        c.ok(&node, &format!("echo hacluster:{PASSWORD} | chpasswd"));
        c.until("pcsd answers", |c| c.run(&node, "curl -sk https://127.0.0.1:2224/login").0 == 0);
    }
    Some(c)
}

/// Two new hosts on which nginx is configured but stopped.
fn web_hosts(name: &str) -> Option<Cluster> {
    const CONFIGURATION: &str = "master_process off; pid /run/nginx.pid; error_log stderr; events {} \
        http { access_log off; server { listen 80; return 200; } }";
    let c = crate::common::has_nginx().then(|| new_hosts(name, 2))??;
    for node in ["nodo1", "nodo2"] {
        c.ok(
            node,
            &format!("mount -t tmpfs conf /etc/nginx && echo '{CONFIGURATION}' > /etc/nginx/nginx.conf"),
        );
    }
    Some(c)
}

pub fn authenticate(c: &Cluster, nodes: &str) {
    c.ok("nodo1", &format!("pcs host auth {nodes} -u hacluster -p {PASSWORD}"));
}

/// Types the displayed commands into a new cluster, which must end up with the same configuration.
pub fn assert_commands_are_equivalent(clicked: Cluster, output: &str, prepare: fn(&Cluster)) {
    let configuration = |c: &Cluster| {
        let text = c.ok("nodo1", "cibadmin -Q -o configuration");
        text.lines().filter(|line| !line.contains("last-lrm-refresh")).collect::<Vec<_>>().join("\n")
    };
    let expected = configuration(&clicked);
    drop(clicked);
    let typed = cluster("page-typed", 2).unwrap();
    prepare(&typed);
    typed.type_commands("nodo1", output);
    assert_eq!(configuration(&typed), expected, "{output}");
}

#[test]
fn common_tasks_are_completed_by_clicking() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-tasks", 2) else { return };
    let prepare = |c: &Cluster| {
        c.lab.strip("strip-a", "password=right").unwrap();
        for node in ["nodo1", "nodo2"] {
            c.ok(node, "mkdir -m 777 /run/notify && printf '#!/bin/sh\\ncat >> /run/notify/got\\n' > /run/notify/script");
            c.ok(node, "chmod 755 /run/notify/script");
        }
    };
    prepare(&c);
    let output = c.browse(&scripts, "tasks.mjs");
    assert!(c.ok("nodo1", "cat /run/notify/got").contains("test"));
    assert_eq!(c.ok("nodo1", "pcs resource group list"), "SITE: IP WEB\n");
    let config = c.ok("nodo1", "cibadmin -Q -o configuration");
    for part in [
        r#"name="ip" value="172.31.0.101""#,
        r#"interval="45s" timeout="33s""#,
        r#"name="OCF_CHECK_LEVEL" value="10""#,
        r#"score="100""#,
        "cli-prefer-SITE",
        &format!(r#"name="pcmk_host_list" value="{BOTH}""#),
    ] {
        assert!(config.contains(part), "{part} is missing\n{config}");
    }
    assert!(!config.contains("WEB-monitor-interval-10s"), "{config}");
    assert_commands_are_equivalent(c, &output, prepare);
}

#[test]
fn a_cluster_is_created_in_the_web_ui_alone() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = web_hosts("page-new") else { return };
    let told = c.browse(&scripts, "newcomer.mjs");
    assert_eq!(c.holders().len(), 1, "{}", c.state());
    let is_served = |c: &Cluster| c.run("host", "curl -sf --max-time 5 http://172.31.0.100/").0 == 0;
    c.until("the service answers at the address", is_served);
    drop(c);
    let c = web_hosts("page-new-typed").unwrap();
    authenticate(&c, BOTH);
    c.type_commands("nodo1", &told);
    c.until("the service answers at the address", is_served);
}

#[test]
fn the_first_page_creates_the_same_pair_as_the_command() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = new_hosts("page-first", 2) else { return };
    c.browse(&scripts, "first-page.mjs");
    assert_eq!(c.holders().len(), 1, "{}", c.state());
    c.ok("nodo2", "pcs resource config vip | grep requires=nothing");
    assert!(c.ok("nodo2", "relevo vip add 172.31.0.100 --nodes nodo1,nodo2").contains("nothing to change"));
}

/// Closing the page does not cancel an action, and a page opened later shows its progress.
#[test]
fn a_job_continues_after_its_page_is_closed() {
    let Some(c) = cluster("page-works", 2) else { return };
    const LOOK: &str = "curl -skL -c /run/jar -b /run/jar";
    let root = "https://nodo1.example.com:2224";
    c.ok("host", &format!("{LOOK} -d username=hacluster -d password={PASSWORD} {root}/login -o /dev/null"));
    c.ok("nodo1", "pcs cluster stop --all");
    c.lab.freeze("nodo2").unwrap();
    // A silent node is queried after at most twenty heartbeats, and has 15 s to answer.
    let beats = format!(
        "{LOOK} -N --max-time 19 {root}/manage/live?at=/manage/watchdogs | grep -c -m 25 'event: beat'"
    );
    assert_eq!(c.ok("host", &beats), "25\n", "the page would say that its own node does not answer");
    let order = "-d do=start-all -d back=/manage -d step=go --data-urlencode 'looked=pcs cluster start --all --wait=60'";
    // The browser disconnects before the response.
    c.run("host", &format!("{LOOK} --max-time 0.5 {order} {root}/manage/do"));
    let seen = std::cell::RefCell::new(String::new());
    c.until("the page says how far it is", |c| {
        let page = c.ok("host", &format!("{LOOK} {root}/manage"));
        let Some(at) = page.split("/manage/work?id=").nth(1).and_then(|rest| rest.split('"').next()) else {
            return false;
        };
        *seen.borrow_mut() =
            c.ok("host", &format!("{LOOK} -H 'Accept-Language: es' '{root}/manage/work?id={at}'"));
        seen.borrow().contains(">Iniciando<")
    });
    let page = seen.into_inner();
    for part in [">En espera<", "http-equiv=\"refresh\"", "pcs cluster start --all --wait=60"] {
        assert!(page.contains(part), "{part}: {page}");
    }
    c.lab.thaw("nodo2").unwrap();
    c.all_online();
    c.until("the result waits for who comes back", |c| {
        c.ok("host", &format!("{LOOK} {root}/manage")).contains("View result")
    });
}

/// One node is slow to start with the cluster; every viewer sees the progress of each node.
#[test]
fn a_long_job_shows_its_progress() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-progress", 2) else { return };
    c.ok("nodo1", "pcs cluster stop --all");
    c.lab.freeze("nodo2").unwrap();
    let log = crate::common::directory("page-progress-log");
    let read = || std::fs::read_to_string(&log).unwrap_or_default();
    std::thread::scope(|scope| {
        scope.spawn(|| c.browse(&scripts, &format!("progress.mjs > {} 2>&1", log.display())));
        let begun = std::time::Instant::now();
        while !read().contains("waiting") && !read().contains("rror") {
            assert!(begun.elapsed() < LONG, "{}", read());
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
        c.lab.thaw("nodo2").unwrap();
    });
    let _ = std::fs::remove_file(&log);
    c.all_online();
}

/// A mock of `sbd`, since the real one would reset the whole machine.
const SBD: &str = r#"printf '#!/bin/sh\nprintf "\\n[1] /dev/mock\\nIdentity: Mock\\nDriver: mock\\n"\n' > /run/relevo/bin/sbd; \
    chmod +x /run/relevo/bin/sbd; printf '[Service]\nExecStart=/bin/sleep 1000\n' > /run/systemd/system/sbd.service"#;

#[test]
fn sbd_is_set_up_and_switched_off() {
    let Some(scripts) = scripts() else { return };
    let Some(c) = cluster("page-sbd", 2) else { return };
    for node in ["nodo1", "nodo2"] {
        c.ok(node, SBD);
    }
    let output = c.browse(&scripts, "sbd.mjs");
    for node in ["nodo1", "nodo2"] {
        assert!(c.ok(node, "cat /etc/default/sbd").contains("SBD_WATCHDOG_TIMEOUT=7"));
        assert_eq!(c.run(node, "systemctl is-enabled sbd").1, "disabled\n");
    }
    c.type_commands("nodo1", &output);
}

#[test]
fn an_invalid_form_is_logged() {
    let Some(c) = machines("page-refused", 1) else { return };
    const LOOK: &str = "curl -sk https://nodo1.example.com:2224";
    c.until("pcsd answers", |c| c.run("host", &format!("{LOOK}/login")).0 == 0);
    c.run("host", &format!("seq 100000 | {LOOK}/login --data-binary @-"));
    c.ok("host", &format!("{LOOK}/manage/do -H 'Sec-Fetch-Site: cross-site' -d do=setup"));
    for code in ["413", "403"] {
        c.until(code, |c| {
            c.ok("nodo1", "cat /var/log/pcsd/pcsd.log").contains(&format!("form from 172.31.0.1: {code}"))
        });
    }
}
