//! Mixed clusters: Relevo's pcs manages hosts that run upstream's pcsd, and upstream's pcs manages hosts that run Relevo's.
//! Also covers hosts that are not full members.

use crate::common::{Cluster, PASSWORD, machines, machines_with};

/// Upstream's pcs and its daemon.
const UPSTREAM: &str = "/usr/sbin/pcs";

/// Replaces Relevo's node daemon with upstream's, which consists of two programs. Upstream's `crm_mon` is used too, because
/// the daemon validates the status against the installed Pacemaker's schema, which is older than Relevo's output.
pub const THEIR_DAEMON: &str = "systemctl stop pcsd; rm /run/relevo/bin/crm_mon; \
    export RACK_ENV=production PATH=/usr/sbin:/usr/bin:/sbin:/bin; \
    cd /usr/share/pcsd; setsid /usr/share/pcsd/pcsd </dev/null >/run/ruby.log 2>&1 & \
    for i in $(seq 600); do [ -S /run/pcsd-ruby.socket ] && break; sleep 0.1; done; \
    setsid /usr/sbin/pcsd </dev/null >/run/python.log 2>&1 & \
    for i in $(seq 600); do curl -sk -o /dev/null https://127.0.0.1:2224/ && break; sleep 0.1; done";

/// Three hosts without a cluster; `None`, with a skip notice, if a prerequisite is missing.
fn hosts(name: &str) -> Option<Cluster> {
    if !test_support::has_upstream(&[UPSTREAM, "/usr/share/pcsd/pcsd"]) {
        return None;
    }
    let c = machines(name, 3)?;
    for n in 1..=3 {
        c.ok(&format!("nodo{n}"), &format!("echo hacluster:{PASSWORD} | chpasswd"));
    }
    Some(c)
}

const BOOTH_FILES: &str = "md5sum /etc/booth/booth.conf /etc/booth/booth.key";

impl Cluster {
    /// Runs a cluster's whole life cycle with one `pcs`.
    fn live_through(&self, pcs: &str) {
        let [one, two, three] = [1, 2, 3].map(|n| format!("nodo{n}.example.com addr=172.31.0.{}", 10 + n));
        let names = "nodo1.example.com nodo2.example.com nodo3.example.com";
        self.ok("nodo1", &format!("{pcs} host auth {names} -u hacluster -p {PASSWORD}"));
        let text = self.ok("nodo1", &format!("{pcs} cluster setup mixed {one} {two} --start --wait=120"));
        let has_both_daemons = self.run("nodo2", "test -S /run/pcsd-ruby.socket").0 == 0;
        assert_eq!(text.contains("Hosts do not have the same version of 'pcsd'"), has_both_daemons, "{text}");
        self.share_booth(pcs);
        self.ok("nodo1", &format!("{pcs} cluster node add {three} --start --wait=120"));
        assert_eq!(self.ok("nodo3", BOOTH_FILES), self.ok("nodo1", BOOTH_FILES));
        self.all_online();
        self.ok("nodo1", &format!("{pcs} pcsd sync-certificates"));
        let sum = |n: u8| self.ok(&format!("nodo{n}"), "md5sum < /var/lib/pcsd/pcsd.crt");
        assert!(sum(1) == sum(2) && sum(2) == sum(3), "the certificates differ");
        self.ok("nodo1", &format!("{pcs} cluster node remove nodo3.example.com"));
        self.ok("nodo3", "test ! -e /etc/corosync/corosync.conf");
        assert!(!self.ok("nodo2", "crm_mon -1").contains("nodo3"), "a node that was removed is still known");
        self.change_together(pcs);
        self.ok("nodo1", &format!("{pcs} cluster destroy --all"));
        for node in ["nodo1", "nodo2"] {
            self.ok(node, "test ! -e /etc/corosync/corosync.conf && ! pidof corosync");
        }
    }

    /// Sends the booth files to the second node and pulls them back.
    fn share_booth(&self, pcs: &str) {
        self.ok("nodo1", "pcs booth setup sites 172.31.0.101 172.31.0.102 arbitrators 172.31.0.13");
        let made = self.ok("nodo1", BOOTH_FILES);
        self.ok("nodo1", &format!("{pcs} booth sync"));
        assert_eq!(self.ok("nodo2", BOOTH_FILES), made);
        self.ok("nodo1", &format!("rm /etc/booth/booth.* && {pcs} booth pull nodo2.example.com"));
        assert_eq!(self.ok("nodo1", BOOTH_FILES), made);
    }

