//! Statements and their effect on a configuration.

use crate::common::{edit, load, run, show};
use crm_lang::change::Method;
use xml::Document;

fn empty() -> Document {
    Document::parse(
        "<cib><configuration><crm_config/><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
         <resources/><constraints/></configuration></cib>",
    )
    .unwrap()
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
    let text = show(&doc);
    for expected in [
        "primitive A ocf:pacemaker:Dummy \\\n\tparams fake=1 \\\n\top monitor interval=20s \\\n\tmeta target-role=Stopped\n",
        "group G A B\n",
        "ms M S \\\n\tmeta interleave=true\n",
        "location l1 G 100: n1\n",
        "colocation c1 inf: G M:Promoted\n",
        "order o1 Mandatory: M:promote G:start symmetrical=false\n",
        "property cib-bootstrap-options: \\\n\tstonith-enabled=false\n",
    ] {
        assert!(text.contains(expected), "{expected} not in\n{text}");
    }
    run(&mut doc, "delete G").unwrap();
    let text = show(&doc);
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
        "primitive B Dummy params =x",
        "primitive B Dummy op monitor intervall=3",
        "primitive B @nope",
        "group G nope",
        "location l A n1",
        "location l A x: n1",
        "location l nope 1: n1",
        "location l A rule 10: #uname is n1",
        "location l A rule 10: a eq 1 and b eq 2 or c eq 3",
        "order o Perhaps: A A",
        "colocation c inf: A",
        "colocation c inf: ( A A",
        "delete nope",
        "nonsense",
        "property",
        "property a=b $id=x",
        "rsc_defaults $id=A a=b",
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
        let found = doc.extract(doc.find_id(doc.root(), id).unwrap());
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
    load(&mut doc, text, Method::Update).unwrap();
    let shown = show(&doc);
    assert!(shown.contains("group web-g ip web") && shown.contains("attributes site=north"), "{shown}");
    assert!(doc.to_text().contains("value=\"a &quot;b&quot; \\ c\""), "{}", doc.to_text());
    for method in [Method::Replace, Method::Update, Method::Push] {
        let mut again = doc.clone();
        load(&mut again, &shown, method).unwrap();
        assert_eq!(show(&again), shown);
    }
    let half = "primitive new Dummy\nnonsense x\n";
    assert!(
        load(&mut doc.clone(), half, Method::Update).unwrap_err().to_string().starts_with("line 2: nonsense")
    );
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
    let text = show(&doc);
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
    let shown = show(&doc);
    assert!(shown.contains("pattern:green.* b") && shown.contains("attr:rack=1 a,b"), "{shown}");
    let mut again = doc.clone();
    load(&mut again, &shown, Method::Replace).unwrap();
    assert_eq!(again.to_text(), doc.to_text());
}

