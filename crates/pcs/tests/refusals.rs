//! What pcs 0.12.3 refuses although its recorded calls do not show it. The file stays as it was.

#![allow(clippy::unwrap_used, reason = "a test says what it expects by panicking")]
#![allow(clippy::disallowed_methods, reason = "tests make their own files")]

use pcs::context::Paths;
use pcs::report::Kept;

const CONF: &str = "totem {\ncluster_name: c\ntransport: knet\n}\nnodelist {\n\
    node {\nring0_addr: 127.0.0.1\nname: n1\nnodeid: 1\n}\nnode {\nring0_addr: 127.0.0.2\nname: n2\nnodeid: 2\n}\n}\n\
    quorum {\nprovider: corosync_votequorum\ndevice {\nmodel: net\nnet {\nhost: q\nalgorithm: lms\ntie_breaker: 2\n}\n}\n}\n";
const CIB: &str = "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'><configuration><crm_config/>\
    <nodes/><resources><group id='G'><primitive id='A' class='ocf' provider='pacemaker' type='Dummy'/></group></resources>\
    <constraints><rsc_location id='l' rsc='G' node='n1' score='-INFINITY'/></constraints></configuration><status/></cib>";

#[test]
fn nothing_is_changed_by_what_is_refused() {
    let path = std::env::temp_dir().join(format!("relevo-refusals-{}", std::process::id()));
    let strange = CONF.replace("knet", "iba");
    for (content, line, told) in [
        (CIB, "resource group add H A", "Unable to move resource 'A' as it would leave group 'G' empty."),
        (CIB, "resource delete A --no-stop", "Only one of '--no-stop', '-f' can be used"),
        (CONF, "cluster node remove n2", "Node 'n2' with id '2' is used as a tie breaker"),
        (CONF, "quorum device update heuristics exec_a=${X}", "invalid option value"),
        (CONF, "cluster setup c n{ addr=127.0.0.1 --overwrite", "node name"),
        (CONF, "cluster setup c n addr=127.0.0.1 --overwrite --start", "Cannot specify any of '--enable'"),
        (&strange, "cluster config update totem token=5000", "Transport 'iba' currently configured"),
    ] {
        std::fs::write(&path, content).unwrap();
        let option = if content == CIB { "-f" } else { "--corosync_conf" };
        let words = [option, path.to_str().unwrap()].into_iter().chain(line.split(' '));
        let paths = Paths { known_hosts: path.with_extension("hosts"), ..Paths::default() };
        let mut kept = Kept::default();
        let status = pcs::run(&words.map(str::to_string).collect::<Vec<_>>(), paths, &mut kept);
        let said = format!("{:?}", kept.0);
        assert!(status == 1 && said.contains(told), "{line}\n{said}");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), content, "{line}");
    }
    std::fs::remove_file(path).unwrap();
}
