//! Proposals for invented surveys.

use admin::platform::Platform;
use corosync_conf::Section;
use xml::Document;

use super::survey::{Disk, DiskContent, Survey};
use super::*;

fn machine() -> Survey {
    Survey {
        watchdog: Some("/dev/watchdog".into()),
        has_sbd: true,
        has_disk_agent: true,
        has_qdevice: true,
        has_qnetd: true,
        qnetd_version: Some([3, 0, 1]),
        ..Survey::default()
    }
}

/// A running cluster of equal nodes `n1`, `n2` … with fencing disabled.
fn facts(count: usize, survey: &Survey, quorum: &str, options: &str, resources: &str) -> Facts {
    let each = |text: &str| (1..=count).map(|n| text.replace('#', &n.to_string())).collect::<String>();
    let pair = |(name, value)| format!("<nvpair id='{name}' name='{name}' value='{value}'/>");
    let options = if options.contains("-enabled") {
        options.into()
    } else {
        format!("stonith-enabled=false {options}")
    };
    let options: String = options.split(' ').filter_map(|text| text.split_once('=')).map(pair).collect();
    let cib = format!(
        "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>{options}\
         </cluster_property_set></crm_config><nodes>{}</nodes><resources>{resources}</resources><constraints/>\
         </configuration><status>{}</status></cib>",
        each("<node id='#' uname='n#'/>"),
        each("<node_state id='#' uname='n#' in_ccm='true' crmd='online' join='member' expected='member'/>"),
    );
    let conf =
        format!("nodelist {{\n{}}}\nquorum {{\n{quorum}\n}}\n", each("node {\nname: n#\nnodeid: #\n}\n"));
    Facts {
        cib: Document::parse(&cib).unwrap(),
        conf: Section::parse(&conf).unwrap(),
        nodes: (1..=count).map(|n| (format!("n{n}"), survey.clone())).collect(),
        witness: Some(machine()),
        ports: Ports::new(),
    }
}

fn pair(survey: &Survey) -> Facts {
    facts(2, survey, "two_node: 1", "", "")
}

fn commands(facts: &Facts, request: &Request) -> Vec<String> {
    Proposal::new(facts, request).plan.unwrap().steps.iter().map(Step::to_string).collect()
}

fn refusal(facts: &Facts, request: &Request) -> String {
    Proposal::new(facts, request).plan.unwrap_err().to_string()
}

fn witness(name: &str) -> Request {
    Request { witness: Some(name.into()), ..Request::default() }
}

fn disk() -> Request {
    Request { disk: Some("/dev/sdb".into()), ..Request::default() }
}

fn restart(node: &str) -> String {
    format!("pcs cluster stop {node} && pcs cluster start {node} --wait && pcs status wait")
}

#[test]
fn two_nodes_and_a_witness_get_watchdog_fencing() {
    let facts = pair(&machine());
    assert!(refusal(&facts, &Request::default()).ends_with("name any other host with --witness HOST"));
    assert_eq!(
        commands(&facts, &witness("w")),
        [
            "pcs qdevice setup model net --enable --start   # on w",
            "pcs quorum device add timeout=5500 sync_timeout=11000 model net host=w algorithm=ffsplit",
            "pcs stonith sbd enable SBD_WATCHDOG_TIMEOUT=16",
            &restart("n1"),
            &restart("n2"),
            "pcs property set stonith-watchdog-timeout=32 stonith-enabled=true",
        ]
    );
    assert!(refusal(&facts, &witness("N2")).contains("N2 is a node of this cluster"));
    let bare = Facts { witness: Some(Survey::default()), ..facts };
    assert!(refusal(&bare, &witness("w")).ends_with("corosync-qnetd is not installed on w"));
}

#[test]
fn fencing_is_not_enabled_with_the_token_timeout_of_a_fast_virtual_ip() {
    let mut fast = pair(&machine());
    fast.conf.ensure("totem").set("token", "150");
    assert!(refusal(&fast, &witness("w")).contains("token timeout of 150 ms"));
    fast.conf.ensure("totem").set("token", "500");
    assert!(!commands(&fast, &witness("w")).is_empty());
}