/// Ids, their order, and a description for which the language has no syntax are preserved.
#[test]
fn loading_shown_text_changes_nothing() {
    let text = r##"<cib><configuration><crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o1" name="batch-limit" value="4"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1"><instance_attributes id="nodes-1"><nvpair id="nodes-1-standby" name="standby" value="off"/></instance_attributes></node></nodes><resources><group id="G"><primitive id="B" class="ocf" provider="pacemaker" type="Dummy" description="second"><instance_attributes id="B-x"><nvpair id="B-y" name="fake" value="q w"/></instance_attributes><operations id="B-ops"><op id="B-m" name="monitor" interval="10s"/></operations></primitive></group><primitive id="A" class="ocf" provider="pacemaker" type="Dummy"/></resources><constraints><rsc_location id="l1" rsc="A"><rule id="rr" score="100"><expression id="e" attribute="#uname" operation="eq" value="n1"/></rule></rsc_location></constraints><fencing-topology><fencing-level id="f" index="1" target="n1" devices="A"/></fencing-topology></configuration></cib>"##;
    for method in [Method::Replace, Method::Update, Method::Push] {
        let mut doc = Document::parse(text).unwrap();
        let shown = show(&doc);
        load(&mut doc, &shown, method).unwrap();
        assert_eq!(doc.node_to_text(doc.root()), text, "{method:?}");
        // Changing one object does not touch the others.
        let other = shown.replace("primitive A ocf:pacemaker:Dummy", "primitive A ocf:heartbeat:Dummy");
        load(&mut doc, &other, method).unwrap();
        let changed = doc.node_to_text(doc.root());
        assert!(changed.contains(r#"<operations id="B-ops">"#) && changed.contains(r#"<nvpair id="o1""#));
        assert!(changed.contains(r#"<primitive id="A" class="ocf" provider="heartbeat""#), "{changed}");
        // An id that the file gives is used.
        let named = shown.replace("params fake", "params $id=mine fake");
        load(&mut doc, &named, method).unwrap();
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
        let text = show(&original);
        let mut loaded = empty();
        load(&mut loaded, &text, Method::Replace).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert!(loaded.to_text().contains(detail), "{detail} is lost from\n{text}");
        for method in [Method::Replace, Method::Update, Method::Push] {
            let mut again = original.clone();
            load(&mut again, &text, method).unwrap();
            assert_eq!(again.to_text(), original.to_text());
        }
    }
}

#[test]
fn a_hidden_secret_is_never_stored() {
    let mut doc = empty();
    run(&mut doc, "primitive F stonith:fence_x params passwd=rook ip=a").unwrap();
    let mut hidden = doc.clone();
    crm_lang::secrets::hide(&mut hidden, base::is_secret_name);
    let shown = show(&hidden).replace("ip=a", "ip=b");
    assert!(!shown.contains("rook"), "{shown}");
    for method in [Method::Replace, Method::Update, Method::Push] {
        let mut changed = doc.clone();
        load(&mut changed, &shown, method).unwrap();
        assert!(show(&changed).contains("passwd=rook ip=b"));
        assert!(load(&mut empty(), &shown, method).unwrap_err().to_string().contains("configure save"));
    }
}

#[test]
fn a_secret_hidden_inside_a_value_is_never_stored() {
    let mut doc = empty();
    run(&mut doc, "primitive F ocf:heartbeat:Filesystem params options=\"password=rook,vers=2\"").unwrap();
    run(&mut doc, "alert A /bin/a to \"https://ana:pawn@h/\" to \"https://eva:king@h/\"").unwrap();
    let mut hidden = doc.clone();
    crm_lang::secrets::hide_inside_values(&mut hidden);
    let shown = show(&hidden).replace("vers=2", "vers=3");
    assert!(["rook", "pawn", "king"].iter().all(|secret| !shown.contains(secret)), "{shown}");
    for method in [Method::Replace, Method::Update, Method::Push] {
        let mut changed = doc.clone();
        load(&mut changed, &shown, method).unwrap();
        assert_eq!(show(&changed), show(&doc).replace("vers=2", "vers=3"));
        assert!(load(&mut empty(), &shown, method).unwrap_err().to_string().contains("configure save"));
    }
}

#[test]
fn an_edit_beside_a_placeholder_keeps_the_secret_or_is_refused() {
    let statement = |parameters: &str| format!("primitive H ocf:relevo:vip-hook params {parameters}");
    let mut doc = empty();
    run(&mut doc, &statement("passwd=king on_gain=\"claim -u ana:rook --token=pawn\"")).unwrap();

    // Release 0.3.0 masked only the token.
    for password in ["******", "rook"] {
        let mut changed = doc.clone();
        let edited = statement(&format!("on_gain=\"claim -v -u ana:{password} --token=******\""));
        load(&mut changed, &edited, Method::Update).unwrap();
        assert!(show(&changed).contains("claim -v -u ana:rook --token=pawn"));
    }

    for edited in [
        "on_gain=\"claim -p ******\"",
        "on_gain=\"claim -u ana:****** --token=*******\"",
        "on_gain=\"timeout 5 @env:RELEVO_SECRET_H_ON_GAIN\"",
        "on_loss=\"release -u ana:******\"",
        "passwd=\"******2\"",
    ] {
        assert!(load(&mut doc.clone(), &statement(edited), Method::Update).is_err(), "{edited}");
    }
    load(&mut doc, &statement("on_loss=\"echo ****** lost\""), Method::Update).unwrap();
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
    let selected = ["o", "l", "op-options"];
    assert!(edit(&mut doc.clone(), &selected, "location other A 2: n1").is_err());
    edit(&mut doc, &selected, "order renamed A B\nop_defaults op-options: timeout=5").unwrap();
    assert_eq!(
        show(&doc),
        "primitive A lsb:a\nprimitive B lsb:b\nlocation other B 1: n1\norder renamed A B\nop_defaults op-options: \\\n\ttimeout=5\n"
    );
}

/// A configuration from a text.
fn of(text: &str) -> Document {
    let mut doc = empty();
    load(&mut doc, text, Method::Update).unwrap_or_else(|error| panic!("{error}"));
    doc
}

/// What `show` prints after the nodes, with one statement on each line.
fn lines(doc: &Document) -> String {
    show(doc)
        .replace(" \\\n\t", " ")
        .lines()
        .filter(|line| !line.starts_with("node "))
        .flat_map(|line| [line, "\n"])
        .collect()
}

#[test]
fn every_kind_of_object_is_shown_as_it_was_typed() {
    let text = r#"rsc_template T ocf:pacemaker:Dummy params $id=shared $value:fake="a b"
# why
primitive A @T params $id-ref=shared meta @value:other
primitive B lsb:b description="the second" params 2: rule #uname eq n1 and date gt 2030-01-01 x=1 flag
primitive C systemd:c@1 utilization cpu=1 op monitor interval=5 op_params depth=0 op_meta a=b
primitive F stonith:fence_x
bundle U docker image="a:1" network control-port=3121 port-mapping id=p port=80 storage storage-mapping id=s source-dir="/a" target-dir="/b" primitive C
tag t A B
colocation c -inf: ( A B ) U:Started
location l /^A.*/ role=Started resource-discovery=never rule $id=r site: site version:ne param{site}
location m { A B } rule $id-ref=r
order o Serialize: [ A:start B:start sequential=true ] U symmetrical=false
fencing_topology F
rsc_ticket k site-a: _rsc_set_ A loss-policy=fence
role admin description=all write meta:A:target-role deny attr:value type:nvpair read ref:B write location:A read xpath:"//nodes"
acl_target A admin
acl_group staff admin
alert page "/bin/page" select fencing attributes { standby } to { a meta timeout=5 } meta timeout=9
"#;
    assert_eq!(lines(&of(text)), text);
}

#[test]
fn a_syntax_error_names_the_line_and_the_word() {
    for (text, line, word) in [
        ("primitive A Dummy \\\n params a=1 \\\n op monitor on-fail=panic", 3, "'on-fail=panic'"),
        ("\n# note\nlocation l A \\\n rule 5: a is b", 4, "'is'"),
        ("primitive A Dummy # note", 1, "'#'"),
        ("primitive A Dummy \\\n params a=\"b", 2, "'a=\"b'"),
        ("order o A:begin B", 1, "'A:begin'"),
        ("\nprimitve A Dummy", 2, "primitve"),
        ("primitive A Dummy\nlocation l B 1: n1", 2, "B does not exist"),
        ("primitive A Dummy\nprimitive A Dummy", 2, "A is defined twice"),
    ] {
        let message = load(&mut empty(), text, Method::Update).unwrap_err().to_string();
        assert!(message.starts_with(&format!("line {line}: ")) && message.contains(word), "{message}");
    }
}

#[test]
fn hyphens_in_a_comment_leave_the_xml_well_formed() {
    let doc = of("# ----- web --> -\nprimitive A Dummy");
    assert!(!doc.to_text().replace("<!--", "").replacen("-->", "", 1).contains("--"));
    assert_eq!(show(&Document::parse(&doc.to_text()).unwrap()), show(&doc));
}

#[test]
fn references_follow_a_deletion_or_a_new_id() {
    let base = of(
        "rsc_template T lsb:t\nprimitive A @T\nprimitive B lsb:b\nprimitive F stonith:fence_x\ngroup G A\nclone C G\n\
                   tag t A\norder o t B\nlocation l C 1: n1\nrole r read ref:l read ref:B\nacl_target u r\nfencing_topology F",
    );
    let after = |line: &str| {
        let mut doc = base.clone();
        run(&mut doc, line).unwrap();
        lines(&doc)
    };
    assert_eq!(
        after("delete T"),
        "primitive B lsb:b\nprimitive F stonith:fence_x\nfencing_topology F\nrole r read ref:B\nacl_target u r\n"
    );
    assert!(after("delete C G").contains("location l A 1: n1"));
    assert!(after("delete r").ends_with("acl_target u\n"));
    assert!(after("rename F E").contains("fencing_topology E"));
    assert!(after("rename A Z").contains("group G Z\nclone C G\ntag t Z\n"));

    let mut shared = of("primitive A lsb:a params x=1\nprimitive B lsb:b params $id-ref=A");
    assert!(run(&mut shared, "delete A").unwrap_err().to_string().contains("B refers to it"));
}

#[test]
fn an_edit_moves_members_and_refuses_stale_references() {
    let mut doc = of("primitive A lsb:a\nprimitive B lsb:b\ngroup G A B\nlocation l A 1: n1");
    let text = show(&doc);
    let renamed = text.replace("primitive A", "primitive Z");
    assert!(edit(&mut doc.clone(), &[], &renamed).unwrap_err().to_string().contains("A does not exist"));
    edit(&mut doc, &[], &text.replace("group G A B", "clone C H\ngroup H A\ngroup G B")).unwrap();
    assert!(
        lines(&doc).ends_with("group G B\ngroup H A\nclone C H\nlocation l A 1: n1\n"),
        "{}",
        lines(&doc)
    );
    assert!(edit(&mut doc, &["G"], "group G A B").unwrap_err().to_string().contains("already a member of H"));
}

#[test]
fn either_copy_of_a_member_in_an_xml_container_can_be_edited() {
    let doc = of(
        "xml <bundle id='U'><meta_attributes/><docker image='i'/><primitive id='A' class='lsb' type='a'/></bundle>",
    );
    let text = show(&doc);
    let (own, inner) =
        (|text: &str| text.replace("lsb:a", "lsb:own"), text.replace("type=\"a\"", "type=\"inner\""));
    for (edited, expected) in [(own(&text), "lsb:own"), (inner.clone(), "lsb:inner")] {
        let mut changed = doc.clone();
        edit(&mut changed, &[], &edited).unwrap();
        assert!(show(&changed).contains(expected));
    }
    assert!(edit(&mut doc.clone(), &[], &own(&inner)).is_err());
}

#[test]
fn statements_follow_the_schema() {
    let with_schema = |schema: &str| {
        let mut doc = empty();
        doc.set_attr(doc.root(), "validate-with", schema);
        load(&mut doc, "primitive A lsb:a op monitor interval=1 role=Promoted\nms M A", Method::Update)
            .unwrap();
        lines(&doc)
    };
    assert_eq!(with_schema("pacemaker-3.5"), "primitive A lsb:a op monitor interval=1 role=Master\nms M A\n");
    assert_eq!(
        with_schema("pacemaker-4.0"),
        "primitive A lsb:a op monitor interval=1 role=Promoted\nclone M A meta promotable=true\n"
    );
}

#[test]
fn defaults_keep_their_precedence() {
    let mut doc = of(
        "rsc_defaults z: priority=1\nrsc_defaults a: priority=2\nrsc_defaults rule #uname eq n1 critical=false",
    );
    assert!(lines(&doc).starts_with("rsc_defaults z: priority=1\nrsc_defaults a: priority=2\n"));
    run(&mut doc, "rsc_defaults priority=3").unwrap();
    let defaults = doc.root_element().path(&["configuration", "rsc_defaults"]).unwrap();
    let ranked = cib_model::nvset::ranked(defaults, cib_model::nvset::SetKind::Meta);
    assert_eq!(ranked.iter().find_map(|set| set.pair("priority")?.value()), Some("3"));
}

#[test]
fn set_changes_one_value() {
    let doc = of("primitive a.b lsb:a params x=1 op monitor interval=10 op monitor interval=1m op stop");
    let set = |path| crm_lang::change::set(&doc, path, "5").map(|doc| lines(&doc));
    assert!(set("a.b.x").unwrap().contains("x=5"));
    assert!(set("a.b.stop.timeout").unwrap().contains("op stop interval=0s timeout=5"));
    assert!(set("a.b.monitor.60s.timeout").unwrap().contains("interval=1m timeout=5"));
    for wrong in ["a", "a.b.y", "a.b.monitor.timeout", "a.b.stop.timout", "a.b.stop.on-fail", "c.x"] {
        assert!(set(wrong).is_err(), "{wrong}");
    }
}

#[test]
fn either_name_of_a_renamed_property_changes_both() {
    let mut doc = empty();
    run(&mut doc, "property fencing-enabled=false stonith-enabled=false").unwrap();
    run(&mut doc, "property stonith-enabled=true").unwrap();
    assert!(!show(&doc).contains("=false"), "{}", show(&doc));
    let doc = crm_lang::change::set(&doc, "cib-bootstrap-options.fencing-enabled", "false").unwrap();
    assert!(!show(&doc).contains("=true"), "{}", show(&doc));
}

/// The results are those of crmsh 4.4.1.
#[test]
fn a_node_statement_without_an_id_adds_to_the_node() {
    for (text, method, expected) in [
        (
            "node n1 attributes rack=2",
            Method::Update,
            "attributes standby=on site=north rack=2 \\\n\tutilization cpu=4\n",
        ),
        (
            "node n1 attributes site=south",
            Method::Replace,
            "attributes standby=on site=south \\\n\tutilization cpu=4\n",
        ),
        ("node 1: n1 attributes rack=2", Method::Update, "attributes rack=2\n"),
    ] {
        let mut doc = empty();
        run(&mut doc, "node n1 attributes standby=on site=north utilization cpu=4").unwrap();
        load(&mut doc, text, method).unwrap();
        assert!(show(&doc).starts_with(&format!("node 1: n1 \\\n\t{expected}")), "{text}\n{}", show(&doc));
    }
}

/// crmsh 4.4.1 gives a syntax error for each.
#[test]
fn properties_and_defaults_need_values() {
    for line in [
        "property maintenance-mode",
        "property a=1 b=",
        "rsc_defaults priority=",
        "op_defaults op-options timeout=600",
    ] {
        assert!(run(&mut empty(), line).unwrap_err().to_string().contains("a value is required"), "{line}");
        assert!(load(&mut empty(), line, Method::Update).is_err(), "{line}");
    }
}
