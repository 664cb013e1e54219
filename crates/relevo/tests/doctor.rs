//! `relevo doctor`, run on one node, reports the problems of all nodes.

use crate::common::cluster;

#[test]
fn one_node_reports_the_problems_of_the_others() {
    if !test_support::has_upstream(&["/usr/lib/ocf/resource.d/heartbeat", "/etc/pam.d/pcsd"]) {
        return;
    }
    let Some(c) = cluster("doctor", 2) else { return };
    let other = |words: &str| {
        let (status, text) = c.run("nodo1", "relevo doctor");
        let lines: Vec<&str> = text.lines().filter(|line| line.contains(" nodo2.example.com")).collect();
        assert!(lines.iter().any(|line| line.contains(words)), "{words}: {status}\n{text}");
        lines.iter().any(|line| line.starts_with('✗')).then_some(status)
    };
    c.ok("nodo1", "pcs cluster enable --all");
    assert_eq!(other("nodo2.example.com passed all checks"), None);

    c.ok(
        "nodo2",
        "pcs cluster disable; echo >> /etc/corosync/corosync.conf; echo '# x' >> /etc/corosync/corosync.conf",
    );
    assert_eq!(other("cluster services are not enabled at boot"), Some(1));
    assert_eq!(other("its /etc/corosync/corosync.conf differs from the local one"), Some(1));
    assert!(!c.diagnosis("--local").contains("✗ nodo2"));

    c.lab.cut("nodo2").unwrap();
    assert_eq!(other("pcsd is not responding"), Some(1));
    assert_eq!(other("link 0"), Some(1));
    c.lab.heal("nodo2").unwrap();
}

#[test]
fn unprotected_traffic_is_reported_once_until_it_is_silenced_or_encrypted() {
    let Some(c) =
        crate::common::cluster_over("unprotected", 2, "transport knet crypto cipher=none hash=none")
    else {
        return;
    };
    let count = |line: &str| c.run("nodo1", line).1.matches("Cluster traffic is not encrypted").count();
    let counts = || ["relevo status", "relevo doctor", "relevo doctor --local"].map(count);
    assert_eq!(counts(), [1; 3]);
    assert_eq!(count("pcs status"), 0, "scripts parse this output");
    c.until("the health is ok", |c| c.run("nodo1", "relevo status --check").0 == 0);

    c.ok("nodo1", "relevo warnings silence unprotected-traffic");
    assert_eq!(counts(), [0; 3]);
    c.ok("nodo1", "relevo warnings unsilence --all");

    let depends_on_default = || c.run("nodo1", "relevo doctor --resources").1.contains("encrypts by default");
    assert!(!depends_on_default());
    c.ok("nodo1", "sed -i /crypto_/d /etc/corosync/corosync.conf");
    assert!(depends_on_default());

    c.ok("nodo1", "pcs cluster config update crypto cipher=aes256 hash=sha256");
    assert_eq!(counts(), [0; 3]);
}

#[test]
fn a_silenced_warning_is_hidden_on_all_nodes_until_it_is_unsilenced() {
    let Some(c) = cluster("silence", 2) else { return };
    const BOOT: &str = "not enabled at boot";
    let doctor = || {
        c.run("nodo1", "relevo doctor")
            .1
            .lines()
            .filter(|line| line.starts_with('✗') && line.contains(BOOT))
            .count()
    };
    let warns = |node: &str| c.ok(node, "pcs status").contains(BOOT);
    c.ok("nodo1", "pcs cluster disable --all");
    assert!(c.ok("nodo1", "relevo warnings").contains("boot:nodo1.example.com"));
    assert_eq!((warns("nodo1"), warns("nodo2"), doctor()), (true, true, 2));

    c.ok("nodo1", "relevo warnings silence boot:nodo2.example.com");
    assert_eq!((warns("nodo1"), warns("nodo2"), doctor()), (true, false, 1));
    c.ok("nodo2", "relevo warnings silence boot protection");
    assert_eq!((warns("nodo1"), doctor()), (false, 0));
    assert!(!c.ok("nodo1", "pcs status").contains("Fencing is disabled"));
    assert!(c.ok("nodo1", "pcs status --full").contains("Silenced warnings: boot, "));
    c.ok("nodo1", "crm_verify -L");
    c.refused("relevo warnings silence no-quorum", "not a warning that can be silenced");

    c.ok("nodo1", "relevo warnings unsilence --all");
    assert_eq!((warns("nodo1"), warns("nodo2"), doctor()), (true, true, 2));
}

