use super::*;
use crate::input::split;

fn empty() -> Document {
    Document::parse(
        "<cib><configuration><crm_config/><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
         <resources/><constraints/></configuration></cib>",
    )
    .unwrap()
}

fn run(doc: &mut Document, line: &str) -> Change {
    apply(doc, &split(line)?, Existing::Refused)
}

fn lines(text: &str) -> Vec<(usize, Vec<String>)> {
    text.replace("\\\n", " ").lines().enumerate().map(|(n, line)| (n + 1, split(line).unwrap())).collect()
}

#[test]
fn written_and_shown_are_the_same() {
    let mut doc = empty();
    let lines = [
        "primitive A ocf:pacemaker:Dummy params fake=1 op monitor interval=20s meta target-role=Stopped",
        "primitive B IPaddr2 params ip=10.0.0.1",
        "primitive S ocf:pacemaker:Stateful",
        "group G A B",
        "ms M S meta interleave=true",
        "location l1 G 100: n1",
        "colocation c1 inf: G M:Promoted",
        "order o1 Mandatory: M:promote G:start symmetrical=false",
        "property stonith-enabled=false",
        "rsc_defaults resource-stickiness=10",
    ];
    for line in lines {
        run(&mut doc, line).unwrap();
    }
    let text = render::all(&doc);
    for expected in [
        "primitive A ocf:pacemaker:Dummy \\\n\tparams fake=1 \\\n\top monitor interval=20s \\\n\tmeta target-role=Stopped\n",
        "group G A B\n",
        "clone M S \\\n\tmeta interleave=true promotable=true\n",
        "location l1 G 100: n1\n",
        "colocation c1 inf: G M:Promoted\n",
        "order o1 Mandatory: M:promote G:start symmetrical=false\n",
        "property cib-bootstrap-options: \\\n\tstonith-enabled=false\n",
    ] {
        assert!(text.contains(expected), "{expected} not in\n{text}");
    }
    run(&mut doc, "delete G").unwrap();
    let text = render::all(&doc);
    assert!(text.contains("location l1 A 100: n1") && text.contains("c1 inf: A M:Promoted"), "{text}");
}

#[test]
fn bad_input_is_refused() {
    let mut doc = empty();
    run(&mut doc, "primitive A ocf:pacemaker:Dummy").unwrap();
    for line in [
        "primitive A ocf:pacemaker:Dummy",
        "primitive 1A Dummy",
        "primitive B",
        "primitive B a:b:c:d",
        "primitive B Dummy params x",
        "primitive B Dummy op monitor intervall=3",
        "primitive B @nope",
        "group G nope",
        "location l A n1",
        "location l A x: n1",
        "location l nope 1: n1",
        "location l A rule #uname eq n1",
        "location l A rule 10: #uname is n1",
        "location l A rule 10: a eq 1 and b eq 2 or c eq 3",
        "order o Perhaps: A A",
        "colocation c inf: A",
        "colocation c inf: ( A A",
        "delete nope",
        "nonsense",
        "property",
        "property $idd=x a=b",
        "rsc_defaults $id=rsc-options",
        "fencing_topology nope",
        "xml <nonsense id='x'/>",
    ] {
        assert!(run(&mut doc.clone(), line).is_err(), "{line}");
    }
}

