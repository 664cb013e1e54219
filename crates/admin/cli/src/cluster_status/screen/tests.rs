use event_log::diagnosis::{Block, Step};
use wording::block;

use super::*;

/// Two nodes, with `count` resources on the first, and one that may run nowhere.
fn cluster(count: usize, node: &str) -> Snapshot {
    let mut resources = String::new();
    let mut history = String::new();
    for n in 0..count {
        resources += &format!("<primitive id='r{n}' class='lsb' type='x'/>");
        history += &format!(
            "<lrm_resource id='r{n}' class='lsb' type='x'><lrm_rsc_op id='r{n}_last_0' operation='start' \
             interval='0' call-id='5' rc-code='0' op-status='0' transition-key='1:1:0:x'/></lrm_resource>"
        );
    }
    let text = format!(
        "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='f' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='{node}'/><node id='2' uname='n2'/></nodes>\
         <resources>{resources}<primitive id='db' class='lsb' type='x'/></resources><constraints>\
         <rsc_location id='ban' rsc='db' node='{node}' score='-INFINITY'/></constraints></configuration><status>\
         <node_state id='1' uname='{node}' in_ccm='true' crmd='online' join='member' expected='member'>\
         <lrm id='1'><lrm_resources>{history}</lrm_resources></lrm></node_state></status></cib>"
    );
    Snapshot::new(&xml::Document::parse(&text).unwrap().into(), &Default::default()).unwrap()
}

#[test]
fn a_large_cluster_is_short_and_begins_with_its_outage() {
    let lines = render(&cluster(500, "n1"), 16, false);
    let text = lines.join("\n");
    assert!(
        lines.len() < 45 && lines[0] == "Health: down" && lines[3].starts_with("db       down"),
        "{text}"
    );
    assert!(text.contains("Not shown: 493 running") && text.contains("Next: "), "{text}");
}

#[test]
fn a_command_is_never_broken_and_its_note_is_on_another_line() {
    let id = "r".repeat(70);
    let mut page = Page { has_colour: false, lines: Vec::new() };
    let note = Some("after fixing the cause".into());
    let command = Step { text: format!("pcs resource cleanup {id}"), is_command: true, note };
    let advice =
        Step { text: format!("repair it, or lift the ban: pcs resource clear {id}"), ..Step::default() };
    for line in block::lines(&(Block { steps: vec![command, advice], ..Block::default() })) {
        print_line(&mut page, &line);
    }

    let expected = [
        format!("Next:    pcs resource cleanup {id}"),
        "         (after fixing the cause)".into(),
        "Next:    repair it, or lift the ban:".into(),
        format!("         pcs resource clear {id}"),
    ];
    assert_eq!(page.lines, expected);
}

#[test]
fn an_unchecked_failover_is_a_warning() {
    let warns = |count| {
        render(&cluster(count, "n1"), 16, false).join("\n").contains("Warning: In a cluster of this size")
    };
    assert_eq!([2, 1_000].map(warns), [false, true]);
}

#[test]
fn long_names_fit_80_columns_and_colour_changes_no_text() {
    let snapshot = cluster(2, &"n".repeat(90));
    let lines = render(&snapshot, 16, false);
    let fits = |line: &str| line.chars().count() <= 80 || line.starts_with("Next: ");
    assert!(lines.iter().all(|it| fits(it) && !it.contains('\x1b')), "{lines:#?}");

    let coloured = format!("m{}", render(&snapshot, 16, true).join("\n"));
    let parts: Vec<&str> = coloured.split('\x1b').map(|it| it.split_once('m').unwrap().1).collect();
    assert!(parts.len() > 1);
    assert_eq!(parts.concat(), lines.join("\n"));
}

/// A pair whose first node holds the address `vip`. Each node has this result of the check, or is offline.
fn pair(checks: [Option<u32>; 2]) -> String {
    let address = "class='ocf' provider='heartbeat' type='IPaddr2'";
    let mut states = String::new();
    for (id, check) in (1..).zip(checks) {
        let Some(score) = check else {
            states += &format!(
                "<node_state id='{id}' uname='n{id}' in_ccm='false' crmd='offline' expected='down'/>"
            );
            continue;
        };
        let task = if id == 1 { "start" } else { "stop" };
        states += &format!(
            "<node_state id='{id}' uname='n{id}' in_ccm='true' crmd='online' join='member' expected='member'>\
             <lrm id='{id}'><lrm_resources><lrm_resource id='vip' {address}><lrm_rsc_op id='vip_last_0' \
             operation='{task}' interval='0' call-id='5' rc-code='0' op-status='0' transition-key='1:1:0:x'/>\
             </lrm_resource></lrm_resources></lrm><transient_attributes id='{id}'><instance_attributes id='s{id}'>\
             <nvpair id='c{id}' name='vip-check' value='{score}'/></instance_attributes></transient_attributes></node_state>"
        );
    }
    format!(
        "<cib have-quorum='1' dc-uuid='1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='f' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources><primitive id='vip' {address}>\
         <instance_attributes id='i'><nvpair id='a' name='ip' value='192.0.2.1'/></instance_attributes></primitive>\
         <primitive id='vip-check' class='ocf' provider='relevo' type='healthcheck'/></resources>\
         <constraints/></configuration><status>{states}</status></cib>"
    )
}