/// sbd(8): the watchdog must outlast the device's sync_timeout, and the cluster must wait for twice the watchdog timeout.
#[test]
fn timeouts_follow_the_token_and_an_existing_device() {
    let mut slow = facts(3, &machine(), "", "fencing-enabled=false", "");
    slow.conf.ensure("totem").set("token", "30000");
    let found = commands(&slow, &Request::default());
    assert_eq!(found[0], "pcs stonith sbd enable SBD_WATCHDOG_TIMEOUT=73");
    assert_eq!(
        found[4],
        "pcs property set stonith-timeout=243 stonith-watchdog-timeout=146 fencing-enabled=true"
    );
    let with = |options| {
        commands(&facts(2, &machine(), &format!("device {{\n{options}\n}}"), "", ""), &Request::default())
    };
    assert_eq!(with("model: net\nsync_timeout: 20000")[0], "pcs stonith sbd enable SBD_WATCHDOG_TIMEOUT=25");
    assert_eq!(with("model: net")[0], "pcs quorum device update timeout=5500 sync_timeout=11000");
}

#[test]
fn the_cost_of_a_short_device_timeout_is_explained() {
    let warns = |facts: Facts, request| {
        Proposal::new(&facts, &request).explanation().iter().any(|line| line.contains("can cost quorum"))
    };
    assert!(warns(pair(&machine()), witness("w")));
    assert!(warns(facts(2, &machine(), "device {\nmodel: net\n}", "", ""), Request::default()));
    assert!(!warns(facts(3, &machine(), "", "", ""), Request::default()));
}

#[test]
fn an_even_number_of_nodes_is_stopped_for_the_tie_breaker() {
    let found = commands(&facts(4, &machine(), "", "", ""), &Request::default());
    assert_eq!(
        (found[0].as_str(), found[2].as_str()),
        ("pcs cluster stop --all", "pcs cluster start --all --wait")
    );
}

#[test]
fn a_disk_is_formatted_only_if_it_is_named_and_blank() {
    let shared = vec![Disk { id: "naa.1".into(), path: "/dev/sdb".into(), size_mib: 8 }];
    let with = |content| Survey { named_disk: Some(content), disks: shared.clone(), ..machine() };
    let unnamed = Proposal::new(&pair(&with(DiskContent::Blank)), &Request::default());
    assert!(
        unnamed.plan.is_err()
            && unnamed.explanation().iter().any(|line| line.ends_with("found /dev/sdb (8 MiB)"))
    );
    assert_eq!(
        commands(&pair(&with(DiskContent::Blank)), &disk()),
        [
            "pcs stonith sbd device setup device=/dev/sdb watchdog-timeout=12 msgwait-timeout=24 --yes",
            "pcs stonith sbd enable device=/dev/sdb SBD_WATCHDOG_TIMEOUT=12",
            &restart("n1"),
            &restart("n2"),
            "pcs stonith create sbd fence_sbd devices=/dev/sdb power_timeout=33 op start interval=0s timeout=60s \
             op monitor interval=60s timeout=60s --wait",
            "pcs property set priority-fencing-delay=15s && pcs resource defaults update priority=1 && \
             pcs stonith update sbd pcmk_delay_base=n1:5s meta priority=0",
            "pcs property set stonith-enabled=true",
        ]
    );
    let header = DiskContent::Sbd("UUID : 1\nTimeout (watchdog) : 30\nTimeout (msgwait)  : 60\n".into());
    assert_eq!(
        commands(&pair(&with(header.clone())), &disk())[0],
        "pcs stonith sbd enable device=/dev/sdb SBD_WATCHDOG_TIMEOUT=30"
    );
    for (content, expected) in [
        (DiskContent::Data, "holds data"),
        (DiskContent::InUse, "in use on n2"),
        (DiskContent::Missing, "not a readable block device on n2"),
        (header, "not the same disk on all nodes"),
    ] {
        let mut facts = pair(&with(DiskContent::Blank));
        facts.nodes[1].1 = with(content);
        assert!(refusal(&facts, &disk()).contains(expected), "{expected}");
    }
}