#[test]
fn a_resource_that_cannot_run_fails_the_check_and_is_explained_in_the_log() {
    let Some(c) = cluster("stuck", 2) else { return };
    c.ok("nodo1", "pcs resource create bad ocf:heartbeat:IPaddr2 ip=203.0.113.7 nic=absent0 --force");
    c.until("doctor reports it", |c| c.run("nodo1", "relevo doctor").1.contains("✗ bad cannot run: "));
    let (active, other) = c.active_and_other();
    c.ok("nodo1", &format!("pcs node standby {active}.example.com"));
    c.until("the address moves", |c| c.has_address(&other));
    let logs = || ["nodo1", "nodo2"].map(|node| c.ok(node, "cat /var/log/pacemaker/pacemaker.log")).concat();
    // As Pacemaker 2.1.5 logs them.
    for line in [
        "notice: Actions: Move       CLUSTER_IP",
        "notice: Initiating stop operation CLUSTER_IP_stop_0",
        "notice: State transition S_TRANSITION_ENGINE -> S_IDLE",
        "notice: Node nodo2.example.com state is now member",
        "notice: Quorum acquired",
        "warning: Unexpected result (",
    ] {
        c.until(line, |_| logs().contains(line));
    }
    assert!(c.ok("nodo1", "relevo events standby").contains("(pcs) changed"));
}

/// Makes the interface look managed by systemd-networkd, on the host that has the virtual IP.
const NETWORKD: &str = "index=$(ip -o -4 addr show to 172.31.0.100 | cut -d: -f1); \
    mkdir -p /run/systemd/units /run/systemd/netif/links /run/systemd/network; \
    ln -s x /run/systemd/units/invocation:systemd-networkd.service; \
    printf '[Match]\\nName=eth0\\n' > /run/systemd/network/10-eth0.network; \
    printf 'ADMIN_STATE=configured\\nNETWORK_FILE=/run/systemd/network/10-eth0.network\\n' > /run/systemd/netif/links/$index";

#[test]
fn an_address_that_the_network_manager_will_take_is_named_on_every_node() {
    let Some(c) = cluster("network", 2) else { return };
    let (active, other) = c.active_and_other();
    let words = format!("systemd-networkd on {active}.example.com removes virtual IPs");
    let said = |c: &crate::common::Cluster| -> Option<String> {
        c.run(&other, "pcs status").1.lines().find(|line| line.contains(&words)).map(str::to_string)
    };
    assert_eq!(said(&c), None);
    c.ok(&active, NETWORKD);
    // The check runs when an address is added, and periodically.
    c.ok("nodo1", "pcs resource restart CLUSTER_IP");
    c.until("the other node says so", |c| said(c).is_some());
    let line = said(&c).unwrap_or_default();
    let remedy = line.split_once("Next: ").map(|(_, remedy)| remedy.to_string()).unwrap_or_default();
    assert!(c.run(&active, "relevo doctor --local").1.contains(&remedy), "{remedy}");
    assert_eq!(c.run(&active, "relevo doctor").1.matches(&remedy).count(), 1);

    // Run the suggested command unchanged except for the directory, because a lab shares /etc/systemd with the machine.
    let setting = remedy.strip_suffix(" && networkctl reload").expect("a running networkd has to be told");
    c.ok(&active, &setting.replace("/etc/systemd", "/run/systemd"));
    c.ok("nodo1", "pcs resource restart CLUSTER_IP");
    c.until("nobody says so any more", |c| said(c).is_none());
}