const PASSES: Option<u32> = Some(1_000);
const FAILS: Option<u32> = Some(0);

/// The screen, with single spaces in place of its alignment and its line breaks.
fn screen(cib: &str, outside: &snapshot::Outside) -> String {
    let snapshot = Snapshot::new(&xml::Document::parse(cib).unwrap().into(), outside).unwrap();
    Vec::from_iter(render(&snapshot, 16, false).join(" ").split_whitespace()).join(" ")
}

#[test]
fn an_address_that_is_still_in_place_is_not_called_down() {
    let twice = pair([PASSES, PASSES]).replace("operation='stop'", "operation='start'");
    for (cib, state) in
        [(pair([FAILS, FAILS]), "unverified"), (twice, "duplicate"), (pair([FAILS, None]), "down")]
    {
        let text = screen(&cib, &Default::default());
        assert!(text.contains(&format!("vip 192.0.2.1 {state} n1")), "{text}");
    }
}

#[test]
fn a_node_without_quorum_does_not_say_where_a_service_runs() {
    let lost = pair([PASSES, PASSES])
        .replace("value='false'", "value='true'")
        .replace("dc-uuid='1'", "dc-uuid='2'")
        .replace("uname='n1' in_ccm='true' crmd='online'", "uname='n1' in_ccm='false' crmd='offline'");
    for (quorum, node) in [("1", "n1"), ("0", "-")] {
        let cib = lost.replace("have-quorum='1'", &format!("have-quorum='{quorum}'"));
        let text = screen(&cib, &Default::default());
        assert!(text.contains(&format!("vip 192.0.2.1 unknown {node} ")), "{text}");
    }
}

#[test]
fn a_silenced_fault_is_listed_with_its_key_and_without_a_step() {
    let with_silence = |cib: String, key: &str| {
        let property = format!("<nvpair id='k' name='{}' value='{key}'/>", snapshot::keys::PROPERTY);
        screen(&cib.replace("<nvpair id='f'", &format!("{property}<nvpair id='f'")), &Default::default())
    };

    let text = with_silence(pair([PASSES, None]), "node:n2");
    assert!(text.starts_with("Health: ok") && !text.contains("Next:"), "{text}");
    let (_, silenced) = text.split_once("Silenced:").unwrap();
    assert!(silenced.contains("n2 is offline") && silenced.contains("node:n2"), "{text}");
    assert!(!silenced.contains("Silenced"), "{text}");

    let text = with_silence(pair([PASSES, FAILS]), "degraded:vip");
    assert!(text.starts_with("Health: ok") && !text.contains("Next:"), "{text}");
    assert!(text.contains("Silenced: the check of vip failed on n2"), "{text}");

    let text = with_silence(pair([FAILS, None]), "degraded:vip");
    assert!(text.contains("vip is down.") && !text.contains("Silenced: the check"), "{text}");

    let text = screen(&pair([PASSES, None]), &Default::default());
    assert!(
        !text.starts_with("Health: ok") && text.contains("Next:") && !text.contains("Silenced"),
        "{text}"
    );
}

#[test]
fn a_message_that_the_rate_limit_holds_back_is_a_warning_without_a_step() {
    let target = "<alerts><alert id='pager' path='/bin/true'><select><select_attributes>\
        <attribute id='m' name='relevo-incident'/></select_attributes></select><instance_attributes id='p'>\
        <nvpair id='k' name='kind' value='script'/></instance_attributes></alert></alerts></configuration>";
    let cib = pair([PASSES, PASSES]).replace("</configuration>", target);
    let mut outside = snapshot::Outside::default();
    assert!(!screen(&cib, &outside).contains("rate limit"));

    outside.published.table.rate_limited.insert("pager".into());
    let text = screen(&cib, &outside);
    let warning =
        "Warning: The rate limit of pager is holding back a message, so its last one may be out of date.";
    assert!(text.starts_with("Health: ok") && text.contains(warning) && !text.contains("Next:"), "{text}");
}
