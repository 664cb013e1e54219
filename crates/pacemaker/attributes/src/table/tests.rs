use super::*;

fn update(name: &str, value: Option<&str>) -> Update {
    let (name, value) = (name.into(), value.map(str::to_string));
    Update { name, value, node: "n1".into(), node_id: "1".into(), ..Update::default() }
}

fn delayed(task: Task, value: Option<&str>, delay_ms: u64) -> Update {
    Update { task, delay_ms: Some(delay_ms), ..update("link", value) }
}

fn writer() -> Attributes {
    let mut attributes = Attributes::new();
    attributes.set_writer(true);
    attributes
}

fn set(attributes: &mut Attributes, now_ms: u64, update: &Update) {
    attributes.handle_timeout(now_ms);
    attributes.apply(now_ms, update, Source::Update);
}

/// The values of the next write; `-` is a deletion.
fn written(attributes: &mut Attributes) -> Vec<String> {
    let Some(status) = attributes.poll_write() else { return Vec::new() };
    let pairs = status.document().root_element().descendants().filter(|pair| pair.name() == "nvpair");
    pairs.map(|pair| pair.attr("value").unwrap_or("-").to_string()).collect()
}

#[test]
fn a_new_writer_deletes_the_former_values_of_a_node_that_has_returned() {
    let first_write = |has_returned: bool| {
        let mut attributes = Attributes::new();
        set(&mut attributes, 0, &update("score", Some("10")));
        set(&mut attributes, 0, &update("shutdown", Some("1800000000")));
        attributes.remove_node("n1");
        if has_returned {
            set(&mut attributes, 0, &update("score", Some("5")));
        }

        attributes.set_writer(true);
        written(&mut attributes)
    };

    assert_eq!(first_write(true), ["-", "5"]);
    assert!(first_write(false).is_empty(), "a node that was removed must not reappear in the status");
}

#[test]
fn the_writer_writes_each_change_once() {
    let mut attributes = Attributes::new();
    set(&mut attributes, 0, &update("#feature-set", Some("3.16.1")));
    assert!(written(&mut attributes).is_empty());
    attributes.set_writer(true);
    let want = "<status><node_state id=\"1\"><transient_attributes id=\"1\"><instance_attributes id=\"status-1\">\
        <nvpair id=\"status-1-.feature-set\" name=\"#feature-set\" value=\"3.16.1\"/>\
        </instance_attributes></transient_attributes></node_state></status>";
    assert_eq!(attributes.poll_write().unwrap().document().to_text(), want);
    set(&mut attributes, 0, &update("#feature-set", Some("3.16.1")));
    assert!(written(&mut attributes).is_empty());
    set(&mut attributes, 0, &update("#feature-set", None));
    assert_eq!(written(&mut attributes), ["-"]);
}

#[test]
fn a_replaced_status_section_gets_the_old_value_while_a_delay_runs() {
    let mut attributes = writer();
    set(&mut attributes, 0, &delayed(Task::Both, Some("up"), 5_000));
    set(&mut attributes, 6_000, &delayed(Task::Both, Some("down"), 5_000));
    assert_eq!(written(&mut attributes), ["up"]);
    attributes.write_again();
    assert_eq!(written(&mut attributes), ["up"]);
    attributes.set_writer(false);
    attributes.write_again();
    assert!(written(&mut attributes).is_empty());
}

#[test]
fn each_change_restarts_the_delay() {
    let mut attributes = writer();
    for (now_ms, value) in [(0, "1"), (4_000, "2"), (8_000, "3")] {
        set(&mut attributes, now_ms, &delayed(Task::Both, Some(value), 5_000));
        assert!(written(&mut attributes).is_empty());
    }
    set(&mut attributes, 12_000, &delayed(Task::Both, Some("3"), 5_000));
    assert_eq!(attributes.poll_timeout(), Some(13_000));
    attributes.handle_timeout(13_000);
    assert_eq!(written(&mut attributes), ["3"]);
    let published: Vec<_> = std::iter::from_fn(|| attributes.poll_published()).map(|c| c.new).collect();
    assert_eq!(published, [Some("3".to_string())]);
}