    /// Enables and disables SBD on two stopped nodes.
    fn switch_sbd(&self, pcs: &str) {
        // Upstream runs the program by its full path, so only the mock may be there.
        if self.run("nodo2", "test /usr/sbin/sbd -ef /run/relevo/bin/sbd").0 != 0 {
            test_support::skip!("SBD, as the hosts have no programs of their own here");
            return;
        }
        for node in ["nodo1", "nodo2"] {
            self.ok(node, include_str!("mocks/sbd.sh"));
        }
        let (status, text) = self.run("nodo1", &format!("{pcs} stonith sbd enable watchdog=/dev/none"));
        assert!(
            status == 1 && text.contains("'/dev/none' does not exist on node 'nodo2.example.com'"),
            "{text}"
        );
        self.ok("nodo1", &format!("{pcs} stonith sbd enable watchdog=/dev/mock SBD_WATCHDOG_TIMEOUT=7"));
        self.ok("nodo2", "grep -x SBD_WATCHDOG_TIMEOUT=7 /etc/default/sbd && systemctl is-enabled sbd");
        self.ok("nodo2", "grep 'auto_tie_breaker: 1' /etc/corosync/corosync.conf");
        for (question, told) in [("status", "YES | YES |  NO"), ("config", "/dev/mock")] {
            let text = self.ok("nodo1", &format!("{pcs} stonith sbd {question}"));
            assert!(text.contains(&format!("nodo2.example.com: {told}")), "{text}");
        }
        self.ok("nodo1", &format!("{pcs} stonith sbd disable"));
        assert_eq!(self.run("nodo2", "systemctl is-enabled sbd").1, "disabled\n");
        // auto_tie_breaker would prevent adding a quorum device to the running cluster.
        self.ok("nodo1", "pcs quorum update auto_tie_breaker=");
    }

    /// Changes that must reach both nodes: files, services, and the votes of a quorum device on the third host.
    fn change_together(&self, pcs: &str) {
        let on_both = |command: &str| ["nodo1", "nodo2"].map(|node| self.ok(node, command));
        for (verb, state) in [("disable", 1), ("enable", 0)] {
            self.ok("nodo1", &format!("{pcs} cluster {verb} --all"));
            for node in ["nodo1", "nodo2"] {
                assert_eq!(self.run(node, "systemctl is-enabled pacemaker").0, state, "{verb} on {node}");
            }
        }
        self.ok("nodo1", &format!("{pcs} cluster stop --all"));
        self.ok("nodo1", &format!("{pcs} quorum update wait_for_all=1"));
        on_both("grep -q 'wait_for_all: 1' /etc/corosync/corosync.conf");
        self.switch_sbd(pcs);
        self.ok("nodo1", &format!("{pcs} cluster start --all --wait=120"));
        self.ok("nodo1", &format!("{pcs} cluster sync"));

        if !test_support::has_upstream(&["/usr/bin/corosync-qnetd", "/usr/sbin/corosync-qdevice"]) {
            return;
        }
        self.ok("nodo3", "pcs qdevice setup model net --enable --start");
        self.ok("nodo1", &format!("{pcs} host auth nodo3.example.com -u hacluster -p {PASSWORD}"));
        let device = "quorum device add model net host=nodo3.example.com algorithm=ffsplit";
        self.ok("nodo1", &format!("{pcs} {device}"));
        on_both(
            "grep -q 'algorithm: ffsplit' /etc/corosync/corosync.conf && systemctl is-active corosync-qdevice",
        );
        self.until("the device votes", |c| {
            c.run("nodo2", "corosync-quorumtool -s").1.contains("Total votes:      3")
        });
        self.ok("nodo1", &format!("{pcs} quorum device remove"));
        on_both("! grep -q ffsplit /etc/corosync/corosync.conf && ! systemctl is-active corosync-qdevice");
    }
}