/// The exit status and output of `relevo doctor --resources` for a configuration.
fn of_configuration(cib: &str) -> (Option<i32>, String) {
    let line = r#"printf %s "$1" | CIB_file=/dev/stdin "$0" doctor --resources"#;
    let output =
        std::process::Command::new("sh").args(["-c", line, env!("CARGO_BIN_EXE_relevo"), cib]).output();
    output.map(|it| (it.status.code(), String::from_utf8_lossy(&it.stdout).into_owned())).unwrap_or_default()
}

#[test]
fn a_wrong_option_is_named_in_one_line() {
    let ended = std::process::Command::new(crate::common::PROGRAM).args(["doctor", "--jsn"]).output();
    let told = ended.map(|it| (it.status.code(), String::from_utf8_lossy(&it.stderr).into_owned())).ok();
    assert_eq!(
        told,
        Some((
            Some(64),
            "relevo doctor: unknown option '--jsn'; did you mean '--json'? (relevo doctor --help)\n".into()
        ))
    );
}

#[test]
fn missing_agents_and_features_are_reported() {
    let with = |section: &str, text: &str| {
        format!("<cib><configuration><{section}>{text}</{section}></configuration></cib>")
    };
    let one = |agent: &str| with("resources", &format!("<clone id='c'><primitive id='it' {agent}/></clone>"));
    let ocf = |kind: &str| one(&format!("class='ocf' provider='pacemaker' type='{kind}'"));
    let sbd = |value: &str| with("crm_config", &format!("<nvpair name='have-watchdog' value='{value}'/>"));
    for (cib, words) in [
        (ocf("o2cb"), "it needs ocf:pacemaker:o2cb"),
        (ocf("absent"), "it needs ocf:pacemaker:absent"),
        (with("resources", "<template id='it' class='nagios' type='check_tcp'/>"), "it is of class nagios"),
        ("<cib".into(), "cannot be read"),
    ] {
        let (status, text) = of_configuration(&cib);
        assert!(status == Some(1) && text.contains(words) && text.matches('✗').count() == 1, "{cib}: {text}");
    }
    let device = |kind: &str| one(&format!("class='stonith' type='{kind}'"));
    for cib in [ocf("Dummy"), ocf("controld"), device("fence_watchdog"), device("external/ipmi"), sbd("true")]
    {
        assert_eq!(of_configuration(&cib).0, Some(0), "{cib}");
    }
}

#[test]
fn a_node_without_pacemaker_gets_the_checks_of_corosync() {
    let Some(c) = crate::common::cluster("doctor-corosync", 1) else { return };
    c.ok("nodo1", "systemctl stop pacemaker pcsd; rm /var/lib/pacemaker/cib/* /run/relevo/bin/pacemakerd");
    c.ok("nodo1", "! test -e /usr/sbin/pacemakerd || mount --bind /dev/null /usr/sbin/pacemakerd");
    let text = c.ok("nodo1", "relevo doctor");
    assert!(text.contains("only Corosync is checked") && text.contains("has quorum"), "{text}");
    c.ok("nodo1", "systemctl stop corosync");
    let (status, text) = c.run("nodo1", "relevo doctor");
    assert!(status == 1 && text.contains("systemctl start corosync") && !text.contains("pcs "), "{text}");
}

#[test]
fn an_address_whose_dependent_needs_quorum_is_named() {
    let output = |constraints: &str| {
        let cib = format!(
            "<cib><configuration><resources><primitive id='app' class='ocf' provider='pacemaker' type='Dummy'/>\
             <primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><meta_attributes id='m'>\
             <nvpair id='o' name='relevo-vip' value='vip'/><nvpair id='r' name='requires' value='nothing'/>\
             </meta_attributes></primitive></resources><constraints>{constraints}</constraints></configuration></cib>"
        );
        of_configuration(&cib).1
    };

    let bound = output("<rsc_colocation id='c' rsc='app' with-rsc='vip' score='INFINITY'/>");
    assert!(bound.contains("pcs resource meta vip relevo-vip-quorum=false"), "{bound}");

    let free = output("");
    assert!(free.contains("supports everything") && !free.contains("quorum"), "{free}");
}