/// The expected elements are those that crmsh 4.4.1 creates for these lines.
#[test]
fn elements_match_upstream() {
    let mut doc = empty();
    for name in ["A", "B", "C", "D"] {
        run(&mut doc, &format!("primitive {name} ocf:pacemaker:Dummy")).unwrap();
    }
    let cases = [
        (
            "colocation c1 inf: A B C",
            r#"<rsc_colocation id="c1" score="INFINITY"><resource_set id="c1-0"><resource_ref id="A"/><resource_ref id="B"/><resource_ref id="C"/></resource_set></rsc_colocation>"#,
        ),
        (
            "colocation c2 inf: ( A B ) C",
            r#"<rsc_colocation id="c2" score="INFINITY"><resource_set sequential="false" id="c2-0"><resource_ref id="A"/><resource_ref id="B"/></resource_set><resource_set id="c2-1"><resource_ref id="C"/></resource_set></rsc_colocation>"#,
        ),
        (
            "colocation c4 inf: A B C:Master",
            r#"<rsc_colocation id="c4" score="INFINITY"><resource_set id="c4-0"><resource_ref id="A"/><resource_ref id="B"/></resource_set><resource_set role="Master" id="c4-1"><resource_ref id="C"/></resource_set></rsc_colocation>"#,
        ),
        (
            "order o2 inf: A ( B C ) D",
            r#"<rsc_order id="o2" kind="Mandatory"><resource_set id="o2-0"><resource_ref id="A"/></resource_set><resource_set sequential="false" id="o2-1"><resource_ref id="B"/><resource_ref id="C"/></resource_set><resource_set id="o2-2"><resource_ref id="D"/></resource_set></rsc_order>"#,
        ),
        (
            "order o3 Optional: [ A B ] D",
            r#"<rsc_order id="o3" kind="Optional"><resource_set require-all="false" sequential="false" id="o3-0"><resource_ref id="A"/><resource_ref id="B"/></resource_set><resource_set id="o3-1"><resource_ref id="D"/></resource_set></rsc_order>"#,
        ),
        (
            "location l2 A rule 100: date spec hours=9-16 weekdays=1-5",
            r#"<rsc_location id="l2" rsc="A"><rule score="100" id="l2-rule"><date_expression operation="date_spec" id="l2-rule-expression"><date_spec hours="9-16" weekdays="1-5" id="l2-rule-expression-date_spec"/></date_expression></rule></rsc_location>"#,
        ),
        (
            "location l3 A rule -inf: date in start=2020-01-01 end=2020-02-01",
            r#"<rsc_location id="l3" rsc="A"><rule score="-INFINITY" id="l3-rule"><date_expression operation="in_range" start="2020-01-01" end="2020-02-01" id="l3-rule-expression"/></rule></rsc_location>"#,
        ),
        (
            "location l9 A rule inf:#uname eq n1",
            r##"<rsc_location id="l9" rsc="A"><rule score="INFINITY" id="l9-rule"><expression operation="eq" attribute="#uname" value="n1" id="l9-rule-expression"/></rule></rsc_location>"##,
        ),
        (
            "location l4 A rule pingd: defined pingd",
            r#"<rsc_location id="l4" rsc="A"><rule score-attribute="pingd" id="l4-rule"><expression operation="defined" attribute="pingd" id="l4-rule-expression"/></rule></rsc_location>"#,
        ),
        (
            "location l8 A rule -inf: not_defined pingd or pingd lte 0",
            r#"<rsc_location id="l8" rsc="A"><rule score="-INFINITY" boolean-op="or" id="l8-rule"><expression operation="not_defined" attribute="pingd" id="l8-rule-expression"/><expression operation="lte" attribute="pingd" value="0" id="l8-rule-expression-0"/></rule></rsc_location>"#,
        ),
        (
            "location l5 { A B } 10: n2",
            r#"<rsc_location id="l5" score="10" node="n2"><resource_set id="l5-0"><resource_ref id="A"/><resource_ref id="B"/></resource_set></rsc_location>"#,
        ),
        (
            "rsc_ticket t1 ticketA: A B loss-policy=stop",
            r#"<rsc_ticket id="t1" ticket="ticketA" loss-policy="stop"><resource_set id="t1-0"><resource_ref id="A"/><resource_ref id="B"/></resource_set></rsc_ticket>"#,
        ),
        ("tag TG: A B", r#"<tag id="TG"><obj_ref id="A"/><obj_ref id="B"/></tag>"#),
        (
            "rsc_template T ocf:pacemaker:Dummy params fake=1",
            r#"<template id="T" class="ocf" provider="pacemaker" type="Dummy"><instance_attributes id="T-instance_attributes"><nvpair name="fake" value="1" id="T-instance_attributes-fake"/></instance_attributes></template>"#,
        ),
        (
            "primitive E @T params rule #uname eq n1 fake=2 params fake=3",
            r##"<primitive id="E" template="T"><instance_attributes id="E-instance_attributes"><rule score="INFINITY" id="E-instance_attributes-rule"><expression operation="eq" attribute="#uname" value="n1" id="E-instance_attributes-rule-expression"/></rule><nvpair name="fake" value="2" id="E-instance_attributes-fake"/></instance_attributes><instance_attributes id="E-instance_attributes-0"><nvpair name="fake" value="3" id="E-instance_attributes-0-fake"/></instance_attributes></primitive>"##,
        ),
        (
            "primitive W ocf:pacemaker:Dummy op monitor interval=20s timeout=30s OCF_CHECK_LEVEL=10",
            r#"<primitive id="W" class="ocf" provider="pacemaker" type="Dummy"><operations><op name="monitor" interval="20s" timeout="30s" id="W-monitor-20s"><instance_attributes id="W-monitor-20s-instance_attributes"><nvpair name="OCF_CHECK_LEVEL" value="10" id="W-monitor-20s-instance_attributes-OCF_CHECK_LEVEL"/></instance_attributes></op></operations></primitive>"#,
        ),
    ];
    for (line, expected) in cases {
        run(&mut doc, line).unwrap_or_else(|error| panic!("{line}: {error}"));
        let expected = Document::parse(expected).unwrap();
        let id = expected.attr(expected.root(), "id").unwrap();
        let found = doc.extract(find_object(&doc, id).unwrap());
        // The order of attributes is irrelevant.
        let told = |doc: &Document| -> Vec<(String, Vec<(String, String)>)> {
            let all = std::iter::once(doc.root_element()).chain(doc.root_element().descendants());
            all.map(|e| {
                let mut attributes: Vec<_> = e.attrs().map(|(n, v)| (n.to_string(), v.to_string())).collect();
                attributes.sort();
                (e.name().to_string(), attributes)
            })
            .collect()
        };
        assert_eq!(told(&found), told(&expected), "{line}");
    }
}

#[test]
fn dollar_id_sets_the_id() {
    let mut doc = empty();
    run(&mut doc, "rsc_defaults $id=rsc-options resource-stickiness=100").unwrap();
    run(&mut doc, "property $id=cib-bootstrap-options stonith-enabled=false").unwrap();
    run(&mut doc, "op_defaults $id=op-options timeout=600").unwrap();
    run(&mut doc, "primitive A Dummy operations $id=A-ops op monitor interval=10s").unwrap();
    let text = doc.to_text();
    assert!(
        text.contains(r#"<meta_attributes id="rsc-options"><nvpair name="resource-stickiness" value="100""#),
        "{text}"
    );
    assert!(text.contains(r#"<operations id="A-ops">"#), "{text}");
    assert!(!text.contains('$'), "{text}");
}

#[test]
fn a_file_in_any_order_and_its_own_output() {
    let mut doc = empty();
    let text = "# a web page\nnode 1: n1 attributes site=north\nproperty cib-bootstrap-options: stonith-enabled=false\n\
                group web-g ip web meta target-role=Started\n\
                primitive ip IPaddr2 params ip=172.31.0.60 \\\n op monitor interval=10s\n\
                primitive web ocf:pacemaker:Dummy params fake=\"a \\\"b\\\" \\\\ c\" op monitor interval=20s OCF_CHECK_LEVEL=10\n\
                primitive red ocf:pacemaker:ping\nclone red-c red\n\
                primitive F stonith:fence_x\nfencing_topology n1: F\n\
                xml <alert id=\"al\" path=\"/bin/true\"/>\n\
                location l web-g rule -inf: not_defined pingd or pingd lte 0\nrsc_defaults rsc-options: resource-stickiness=100\n";
    load(&mut doc, &lines(text).into_iter().filter(|(_, w)| !w.is_empty()).collect::<Vec<_>>(), false)
        .unwrap();
    let shown = render::all(&doc);
    assert!(shown.contains("group web-g ip web") && shown.contains("attributes site=north"), "{shown}");
    assert!(doc.to_text().contains("value=\"a &quot;b&quot; \\ c\""), "{}", doc.to_text());
    for replace in [true, false] {
        let mut again = doc.clone();
        load(&mut again, &lines(&shown), replace).unwrap();
        assert_eq!(render::all(&again), shown);
    }
    let half = lines("primitive new Dummy\nnonsense x\n");
    assert!(load(&mut doc.clone(), &half, false).unwrap_err().to_string().starts_with("line 2: nonsense"));
}

#[test]
fn members_of_groups_and_monitors() {
    let mut doc = empty();
    for name in ["A", "B", "C"] {
        run(&mut doc, &format!("primitive {name} Dummy")).unwrap();
    }
    run(&mut doc, "group G A B").unwrap();
    run(&mut doc, "modgroup G add C before B").unwrap();
    run(&mut doc, "modgroup G remove A").unwrap();
    run(&mut doc, "monitor A:Started 30s:20s").unwrap();
    let text = render::all(&doc);
    assert!(
        text.contains("group G C B\n") && text.contains("op monitor interval=30s timeout=20s role=Started"),
        "{text}"
    );
    for wrong in ["modgroup G remove A", "modgroup A add B", "modgroup G add B", "monitor G 10s"] {
        assert!(run(&mut doc.clone(), wrong).is_err(), "{wrong}");
    }
}

/// The three kinds of targets, as crmsh 5 documents them.
#[test]
fn levels_are_for_nodes_patterns_and_attributes() {
    let mut doc = empty();
    ["a", "b"].iter().for_each(|id| run(&mut doc, &format!("primitive {id} stonith:fence_x")).unwrap());
    run(&mut doc, "fencing_topology n1: a b pattern:green.* b attr:rack=1 a,b").unwrap();
    for level in [
        r#"target="n1" index="2" devices="b""#,
        r#"target-pattern="green.*" index="1" devices="b""#,
        r#"target-attribute="rack" target-value="1" index="1" devices="a,b""#,
    ] {
        assert!(doc.to_text().contains(level), "{}", doc.to_text());
    }
    let shown = render::all(&doc);
    assert!(shown.contains("pattern:green.* b") && shown.contains("attr:rack=1 a,b"), "{shown}");
    let mut again = doc.clone();
    load(&mut again, &lines(&shown), true).unwrap();
    assert_eq!(again.to_text(), doc.to_text());
}

/// Ids, their order, and a description for which the language has no syntax are preserved.
#[test]
fn loading_shown_text_changes_nothing() {
    let text = r##"<cib><configuration><crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o1" name="batch-limit" value="4"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1"><instance_attributes id="nodes-1"><nvpair id="nodes-1-standby" name="standby" value="off"/></instance_attributes></node></nodes><resources><group id="G"><primitive id="B" class="ocf" provider="pacemaker" type="Dummy" description="second"><instance_attributes id="B-x"><nvpair id="B-y" name="fake" value="q w"/></instance_attributes><operations id="B-ops"><op id="B-m" name="monitor" interval="10s"/></operations></primitive></group><primitive id="A" class="ocf" provider="pacemaker" type="Dummy"/></resources><constraints><rsc_location id="l1" rsc="A"><rule id="rr" score="100"><expression id="e" attribute="#uname" operation="eq" value="n1"/></rule></rsc_location></constraints><fencing-topology><fencing-level id="f" index="1" target="n1" devices="A"/></fencing-topology></configuration></cib>"##;
    for replace in [true, false] {
        let mut doc = Document::parse(text).unwrap();
        let shown = crate::render::all(&doc);
        load(&mut doc, &lines(&shown), replace).unwrap();
        assert_eq!(doc.node_to_text(doc.root()), text, "{replace}");
        // Changing one object does not touch the others.
        let other = shown.replace("primitive A ocf:pacemaker:Dummy", "primitive A ocf:heartbeat:Dummy");
        load(&mut doc, &lines(&other), replace).unwrap();
        let changed = doc.node_to_text(doc.root());
        assert!(changed.contains(r#"<operations id="B-ops">"#) && changed.contains(r#"<nvpair id="o1""#));
        assert!(changed.contains(r#"<primitive id="A" class="ocf" provider="heartbeat""#), "{changed}");
        // An id that the file gives is used.
        let named = shown.replace("params fake", "params $id=mine fake");
        load(&mut doc, &lines(&named), replace).unwrap();
        assert!(doc.node_to_text(doc.root()).contains(r#"<instance_attributes id="mine">"#));
    }
}

/// A configuration with the primitives A and B, and these further sections.
fn with(resources: &str, constraints: &str, others: &str) -> Document {
    Document::parse(&format!(
        "<cib><configuration><crm_config/><nodes/><resources><primitive id='A' class='lsb' type='a'/>\
         <primitive id='B' class='lsb' type='b'/>{resources}</resources><constraints>{constraints}</constraints>{others}\
         </configuration></cib>"
    ))
    .unwrap()
}

#[test]
fn saved_text_loses_nothing() {
    let rule = "<rule id='r' score='0'><rule id='r2' score='0'><expression id='e' attribute='a' operation='defined'/></rule></rule>";
    let member = format!(
        "<primitive id='C' class='lsb' type='c'><meta_attributes id='m'>{rule}<nvpair id='n' name='a' value='1'/></meta_attributes></primitive>"
    );
    let cases = [
        (
            with("", "<rsc_order id='o' first='A' then='B' require-all='false'/>", ""),
            r#"then="B" require-all="false""#,
        ),
        (
            with("", "<rsc_colocation id='c' rsc='A' with-rsc='B' score='1' influence='false'/>", ""),
            r#"influence="false""#,
        ),
        (
            with(
                "",
                "<rsc_location id='l' rsc='A'><rule id='r' score='1'><expression id='e' attribute='a' operation='eq' value='b' value-source='param'/></rule></rsc_location>",
                "",
            ),
            r#"value-source="param""#,
        ),
        (
            with(
                "",
                "<rsc_colocation id='c' score='1'><resource_set id='s' ordering='listed'><resource_ref id='A'/><resource_ref id='B'/></resource_set></rsc_colocation>",
                "",
            ),
            r#"ordering="listed""#,
        ),
        (with(&format!("<group id='G'>{member}</group>"), "", ""), r#"<group id="G"><primitive id="C""#),
        (
            with(&format!("<bundle id='U'><podman image='i'/>{member}</bundle>"), "", ""),
            r#"<podman image="i"/><primitive id="C""#,
        ),
        (
            with(
                "",
                "",
                &format!("<op_defaults><meta_attributes id='d'>{rule}</meta_attributes></op_defaults>"),
            ),
            r#"<rule id="r2""#,
        ),
        (
            with(
                "<primitive id='C' class='lsb' type='c'><meta_attributes id='m'><nvpair id='n' name='a' value='1&#10;2'/></meta_attributes></primitive>",
                "",
                "",
            ),
            "1&#10;2",
        ),
    ];
    for (original, detail) in cases {
        let text = render::all(&original);
        let mut loaded = empty();
        load(&mut loaded, &lines(&text), true).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert!(loaded.to_text().contains(detail), "{detail} is lost from\n{text}");
        for replace in [true, false] {
            let mut again = original.clone();
            load(&mut again, &lines(&text), replace).unwrap();
            assert_eq!(again.to_text(), original.to_text());
        }
    }
}

#[test]
fn a_hidden_secret_is_never_stored() {
    let mut doc = empty();
    run(&mut doc, "primitive F stonith:fence_x params passwd=rook ip=a").unwrap();
    let shown = render::all(&crate::obscure::hidden(&doc, &[])).replace("ip=a", "ip=b");
    assert!(!shown.contains("rook"), "{shown}");
    for replace in [true, false] {
        let mut changed = doc.clone();
        load(&mut changed, &lines(&shown), replace).unwrap();
        assert!(render::all(&changed).contains("passwd=rook ip=b"));
        assert!(
            load(&mut empty(), &lines(&shown), replace).unwrap_err().to_string().contains("configure save")
        );
    }
}

#[test]
fn an_edit_of_some_objects_removes_what_was_taken_out() {
    let mut doc = with("", "", "");
    for line in [
        "order o A B",
        "location l A 1: n1",
        "location other B 1: n1",
        "op_defaults timeout=5 record-pending=true",
    ] {
        run(&mut doc, line).unwrap();
    }
    let selected = ["o", "l", "op-options"].map(|id| find_object(&doc, id).unwrap());
    assert!(replace_selected(&mut doc.clone(), &selected, &lines("location other A 2: n1")).is_err());
    replace_selected(&mut doc, &selected, &lines("order renamed A B\nop_defaults op-options: timeout=5"))
        .unwrap();
    assert_eq!(
        render::all(&doc),
        "primitive A lsb:a\nprimitive B lsb:b\nlocation other B 1: n1\norder renamed A B\nop_defaults op-options: \\\n\ttimeout=5\n"
    );
}