#[test]
fn our_pcs_manages_hosts_with_upstream_pcsd() {
    let Some(c) = hosts("theirs") else { return };
    c.ok("nodo2", THEIR_DAEMON);
    c.live_through("pcs");
}

#[test]
fn upstream_pcs_manages_hosts_with_our_pcsd() {
    let Some(c) = hosts("ours") else { return };
    c.live_through(&format!("PATH=/usr/sbin:/usr/bin:/sbin:/bin {UPSTREAM}"));
}

#[test]
fn pcs_0_12_manages_hosts_with_our_pcsd() {
    let pcs = concat!(env!("CARGO_TARGET_TMPDIR"), "/../pacemaker-3/bin/pcs");
    if !test_support::has_upstream(&[pcs]) {
        return;
    }
    let Some(c) = hosts("newer") else { return };
    c.live_through(&format!("PATH=/usr/sbin:/usr/bin:/sbin:/bin {pcs}"));
}

/// Debian's Pacemaker executes the requests of Relevo's tools, which understand its replies.
#[test]
fn our_tools_work_with_upstream_pacemaker() {
    if !test_support::has_upstream(&["/usr/sbin/pacemakerd", UPSTREAM]) {
        return;
    }
    let Some(c) = machines_with("managers", 2, lab::Stack::Upstream) else { return };
    for node in ["nodo1", "nodo2"] {
        c.ok(node, &format!("echo hacluster:{PASSWORD} | chpasswd"));
    }
    let list = "nodo1.example.com addr=172.31.0.11 nodo2.example.com addr=172.31.0.12";
    c.until("pcsd answers", |c| {
        c.run("nodo1", &format!("pcs host auth {list} -u hacluster -p {PASSWORD}")).0 == 0
    });
    c.ok("nodo1", &format!("pcs cluster setup c1 {list} transport udp --force"));
    c.ok("nodo1", "pcs cluster start --all --wait=120");
    c.ok("nodo1", "pcs property set stonith-enabled=false");
    c.ok("nodo1", "pcs resource create A ocf:pacemaker:Dummy --wait=60");
    let ours = |line: &str| c.ok("nodo1", &format!("{} {line}", env!("CARGO_BIN_EXE_relevo")));
    let counts = |c: &Cluster| c.ok("nodo1", "crm_mon -1f").contains("fail-count=");
    let place = ours("crm_resource --locate -r A");
    let node = place.trim().rsplit(' ').next().unwrap().to_string();
    for cleanup in ["--cleanup -r A --operation asyncmon", "--refresh"] {
        let fail = format!("{} crm_resource --fail -r A -N {node}", env!("CARGO_BIN_EXE_relevo"));
        c.until("the node knows it", |c| c.run("nodo1", &fail).0 == 0);
        c.until("the failure counts", counts);
        ours("crm_resource --cleanup -r A --operation monitor --interval 10s");
        assert!(counts(&c), "another operation was named");
        ours(&format!("crm_resource {cleanup}"));
        c.until("it is forgotten", |c| !counts(c));
    }
    ours("crm_attribute -n x -N nodo2.example.com -l reboot -v 3 --wait=cluster");
    assert!(ours("attrd_updater -n x -Q -A").contains("host=\"nodo2.example.com\" value=\"3\""));
    // A patch with a comment, created by Relevo and applied by upstream.
    c.ok("nodo1", "cibadmin -Q > /root/a; sed 's/<resources>/<resources><!-- seen -->/' /root/a > /root/b");
    c.run("nodo1", &format!("{} crm_diff -u -o /root/a -n /root/b > /root/p", env!("CARGO_BIN_EXE_relevo")));
    c.ok("nodo1", "cibadmin --patch -x /root/p");
    assert!(c.ok("nodo2", "cibadmin -Q -l").contains("<!-- seen -->"));
}

/// A mock service manager for a host with pacemaker_remote installed; it logs the requests that it receives.
const REMOTE_SERVICE: &str = r#"mount -t tmpfs none /etc/systemd/system && touch /etc/systemd/system/pacemaker_remote.service
rm /run/relevo/bin/systemctl; cat > /run/relevo/bin/systemctl <<'X'
#!/bin/sh
case "$*" in *pacemaker_remote*) echo "$1" >> /run/asked; case "$1" in is-*) exit 3;; esac; exit 0;; esac
exec /run/relevo/relevo systemctl "$@"
X
chmod +x /run/relevo/bin/systemctl"#;