#[test]
fn a_power_switch_is_preferred_and_needs_credentials() {
    let recommended = |survey: Survey, request| {
        let facts = facts(3, &survey, "", "", "");
        Proposal::new(&facts, &request)
            .explanation()
            .into_iter()
            .skip_while(|line| !line.starts_with("Recommended"))
            .nth(1)
            .unwrap()
    };
    let bmc = Survey { has_bmc: true, ..machine() };
    assert!(recommended(bmc.clone(), Request::default()).contains("fence_ipmilan"));
    assert!(recommended(bmc, Request { watchdog: true, ..Request::default() }).contains("sbd enable"));
    assert!(
        recommended(Survey { platform: Platform::Aws, ..machine() }, Request::default())
            .contains("fence_aws")
    );
    let kvm = Survey { platform: Platform::Kvm, ..machine() };
    assert!(recommended(kvm.clone(), Request::default()).contains("SBD_DELAY_START=37"));
    assert!(recommended(Survey { watchdog: None, ..kvm }, Request::default()).contains("fence_virsh"));
    let nothing = facts(3, &Survey::default(), "", "", "");
    assert_eq!(Proposal::new(&nothing, &Request::default()).plan, Err(Refusal::NothingPossible));
}

#[test]
fn existing_fencing_is_kept() {
    let device = |hosts| {
        format!(
            "<primitive id='power' class='stonith' type='fence_x'><instance_attributes id='i'>\
             <nvpair id='l' name='pcmk_host_list' value='{hosts}'/></instance_attributes></primitive>"
        )
    };
    let (none, both) = (Request::default(), device("n1 n2"));
    assert_eq!(
        commands(&facts(2, &machine(), "", "", &both), &none),
        ["pcs property set stonith-enabled=true"]
    );
    assert!(commands(&facts(2, &machine(), "", "stonith-enabled=true", &both), &none).is_empty());
    assert!(refusal(&facts(2, &machine(), "", "", &device("n1")), &none).contains("n2 cannot be fenced"));

    let sbd =
        Survey { sbd: Some("watchdog=/dev/watchdog;timeout=5".into()), is_sbd_running: true, ..machine() };
    assert_eq!(
        commands(&facts(3, &sbd, "", "", ""), &none),
        ["pcs property set stonith-watchdog-timeout=10 stonith-enabled=true"]
    );
    let enabled = "stonith-enabled=true stonith-watchdog-timeout=-1";
    assert!(commands(&facts(3, &sbd, "", &format!("{enabled} have-watchdog=true"), ""), &none).is_empty());
    assert!(refusal(&facts(3, &sbd, "", enabled, ""), &none).starts_with("Fencing is configured, but"));
    assert!(refusal(&pair(&sbd), &witness("w")).contains("SBD could reset healthy nodes"));
    let mut half = facts(3, &sbd, "", "", "");
    half.nodes[2].1 = machine();
    assert!(refusal(&half, &none).ends_with("pcs stonith sbd disable"));
}

#[test]
fn a_device_that_lacks_the_port_of_a_node_is_refused() {
    use fencer::lint::{MissingPorts, Unlisted};

    const DEVICE: &str = "<primitive id='power' class='stonith' type='fence_x'><instance_attributes id='i'>\
        <nvpair id='l' name='pcmk_host_map' value='n1:1;n2:8'/></instance_attributes></primitive>";
    for options in ["", "stonith-enabled=true"] {
        let mut facts = facts(2, &machine(), "", options, DEVICE);
        let unverified = Proposal::new(&facts, &Request::default()).plan.unwrap();
        assert!(unverified.risk().contains("Only a test of fencing shows"));

        let nodes = vec![Unlisted { node: "n2".into(), plug: Some("8".into()) }];
        facts.ports.insert("power".into(), MissingPorts { nodes, listed: Some("1, 2".into()) });
        let text = refusal(&facts, &Request::default());
        assert!(text.ends_with("n2 cannot be fenced: power has ports 1, 2, but none named 8"), "{text}");
    }
}

#[test]
fn all_nodes_must_be_online() {
    let mut facts = facts(3, &machine(), "", "", "");
    facts.cib =
        Document::parse(&facts.cib.to_text().replacen("crmd=\"online\"", "crmd=\"offline\"", 1)).unwrap();
    assert_eq!(Proposal::new(&facts, &Request::default()).plan, Err(Refusal::Offline("n1".into())));
}

fn with_sbd(state: &str) -> Survey {
    Survey { sbd: Some(format!("watchdog=/dev/watchdog;{state}")), is_sbd_running: true, ..machine() }
}

