//! User input: `crm configure` commands, rules, the files that pcs reads, and web UI addresses. Whatever parses must
//! serialize to an equivalent form.

use admin::booth::config::Booth;
use admin::quorum_state::QuorumState;
use admin::remote::KnownHosts;
use admin::rule;
use admin::sbd::config as sbd;
use corosync_conf::Section;
use crm_lang::change::{self, Method};
use crm_lang::{Environment, render, script};
use pcsd_client::settings::Settings;
use pcsd_client::shared::SharedFile as _;
use web::View;
use xml::Document;

use crate::documents::text;

const EMPTY: &str = "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
    <crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>";

/// A file for `crm configure load`. What is shown afterwards must load, and change nothing.
pub fn crm(data: &[u8]) {
    let environment = Environment::default();
    let load = |doc: &Document, text: &str| {
        change::load(doc, text, Method::Replace, &environment).map(|changed| changed.doc)
    };
    let Some(empty) = Document::parse(EMPTY).ok() else { return };
    let Ok(doc) = script::decode(data).and_then(|text| load(&empty, &text)) else { return };
    let shown = render::statements(&doc, &crm_lang::objects(&doc), &environment, render::Format::default());
    let _ = crm_lang::graph::dot(&doc, "");
    if cib::schema::validate(&doc).is_ok() {
        let again = load(&doc, shown.as_str()).unwrap_or_else(|error| panic!("{error}\n{}", shown.as_str()));
        assert_eq!(again.to_text(), doc.to_text(), "{}", shown.as_str());
    }
}

/// The condition of a rule, as `pcs constraint location … rule` takes it.
pub fn rule(data: &[u8]) {
    let Some(condition) = text(data).and_then(|text| rule::parse(text).ok()) else { return };
    let allowed = rule::Allowed { attributes: true, resources: true, operations: true };
    if !rule::check(&condition, allowed).0.is_empty() {
        return;
    }
    let Ok(mut doc) = Document::parse("<owner id='o'/>") else { return };
    let root = doc.root();
    let element = rule::build(&mut doc, root, None, &[], &condition);
    let written = rule::string(doc.element(element));
    let again = rule::parse(&written).unwrap_or_else(|_| panic!("{written}"));
    let Ok(mut second) = Document::parse("<owner id='o'/>") else { return };
    let root = second.root();
    let element = rule::build(&mut second, root, None, &[], &again);
    // The parts of a date may be reordered, which does not change the meaning.
    assert_eq!(rule::string(second.element(element)), written);
}

/// Lines of the event log, which also come from other nodes.
pub fn events(data: &[u8]) {
    let Some(text) = text(data) else { return };
    let entries = event_log::in_order(text.lines().filter_map(event_log::Entry::read).collect());
    for row in event_log::incident::legacy::import(&entries, true).rows {
        assert!(!wording::Account(&row.incident).headline(0).contains('\n'));
    }
}

/// The first byte chooses the file.
pub fn files(data: &[u8]) {
    let Some((kind, rest)) = data.split_first() else { return };
    let Some(text) = text(rest) else { return };
    match kind % 6 {
        0 => {
            if let Ok(conf) = Section::parse(text) {
                assert_eq!(Section::parse(&conf.text()), Ok(conf));
            }
        }
        1 => {
            if let Ok(booth) = Booth::parse(text) {
                assert_eq!(Booth::parse(&booth.text()), Ok(booth));
            }
        }
        2 => drop((
            KnownHosts::parse(text),
            Settings::decode(text),
            admin::bug_report::sanitize::Rules::parse(text),
        )),
        3 => {
            let change = sbd::Change { new_node: Some("n1"), ..sbd::Change::default() };
            drop((sbd::parse(text), sbd::settings(text).timeout_s(), change.apply(text)));
            drop(base::shown_value("options", text));
        }
        4 => drop(QuorumState::parse(text)),
        _ => {
            if let Some(view) = View::at(text) {
                assert_eq!(View::at(&view.address()), Some(view));
            }
        }
    }
}

/// The address, the check and the service of `relevo vip add`, one on each line.
pub fn vip(data: &[u8]) {
    let Some(text) = text(data) else { return };
    let mut lines = text.split('\n').map(str::to_string);
    let request = vip::Request {
        addresses: lines.next().into_iter().collect(),
        checks: lines.next().into_iter().collect(),
        service: lines.next(),
        ..Default::default()
    };
    if request.validate().is_ok() {
        assert!(!request.command().contains(['\n', '\r', '\0']));
    }
}

/// The file of `relevo run`.
pub fn definition(data: &[u8]) {
    use vip::file::Definition;

    let Some(text) = text(data) else { return };
    let files = |_: &str| Ok(Some(vec![b'k'; 32]));
    let Ok(definition) = Definition::parse("f", text, &files) else { return };

    assert!(definition.virtual_ips.iter().all(|request| request.validate().is_ok()));
    assert!(Definition::parse("f", &definition.text(), &files).is_ok());
}

/// keepalived.conf. The text after a form feed is the content of every included file.
pub fn keepalived(data: &[u8]) {
    use vip::keepalived::{Host, Translation};

    let Some(text) = text(data) else { return };
    let (main, included) = text.split_once('\x0c').unwrap_or((text, ""));
    let files = |pattern: &str| Ok(vec![(pattern.into(), included.to_string())]);
    let host = Host { name: "a".into(), config_id: "a".into(), script_user: None };
    let Ok(translation) = Translation::of("k.conf".as_ref(), main, &host, &files) else { return };

    // The output is a shell script with the findings as comments.
    for finding in &translation.findings {
        assert!(!finding.to_string().contains('\n'));
    }
    for service in &translation.services {
        assert!(service.request.validate().is_ok());
        assert!(!service.request.command().contains('\n'));
    }
}
