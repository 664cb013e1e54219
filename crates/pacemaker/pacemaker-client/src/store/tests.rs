use super::*;

fn state(epoch: u32) -> State {
    let text =
        format!("<cib admin_epoch='0' epoch='{epoch}' num_updates='0'><configuration/><status/></cib>");
    let lineage = cib::Lineage::parse("ancestors=05");
    State { cib: Document::parse(&text).unwrap(), lineage, base: None }
}

fn epoch(loaded: Loaded) -> String {
    let epoch = |state: State| state.cib.attr(state.cib.root(), "epoch").unwrap().to_string();
    match loaded {
        Loaded::Current(state) => format!("current {}", epoch(state)),
        Loaded::History(state, _) => format!("history {}", epoch(state)),
        Loaded::Nothing => "nothing".into(),
        Loaded::Unusable(_) => "unusable".into(),
    }
}

/// `tests/stored` in the relevo crate holds files written by an earlier release.
#[test]
fn the_directory_of_a_former_release_is_used() {
    let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../relevo/tests/stored/cib");
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path().join("cib"), None);
    fs::create_dir_all(&store.directory).unwrap();
    for entry in fs::read_dir(stored).unwrap().flatten() {
        fs::copy(entry.path(), store.path(&entry.file_name().into_string().unwrap())).unwrap();
    }
    let has_address = |state: &State| state.cib.to_text().contains("id=\"CLUSTER_IP\"");
    let Loaded::Current(state) = store.load() else { panic!("cib.xml is refused") };
    assert!(has_address(&state));
    store.save(&State { cib: Document::parse("<cib epoch='9'/>").unwrap(), ..state }).unwrap();
    fs::write(store.path("cib.xml"), "damaged").unwrap();
    let Loaded::History(state, _) = store.load() else { panic!("the state before is not found") };
    assert!(has_address(&state));
}

#[test]
fn the_newest_state_comes_back() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path().join("cib"), None);
    assert_eq!(epoch(store.load()), "nothing");
    for n in 1..=3 {
        store.save(&state(n)).unwrap();
    }
    let Loaded::Current(found) = store.load() else { panic!("nothing is there") };
    assert_eq!((found.lineage, found.cib.to_text()), (state(3).lineage, state(3).cib.to_text()));
    let mode = fs::metadata(store.path("cib.xml")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
}

#[test]
fn a_damaged_state_is_replaced_by_the_one_before() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path().join("cib"), None);
    for n in 1..=3 {
        store.save(&state(n)).unwrap();
    }
    fs::write(store.path("cib.xml"), "<cib epoch='9'>").unwrap();
    assert_eq!(epoch(store.load()), "history 2");
    fs::write(store.path("cib.xml"), "<cib epoch='9'/>").unwrap();
    assert_eq!(epoch(store.load()), "history 2");
    fs::remove_file(store.path("cib.xml.sig")).unwrap();
    assert_eq!(epoch(store.load()), "current 9");
}

#[test]
fn the_newest_backup_is_found_after_the_counter_wraps() {
    for saved in [99, 100, 101, 102, 150, 201] {
        let scratch = tempfile::tempdir().unwrap();
        let store = Store::new(scratch.path().join("cib"), None);
        fs::create_dir_all(&store.directory).unwrap();
        for n in 1..=saved {
            let text = cib::to_file(&state(n).cib, &state(n).lineage);
            fs::write(store.path(&format!("cib-{}.raw", (n - 1) % HISTORY)), text).unwrap();
        }
        fs::write(store.path("cib.last"), format!("{}\n", saved % HISTORY)).unwrap();
        fs::write(store.path("cib.xml"), "damaged").unwrap();
        assert_eq!(epoch(store.load()), format!("history {saved}"));
    }
}

#[test]
fn the_newest_earlier_state_is_found_without_the_counter_file() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path().join("cib"), None);
    for n in 1..=130 {
        store.save(&state(n)).unwrap();
    }
    fs::write(store.path("cib.last"), "").unwrap();
    fs::write(store.path("cib.xml"), "damaged").unwrap();
    assert_eq!(epoch(store.load()), "history 129");
    for n in [131, 132] {
        fs::remove_file(store.path("cib.last")).unwrap();
        store.save(&state(n)).unwrap();
    }
    fs::write(store.path("cib.xml"), "damaged").unwrap();
    assert_eq!(epoch(store.load()), "history 131");
}

#[test]
fn a_power_cut_before_the_signature_was_written_loses_nothing() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path().join("cib"), None);
    store.save(&state(1)).unwrap();
    let old_signature = fs::read(store.path("cib.xml.sig")).unwrap();
    store.save(&state(2)).unwrap();
    fs::write(store.path("cib.xml.sig"), old_signature).unwrap();
    assert_eq!(epoch(store.load()), "current 2");
}