/// A `systemctl` in `/run/own` that answers every query about pacemaker_remote with the variable `REMOTE`.
const RUNNING_REMOTE_SERVICE: &str = r#"touch /run/systemd/system/pacemaker_remote.service; mkdir /run/own
cat > /run/own/systemctl <<'X'
#!/bin/sh
verb=$1; shift
for unit; do
    if [ $unit = pacemaker_remote ]; then echo $REMOTE; else /run/relevo/relevo systemctl $verb $unit; fi
done
X
chmod +x /run/own/systemctl"#;

#[test]
fn remote_nodes_are_prepared_and_released() {
    let Some(c) = machines("remote", 3) else { return };
    for n in 1..=3 {
        c.ok(&format!("nodo{n}"), &format!("echo hacluster:{PASSWORD} | chpasswd"));
    }
    c.ok(
        "nodo1",
        &format!(
            "pcs host auth nodo1.example.com nodo2.example.com nodo3.example.com -u hacluster -p {PASSWORD}"
        ),
    );
    c.ok("nodo1", "pcs cluster setup far nodo1.example.com nodo2.example.com --start --wait=60");

    c.refused("pcs cluster node add-remote nodo2.example.com", "'nodo2.example.com' already exists");
    c.refused("pcs cluster node add-remote nodo3.example.com", "services not installed: 'pacemaker_remote'");

    c.ok("nodo3", REMOTE_SERVICE);
    c.ok("nodo1", "pcs cluster node add-remote nodo3.example.com reconnect_interval=20");
    let key = "md5sum < /etc/pacemaker/authkey";
    assert_eq!(c.ok("nodo1", key), c.ok("nodo3", key));
    let asked = c.ok("nodo3", "cat /run/asked");
    assert!(asked.contains("start\n") && asked.contains("enable\n"), "{asked}");
    c.ok("nodo1", "pcs cluster node remove-remote nodo3.example.com");
    c.ok("nodo3", "test ! -e /etc/pacemaker/authkey && grep -q stop /run/asked");
    assert!(!c.ok("nodo1", "cibadmin -Q -o configuration").contains("nodo3"));
    // The key must exist, so that it can be copied to a skipped host later.
    c.ok("nodo1", "rm /etc/pacemaker/authkey && pcs cluster node add-remote away 172.31.0.99 --skip-offline");
    assert_eq!(c.ok("nodo1", key), c.ok("nodo2", key));
    c.ok("nodo1", "pcs cluster node remove-remote away --skip-offline");

    let nodes = c.ok("nodo1", "pcs status nodes corosync --corosync_conf /etc/corosync/corosync.conf");
    assert!(nodes.contains("Online: nodo1.example.com nodo2.example.com"), "{nodes}");

    // pacemaker_remote must not run on a full cluster node, so the status reports it if it does.
    c.ok("nodo1", RUNNING_REMOTE_SERVICE);
    assert!(!c.ok("nodo1", "REMOTE=inactive PATH=/run/own:$PATH pcs status").contains("pacemaker_remote"));
    let text = c.ok("nodo1", "REMOTE=active PATH=/run/own:$PATH pcs status");
    assert!(text.contains("\n  pacemaker_remote: active/disabled\n  pcsd: active/"), "{text}");
    c.ok("nodo1", "rm /run/systemd/system/pacemaker_remote.service");

    // One unresponsive daemon must not leave other nodes half stopped.
    c.ok("nodo2", "systemctl stop pcsd");
    let (status, text) = c.run("nodo1", "pcs cluster stop --all");
    assert_eq!(status, 1, "{text}");
    c.ok("nodo1", "! pidof corosync");

    // Destroying the cluster also releases its remote nodes.
    c.ok("nodo2", "systemctl start pcsd");
    c.until("both run again", |c| c.run("nodo1", "pcs cluster start --all --wait=60").0 == 0);
    c.ok("nodo1", "pcs cluster node add-remote nodo3.example.com && pcs cluster destroy --all");
    c.ok("nodo3", "test ! -e /etc/pacemaker/authkey");
}
