//! The expected values follow from keepalived.conf(5).

use super::{Host, Translation, weights};

fn translate(text: &str, included: &str) -> Result<Translation, String> {
    let host = Host { name: "a".into(), config_id: "a".into(), script_user: None };
    let files = |pattern: &str| {
        Ok(Vec::from_iter(
            ["/k/*.inc", "/k/check"].contains(&pattern).then(|| ("/k/1.inc".into(), included.into())),
        ))
    };
    Translation::of("/k/main".as_ref(), text, &host, &files).map_err(|error| error.to_string())
}

fn commands(text: &str, included: &str) -> Vec<String> {
    let translation = translate(text, included).unwrap();
    assert_eq!(translation.refusals().next(), None);
    translation.services.iter().map(|service| service.request.command()).collect()
}

fn instance(body: &str) -> String {
    format!("vrrp_instance v {{\n interface eth0\n virtual_ipaddress {{ 192.0.2.10 }}\n{body}\n}}\n")
}

#[test]
fn comments_conditions_definitions_and_includes_are_resolved() {
    let main =
        "\u{feff}! one\r\n$NET=192.0.2\r\n@a $IF=eth1\r\n@^a $IF=eth2\r\ninclude {none,*.inc} # two\r\n";
    let included =
        "vrrp_instance v\n{\n\tinterface $IF#three\n@b state MASTER\nvirtual_ipaddress{\n${NET}.7/24 ! }\n}}";
    assert_eq!(commands(main, included), ["relevo vip add 192.0.2.7/24@eth1 --id v"]);
}

#[test]
fn only_a_script_without_a_weight_is_required() {
    let script = "vrrp_script s {\n script \"/bin/sh -c '! a # b'\"\n interval 5\n weight 2\n user u g\n}\n";
    for (entry, option) in [("s", "check"), ("s weight 0", "require")] {
        let text = instance(&format!("track_script {{ {entry} }}")) + script;
        let expected = format!(
            "relevo vip add 192.0.2.10/32@eth0 --id v --{option} '/bin/sh -c '\\''! a # b'\\''' --interval 5s --timeout 5s --fall 1 --rise 1 --user u:g"
        );
        assert_eq!(commands(&text, ""), [expected]);
    }
}

#[test]
fn settings_for_keepalived_itself_are_not_refused() {
    let globals = "global_defs {\n state_dump_file /run/state\n iproute_usr_dir /usr/share/iproute2\n}\n";
    assert_eq!(
        commands(&(instance("auth_hmac {\n active_key 1\n}") + globals), ""),
        commands(&instance(""), "")
    );
}

#[test]
fn keywords_of_recent_versions_are_known() {
    let globals =
        "global_defs {\n set_supplementary_groups\n use_symlink_paths\n vrrp_owner_ignore_adverts\n}\n";
    let text = instance("timer_expired_backup 200\n owner_ignore_adverts\n no_virtual_ipaddress") + globals;
    assert_eq!(commands(&text, ""), commands(&instance(""), ""));
}

#[test]
fn a_sync_group_is_one_virtual_ip() {
    let rest = "vrrp_instance w {\n interface eth1\n virtual_ipaddress { 2001:db8::1 dev eth2 }\n}\nvrrp_sync_group g {\n group { v w }\n notify /n\n}";
    assert_eq!(
        commands(&(instance("state MASTER") + rest), ""),
        [
            "relevo vip add 192.0.2.10/32@eth0 2001:db8::1/128@eth2 --id g --track-interface eth1 --notify-master '/n GROUP g MASTER 0' \
             --notify-backup '/n GROUP g BACKUP 0' \
             --notify-fault '/n GROUP g FAULT 0' \
             --notify-stop '/n GROUP g STOP 0' --prefer a"
        ]
    );
}

#[test]
fn what_cannot_be_kept_is_refused_with_its_line() {
    for body in [
        "use_vmac",
        "nopremept",
        "priority high",
        "priority 1 nopreempt",
        "track_script { missing }",
        "track_interface { eth1 weight 5 reverse }",
        "notify_master \"/a && /b\"",
        "virtual_routes { blackhole 198.51.100.0/24 }",
        "virtual_ipaddress { 192.0.2.11 peer 192.0.2.12 }",
    ] {
        let translation = translate(&instance(body), "").unwrap();
        assert_eq!(translation.refusals().map(|finding| finding.at.line).collect::<Vec<_>>(), [4], "{body}");
    }
}