#[test]
fn files_of_earlier_releases_open_and_get_their_owner_and_modes() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path().join("cib"), None);
    let text = state(4).cib.to_pretty();
    fs::create_dir_all(&store.directory).unwrap();
    fs::write(store.path("cib.xml"), &text).unwrap();
    fs::write(store.path("cib.xml.sig"), state(4).cib.digest_on_disk()).unwrap();
    // Only root may change a file's owner, but any user may set it to themselves.
    let own = fs::metadata(&store.directory).unwrap();
    store.owner = Some((own.uid(), own.gid()));
    store.fix_ownership().unwrap();
    assert_eq!(own.mode() & 0o777, 0o755, "as it was");
    assert_eq!(fs::metadata(&store.directory).unwrap().mode() & 0o777, DIRECTORY_MODE);
    let Loaded::Current(found) = store.load() else { panic!("the file is good") };
    assert_eq!(found.lineage, cib::Lineage::default());
}

#[test]
fn a_new_lineage_alone_adds_no_history_entry() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path().join("cib"), None);
    let mut state = state(1);
    store.save(&state).unwrap();
    state.lineage = cib::Lineage::parse("ancestors=06");
    store.save(&state).unwrap();
    assert!(matches!(store.load(), Loaded::Current(found) if found.lineage == state.lineage));
    assert!(store.history_numbers().is_empty());
}

#[test]
fn a_failed_write_leaves_the_old_state() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path().join("cib"), None);
    store.save(&state(1)).unwrap();
    fs::create_dir(store.path(".cib.xml.new")).unwrap();
    assert!(store.save(&state(2)).is_err());
    assert_eq!(epoch(store.load()), "current 1");
}

#[test]
fn only_the_newest_superseded_changes_are_kept() {
    let scratch = tempfile::tempdir().unwrap();
    let store = Store::new(scratch.path().join("cib"), None);
    let version = cib::Version::default();
    for n in 1..=12 {
        let base = Arc::new(state(1).cib);
        let lost = Lost { base, ours: state(n).cib, winner: "n2".into(), version };
        assert_eq!(store.keep(&lost).unwrap(), Note(n));
    }
    let kept = fs::read_dir(&store.directory).unwrap().count();
    assert_eq!(kept, 2 * MAX_NOTES);
    assert!(fs::read_to_string(store.path(&Note(12).file())).unwrap().contains("epoch=\"12\""));
}

#[test]
fn a_change_through_the_file_backend_survives_the_next_start() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path(), None);
    store.save(&state(1)).unwrap();
    store.save(&state(2)).unwrap();

    crate::write_document(&store.path("cib.xml"), &state(3).cib).unwrap();
    assert_eq!(epoch(store.load()), "current 3");

    // Upstream's daemon knows only the signature.
    let stored = crate::read_document(&store.path("cib.xml")).unwrap();
    assert!(stored.has_digest_on_disk(&fs::read_to_string(store.path("cib.xml.sig")).unwrap()));

    fs::write(store.path("cib.xml"), "damaged").unwrap();
    assert_eq!(epoch(store.load()), "history 2");
}

#[test]
fn an_ordinary_file_named_like_the_stored_cib_gets_no_signature() {
    let scratch = tempfile::tempdir().unwrap();
    crate::write_document(&scratch.path().join("cib.xml"), &state(1).cib).unwrap();
    assert_eq!(fs::read_dir(scratch.path()).unwrap().count(), 1);
}

#[test]
fn a_rejected_file_is_kept_and_reported() {
    let scratch = tempfile::tempdir().unwrap();
    let mut store = Store::new(scratch.path(), None);
    store.save(&state(1)).unwrap();
    store.save(&state(2)).unwrap();
    assert_eq!(crate::discarded::rejected_cib_in(scratch.path()), None);

    let edited = state(7).cib.to_pretty();
    fs::write(store.path("cib.xml"), &edited).unwrap();
    let Loaded::History(earlier, rejection) = store.load() else { panic!("the edit was accepted") };
    store.keep_rejected(&rejection).unwrap();
    store.save(&earlier).unwrap();

    let reported = crate::discarded::rejected_cib_in(scratch.path()).unwrap();
    assert_eq!(fs::read_to_string(&reported.file).unwrap(), edited);
    assert!(fs::read_to_string(reported.fallback.unwrap()).unwrap().contains("epoch=\"1\""));
}

#[test]
fn a_start_without_any_usable_file_is_reported() {
    let scratch = tempfile::tempdir().unwrap();
    let store = Store::new(scratch.path(), None);
    fs::write(store.path("cib-0.raw"), "damaged").unwrap();

    let Loaded::Unusable(rejection) = store.load() else { panic!("a file was accepted") };
    store.keep_rejected(&rejection).unwrap();
    assert_eq!(crate::discarded::rejected_cib_in(scratch.path()).unwrap().fallback, None);
}