/// The rules are those of docs/how-to/sbd.md.
#[test]
fn existing_timeouts_must_be_safe() {
    let none = Request::default();
    assert_eq!(
        commands(&facts(3, &with_sbd("timeout=10"), "", "stonith-watchdog-timeout=11", ""), &none),
        ["pcs property set stonith-watchdog-timeout=20 stonith-enabled=true"]
    );
    for (state, expected) in [
        ("timeout=0", "not a time of at least a second"),
        ("timeout=3", "not longer than the token timeout"),
        ("timeout=10;disk=/dev/sdb", "cannot be read"),
    ] {
        assert!(refusal(&facts(3, &with_sbd(state), "", "", ""), &none).contains(expected), "{state}");
    }
    let header = DiskContent::Sbd("UUID : 1\nTimeout (watchdog) : 30\nTimeout (msgwait)  : 31\n".into());
    let prepared = pair(&Survey { named_disk: Some(header), ..machine() });
    assert!(refusal(&prepared, &disk()).contains("less than twice the watchdog timeout"));
}

/// corosync-qdevice(8): ffsplit is for an even number of nodes.
#[test]
fn an_odd_number_of_nodes_gets_no_witness() {
    assert!(refusal(&facts(3, &machine(), "", "", ""), &witness("w")).contains("less available"));
    assert!(commands(&facts(4, &machine(), "", "", ""), &witness("w"))[1].ends_with("algorithm=ffsplit"));
}

#[test]
fn device_timeouts_stay_unless_the_witness_is_known_to_follow_them() {
    let old = Some(Survey { qnetd_version: Some([3, 0, 0]), ..machine() });
    assert_eq!(
        commands(&Facts { witness: old.clone(), ..pair(&machine()) }, &witness("w"))[1..3],
        [
            "pcs quorum device add model net host=w algorithm=ffsplit",
            "pcs stonith sbd enable SBD_WATCHDOG_TIMEOUT=35"
        ]
    );
    for (witness, options, seconds) in [(old, "", 35), (None, "", 35), (None, "sync_timeout: 5000", 25)] {
        let existing = facts(2, &machine(), &format!("device {{\nmodel: net\n{options}\n}}"), "", "");
        assert_eq!(
            commands(&Facts { witness, ..existing }, &Request::default())[0],
            format!("pcs stonith sbd enable SBD_WATCHDOG_TIMEOUT={seconds}")
        );
    }
}

#[test]
fn prepared_settings_are_not_dropped() {
    let prepared = |state: &str| {
        let prepared_sbd = Some(format!("watchdog=/dev/watchdog;{state}"));
        facts(3, &Survey { prepared_sbd, named_disk: Some(DiskContent::Blank), ..machine() }, "", "", "")
    };
    let none = Request::default();
    assert!(commands(&prepared("timeout=60"), &none)[0].ends_with("SBD_WATCHDOG_TIMEOUT=60"));
    assert!(refusal(&prepared("timeout=5;disk=/dev/sdb"), &none).contains("use it with --disk"));
    assert!(commands(&prepared("timeout=5;disk=/dev/sdb"), &disk())[1].contains("device=/dev/sdb"));
    assert!(
        refusal(&prepared("timeout=5;disk=/dev/sdb;disk=/dev/sdc"), &disk())
            .contains("/dev/sdb and /dev/sdc")
    );
}

#[test]
fn a_virtual_ip_waits_for_fencing_before_that_is_enabled() {
    let part = |id: &str, agent: &str| {
        format!(
            "<primitive id='{id}' class='ocf' {agent}><meta_attributes id='{id}-m'>\
             <nvpair id='{id}-o' name='relevo-vip' value='vip'/><nvpair id='{id}-r' name='requires' value='nothing'/>\
             </meta_attributes></primitive>"
        )
    };
    let resources = format!(
        "{}<clone id='c'>{}</clone>",
        part("vip", "provider='heartbeat' type='IPaddr2'"),
        part("vip-link", "provider='relevo' type='healthcheck'")
    );

    let all = commands(&facts(3, &machine(), "", "", &resources), &Request::default());
    let [.., reversion, properties] = &all[..] else { panic!("{all:?}") };
    assert_eq!(reversion, "pcs resource meta vip requires=");
    assert!(properties.contains("stonith-enabled=true"), "{all:?}");
}
