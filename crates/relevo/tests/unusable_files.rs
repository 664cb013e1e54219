//! A file that is not UTF-8, is damaged or cannot be read is never taken for an absent one.

use crate::common::{Cluster, cluster, machines};

const CONF: &str = "/etc/corosync/corosync.conf";
const LATIN1_COMMENT: &str = r"printf '# Configuraci\363n\n'";

fn ask(c: &Cluster, path: &str) -> String {
    c.ok(
        "nodo1",
        &format!("curl -s -w ' %{{http_code}}' --unix-socket /run/pcsd.socket http://localhost/{path}"),
    )
}

#[track_caller]
fn assert_says(c: &Cluster, line: &str, words: &str) {
    let text = c.run("nodo1", line).1;
    assert!(text.contains(words), "{line} does not say '{words}'\n{text}");
}

#[test]
fn only_an_absent_corosync_conf_means_no_cluster() {
    let Some(c) = cluster("unusable-conf", 2) else { return };
    let assert_is_cluster = || {
        assert_says(&c, "relevo status --json", "\"cluster_name\": \"cluster1\"");
        assert_says(&c, "crm cluster status", "Name: cluster1");
        assert_says(&c, "relevo doctor", "nodo2.example.com");
        assert!(ask(&c, "remote/status?version=2").contains("\"cluster_name\":\"cluster1\""));
    };

    c.ok("nodo1", &format!("{LATIN1_COMMENT} >> {CONF}"));
    assert_is_cluster();
    assert_eq!(ask(&c, "healthz"), "ok\n 200");
    c.ok("nodo1", "pcs cluster config && pcs cluster sync");

    c.ok("nodo1", &format!("cp {CONF} /run/valid.conf; echo oops >> {CONF}"));
    assert_is_cluster();
    assert_says(&c, "relevo status --json", "Line is not opening or closing section");

    c.ok("nodo1", &format!(": > {CONF}"));
    assert_says(&c, "relevo status --json", "does not name the cluster's nodes");
    let change = "curl -s --unix-socket /run/pcsd.socket --data-urlencode 'json_data={\"permissions\": {}}' \
                  http://localhost/remote/set_permissions";
    assert_says(&c, change, "does not name the cluster's nodes");
    assert_says(&c, "pcs host deauth nodo2.example.com", "The other nodes may not get this change");

    // Root can read any file, but not the target of a dangling link.
    c.ok("nodo1", &format!("ln -sf /run/unmounted/corosync.conf {CONF}"));
    for line in ["relevo status --json", "relevo doctor", "crm cluster status", "pcs cluster start --all"] {
        assert_says(&c, line, "No such file or directory");
    }
    assert!(ask(&c, "remote/get_configs?cluster_name=cluster1").ends_with(" 400"));
    // The answer is cached for a second.
    std::thread::sleep(std::time::Duration::from_millis(1_100));
    assert_eq!(ask(&c, "healthz"), "ok\n 200");
}

#[test]
fn the_settings_of_pcsd_and_sbd_are_not_taken_for_absent() {
    let Some(c) = machines("unusable-rest", 1) else { return };
    c.ok("nodo1", &format!("{{ {LATIN1_COMMENT}; echo SBD_DEVICE=/dev/shared; }} > /etc/default/sbd"));
    c.until("pcsd answers", |c| c.run("nodo1", "test -S /run/pcsd.socket").0 == 0);
    assert!(ask(&c, "remote/get_sbd_config").contains("SBD_DEVICE=/dev/shared"));

    c.ok("nodo1", "rm /etc/default/sbd && mkdir /etc/default/sbd /var/lib/pcsd/pcs_settings.conf");
    assert!(ask(&c, "remote/get_sbd_config").ends_with(" 500"));
    assert!(ask(&c, "remote/get_permissions").ends_with(" 400"));
    assert_says(&c, "relevo doctor --local", "✗ cannot read /var/lib/pcsd/pcs_settings.conf");

    c.ok("nodo1", &format!("{{ {LATIN1_COMMENT}; echo PCSD_PORT=none; }} > /etc/default/pcsd"));
    assert_says(&c, "timeout 10 relevo pcsd", "Invalid port number 'none'");
}