#[test]
fn a_broken_structure_is_an_error() {
    for (text, expected) in [
        ("a {\nb {\n}", "/k/main:1: this block has no closing '}'"),
        ("\n}", "/k/main:2: '}' closes no block"),
        ("$A=${A}\n$A", "/k/main:2: a definition refers to itself"),
        ("include *.inc", "/k/1.inc:1: the files include each other"),
    ] {
        assert_eq!(translate(text, "include *.inc").unwrap_err(), expected);
    }
}

#[test]
fn a_script_is_refused_only_if_it_controls_keepalived() {
    let text = instance("track_script { s }") + "vrrp_script s {\n script /k/check\n}\n";
    let is_refused = |script: &str| {
        let translation = translate(&text, &format!("#!/bin/sh\n{script}")).unwrap();
        translation.refusals().any(|finding| finding.to_string().contains("line 2 of /k/check"))
    };

    for script in [
        "pidof nginx || systemctl stop keepalived.service",
        "if ! pidof nginx; then echo dead; /etc/init.d/keepalived stop; fi",
        "/usr/bin/killall -9 keepalived",
        "pid=$(cat /run/keepalived.pid); kill $pid",
        "UNIT=keepalived; service ${UNIT} restart",
        "ps ax | grep keepalived | cut -c1-6 | xargs kill",
        "ps -ef | grep [k]eepalived | awk '{print $2;}' | xargs kill",
        "echo `systemctl stop keepalived`",
        "logger \"result: $(service keepalived stop)\"",
        "pgrep keepalived | while read -r p; do kill $p; done",
        "subprocess.run(['systemctl', 'stop', 'keepalived'])",
    ] {
        assert!(is_refused(script), "{script}");
    }
    for script in [
        "# systemctl stop keepalived",
        "echo \"$(date) `hostname`: please restart keepalived\"",
        "logger -t keepalived 'cannot start nginx'",
        "systemctl start nginx >>/var/log/keepalived.log",
        "systemctl start nginx 2>&1 | logger -t keepalived",
        "/etc/keepalived/nginx.sh restart",
    ] {
        assert!(!is_refused(script), "{script}");
    }
}

#[test]
fn a_script_beside_the_check_is_examined() {
    let host = Host { name: "a".into(), config_id: "a".into(), script_user: None };
    let text = instance("track_script { s }") + "vrrp_script s {\n script /k/check\n}\n";

    for check in [". $(dirname $0)/end.sh", "cd /k; ./end.sh"] {
        let files = |path: &str| match path {
            "/k/check" => Ok(vec![(path.into(), check.into())]),
            "/k/end.sh" => Ok(vec![(path.into(), "pidof keepalived |\n xargs kill".into())]),
            _ => Ok(Vec::new()),
        };
        let translation = Translation::of("/k/main".as_ref(), &text, &host, &files).unwrap();
        assert!(translation.refusals().any(|one| one.to_string().contains("line 2 of /k/end.sh")), "{check}");
    }
}

#[test]
fn weights_must_be_equal_and_decide_the_election() {
    let with =
        |entries: &str| translate(&instance(&format!("track_interface {{\n{entries}\n}}")), "").unwrap();
    assert_eq!(with("eth1 weight 5\neth2 weight -5").refusals().count(), 0);
    assert_eq!(with("eth1 weight 5\neth2 weight 15").refusals().count(), 1);

    let master = &with("eth1 weight -5").services[0];
    for (backup, takes_over) in
        [("priority 96", true), ("priority 95", false), ("priority 96\nnopreempt", false)]
    {
        let other = &translate(&instance(backup), "").unwrap().services[0];
        assert_eq!(weights::why_ineffective(master, other).is_none(), takes_over, "{backup}");
    }
}

#[test]
fn what_does_not_affect_the_addresses_is_accepted() {
    let text = "global_defs {\n default_interface eth0\n smtp_server 192.0.2.25 587\n notification_email { a@example.com }\n}\n"
        .to_string()
        + &instance("smtp_alert false\nsmtp_alert\nlvs_sync_daemon_interface eth0\nvirtual_ipaddress { 192.0.2.11 scope link }");
    assert_eq!(commands(&text, ""), ["relevo vip add 192.0.2.10/32@eth0 192.0.2.11/32@eth0 --id v"]);

    let advice = "relevo notify add mail a@example.com --server smtp://192.0.2.25:587";
    let findings = translate(&text, "").unwrap().findings;
    assert_eq!(findings.iter().filter(|finding| finding.to_string().ends_with(advice)).count(), 1);
}