#[test]
fn a_different_delay_writes_at_once_and_keeps_the_value() {
    let mut attributes = writer();
    set(&mut attributes, 0, &delayed(Task::Delay, None, 1_000));
    assert_eq!(attributes.definition("link"), None);
    set(&mut attributes, 0, &delayed(Task::Value, Some("up"), 60_000));
    set(&mut attributes, 1, &delayed(Task::Value, Some("down"), 0));
    assert!(written(&mut attributes).is_empty(), "a plain update does not change the delay");
    set(&mut attributes, 2, &delayed(Task::Delay, None, 1_000));
    assert_eq!(written(&mut attributes), ["down"]);
    assert_eq!((attributes.value("link", "n1"), attributes.poll_timeout()), (Some("down"), None));
}

#[test]
fn the_first_update_decides_privacy_and_set() {
    let mut attributes = writer();
    let private = Definition { is_private: true, ..Definition::default() };
    set(&mut attributes, 0, &Update { definition: private.clone(), ..update("secret", Some("1")) });
    set(&mut attributes, 0, &update("secret", Some("2")));
    assert!(written(&mut attributes).is_empty());
    let load = Definition { set: Some("load".into()), set_type: SetType::Utilization, is_private: false };
    set(&mut attributes, 0, &Update { definition: load, ..update("cpu", Some("1")) });
    set(&mut attributes, 0, &Update { definition: private, ..update("cpu", Some("2")) });
    let text = attributes.poll_write().unwrap().document().to_text();
    assert!(
        text.contains("<utilization id=\"load\"><nvpair id=\"load-cpu\" name=\"cpu\" value=\"2\"/>"),
        "{text}"
    );
}

#[test]
fn a_table_does_not_undo_an_update_that_overtook_it() {
    let mut attributes = Attributes::new();
    let mut apply = |value: &str, source| {
        attributes.apply(0, &update("a", Some(value)), source);
        attributes.value("a", "N1").unwrap().to_string()
    };
    assert_eq!(apply("saved", Source::Saved), "saved");
    assert_eq!(apply("peer", Source::Peer), "peer");
    assert_eq!(apply("saved", Source::Saved), "peer");
    assert_eq!(apply("own", Source::Owner), "own");
    assert_eq!(apply("peer", Source::Peer), "own");
    assert_eq!(apply("new", Source::Update), "new");
    assert_eq!(apply("own", Source::Owner), "new");
    attributes.begin_round();
    assert!(attributes.apply(0, &update("a", Some("peer")), Source::Peer).is_some());
}

#[test]
fn a_change_costs_the_same_among_many_attributes() {
    let visits = |count: usize| {
        let mut table = writer();
        (0..count).for_each(|number| set(&mut table, 0, &update(&format!("a{number}"), Some("1"))));
        assert_eq!(written(&mut table).len(), count, "changes that come together are written together");
        let before = table.visits;
        set(&mut table, 0, &update("a3", Some("2")));
        table.set_writer(true);
        assert_eq!(written(&mut table), ["2"]);
        table.visits - before
    };
    assert_eq!(visits(10_000), visits(10));
}

#[test]
fn attributes_are_incremented_and_cleared() {
    let mut attributes = Attributes::new();
    let count = "fail-count-a#monitor_10";
    assert_eq!(attributes.expand(count, "n1", "value++"), "1");
    for name in [count, "fail-count-a", "last-failure-ab#start_0"] {
        set(&mut attributes, 0, &update(name, Some("1")));
    }
    assert_eq!(attributes.expand(count, "n1", "value+=5"), "6");
    assert_eq!(attributes.expand(count, "n1", "value+=INFINITY"), "1000000");
    assert_eq!(attributes.expand("x", "n1", "INFINITY"), "INFINITY");
    assert_eq!(attributes.failure_names(Some("a"), None), ["fail-count-a", count]);
    assert_eq!(
        attributes.failure_names(None, Some(("start", 0))),
        ["fail-count-a", "last-failure-ab#start_0"]
    );
    attributes.remove_node("N1");
    assert_eq!(attributes.value(count, "n1"), None);
}
