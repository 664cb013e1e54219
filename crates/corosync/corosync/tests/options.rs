//! Ring options compared with Debian's daemon: unlisted addresses, expected votes set at run time, many links, and
//! configurations that prevent a start. In the names of rings, `o` is Relevo's daemon and `d` is Debian's.

use std::path::Path;
use std::time::Duration;

use crate::ring::{OURS, Ring};
use base::NodeId;
use totem::RingId;
use totem::wire::{Header, MergeDetect, Packet, encode};

fn ring_id(ring: &Ring, node: usize) -> String {
    let text = ring.tool(node, "corosync-quorumtool", "");
    text.lines().find(|line| line.starts_with("Ring ID")).unwrap_or("").to_owned()
}

/// An unlisted host tells node 1 about another ring that contains node 2.
fn stranger_speaks(ring: &Ring) {
    let merge = MergeDetect { system_from: NodeId(2), ring: RingId { rep: NodeId(2), seq: 1 << 20 } };
    let bytes = encode(Header::native(NodeId(2), 0), &Packet::MergeDetect(merge), &[]);
    let text: String = bytes.iter().map(|byte| format!("\\x{byte:02x}")).collect();
    let line = format!("printf '{text}' > /dev/udp/{}/5405", ring.first_address(1));
    let status = ring.on_the_wire(Path::new("/bin/bash")).args(["-c", &line]).status().unwrap();
    assert!(status.success(), "{line}");
}

/// In both daemons, a message from an unlisted host causes a new ring only if the configuration accepts such hosts.
#[test]
fn unlisted_addresses() {
    for kinds in ["oo", "dd"] {
        for (setting, is_heard) in
            [("", false), ("\n block_unlisted_ips: yes", false), ("\n block_unlisted_ips: no", true)]
        {
            let totem = format!(" transport: udpu\n token: 1000{setting}");
            let Some(mut ring) = Ring::new(kinds, 1, &totem) else { return };
            ring.up();
            let before = ring_id(&ring, 1);
            assert!(!before.is_empty());
            stranger_speaks(&ring);
            if is_heard {
                ring.until("the ring is another one", |ring| {
                    let now = ring_id(ring, 1);
                    !now.is_empty() && now != before
                });
                ring.wait_members(&[1, 2], &[1, 2]);
            } else {
                std::thread::sleep(Duration::from_millis(1500));
                assert_eq!(ring_id(&ring, 1), before, "{kinds}{setting}");
            }
        }
    }
}

/// `corosync-quorumtool -e` on either daemon applies to both, and is refused if quorum would be lost.
#[test]
fn expected_votes_at_run_time() {
    for kinds in ["od", "do", "oo"] {
        let Some(mut ring) = Ring::new(kinds, 1, " transport: udpu") else { return };
        ring.up();
        let votes = |ring: &Ring, node: usize, what: &str| {
            let text = ring.tool(node, "corosync-quorumtool", "");
            let line = text.lines().find(|line| line.starts_with(what)).unwrap_or("").to_owned();
            line.split_whitespace().filter_map(|word| word.parse::<u32>().ok()).next()
        };
        let debian = Path::new("/usr/sbin/corosync-quorumtool").exists();
        // With five expected votes the two nodes would lose quorum, so the value stays at three.
        for (node, asked, number) in [(1, 3, 3), (2, 5, 3), (1, 5, 3), (2, 2, 2), (1, 3, 3), (1, 2, 2)] {
            if debian && node == 2 {
                ring.shell(node, &format!("/usr/sbin/corosync-quorumtool -e {asked}"));
            } else {
                ring.tool(node, "corosync-quorumtool", &format!("-e {asked}"));
            }
            if asked != number {
                std::thread::sleep(Duration::from_millis(300));
            }
            ring.until(&format!("{kinds}: {number} votes are expected on both"), |ring| {
                ring.nodes().all(|node| {
                    votes(ring, node, "Expected votes:") == Some(number)
                        && votes(ring, node, "Quorum:") == Some(2)
                })
            });
        }
        for node in ring.nodes() {
            let text = ring.tool(node, "corosync-quorumtool", "");
            assert!(text.lines().any(|line| line.starts_with("Quorate:") && line.ends_with("Yes")), "{text}");
        }
    }
}

/// Four and eight links with Debian's daemon: all come up, messages flow, and one link is enough.
#[test]
fn many_links() {
    for (kinds, links) in [("od", 4), ("do", 8)] {
        let Some(mut ring) = Ring::new(kinds, links, "") else { return };
        ring.up();
        ring.until("all links are up", |ring| {
            ring.nodes().all(|node| {
                let text = ring.tool(node, "corosync-cfgtool", "-s");
                text.matches("LINK ID").count() == links && !text.contains("disconnected")
            })
        });
        ring.load(30, 200_000, 1000);
        let load = ring.begin_load(100, 3000, 60_000);
        for link in 1..links {
            ring.set_cable(2, link, false);
        }
        load.end(&ring);
    }
}

/// Keys of Corosync 1 and 2 do not prevent a start. The log says what effect they have.
#[test]
fn keys_of_earlier_releases() {
    let totem = " transport: udpu\n rrp_problem_count_threshold: 10\n}\ncompatibility: whitetank\n\
                 amf {\n mode: disabled\n}\n\
                 logging {\n to_stderr: on\n logger_subsys {\n  subsys: AMF\n  tags: enter|leave\n }\n}\ntotem {";
    for kinds in ["oo", "do"] {
        let Some(mut ring) = Ring::new(kinds, 1, totem) else { return };
        ring.up();
        for key in [
            "compatibility",
            "totem.rrp_problem_count_threshold",
            "logging.logger_subsys.AMF.tags",
            "amf.mode",
        ] {
            let line =
                format!("grep 'notice.*{key} in corosync.conf has no effect' /var/log/corosync/corosync.log");
            assert!(!ring.shell(2, &line).is_empty(), "{key}\n{}", ring.logs());
        }
    }
}

/// The exit statuses of a check and of a start, on a configuration that `sed` has changed.
fn statuses(ring: &Ring, program: &str, change: &str) -> [String; 2] {
    let line = format!("sed '{change}' /etc/corosync/corosync.conf > /run/changed.conf");
    assert_eq!(ring.shell(1, &line), "");
    ["-t", "-f"].map(|option| {
        let line = format!("timeout 10 {program} {option} -c /run/changed.conf > /run/said 2>&1; echo $?");
        ring.shell(1, &line).trim().to_owned()
    })
}

/// An invalid configuration makes the daemon and its check exit with the same status as Debian's.
#[test]
fn exit_statuses_of_wrong_configurations() {
    let Some(ring) = Ring::new("o", 1, " token: 1000") else { return };
    let debian = "/usr/sbin/corosync";
    for (change, status) in [
        ("s/to_syslog: no/to_syslog: perhaps/", "7"),
        ("s/timestamp: hires/timestamp: later/", "7"),
        ("s/timestamp: hires/logger_subsys {\\n subsys: CPG\\n debug: some\\n }/", "7"),
        ("s/timestamp: hires/logger_subsys {\\n debug: on\\n }/", "8"),
        ("s/token: 1000/token: long/", "8"),
        ("s/ logfile: .*/ logfile: \\/run\\/nothing\\/here\\/log/", "7"),
        ("s/ logfile: .*/ logfile: \\/run/", "7"),
        ("s/system {/system {\\n state_dir: \\/nothing/", "16"),
        ("s/system {/system {\\n state_dir: \\/etc\\/passwd/", "16"),
    ] {
        let ours = statuses(&ring, OURS, change);
        assert_eq!(ours, [status; 2], "{change}: {}", ring.shell(1, "cat /run/said"));
        if Path::new(debian).exists() {
            assert_eq!(statuses(&ring, debian, change), ours, "{change}: {}", ring.shell(1, "cat /run/said"));
        }
    }
    // Debian's check does not notice this one.
    let cannot_write = "s/system {/system {\\n state_dir: \\/proc/";
    assert_eq!(statuses(&ring, OURS, cannot_write), ["21"; 2], "{}", ring.shell(1, "cat /run/said"));
    if Path::new(debian).exists() {
        assert_eq!(statuses(&ring, debian, cannot_write), ["0", "21"]);
    }
    assert_eq!(
        ring.shell(1, &format!("{OURS} -t; ls /var/lib/corosync")).lines().count(),
        1,
        "no file is left"
    );
}

/// A file with which Debian's daemon starts must not keep a node down.
#[test]
fn a_misplaced_key_does_not_prevent_the_start() {
    let Some(mut ring) = Ring::new("do", 1, " knet_ping_timeout: 5000\n hold: 0") else { return };
    ring.up();
    assert!(!ring.shell(2, "grep 'warning.*knet_ping_timeout' /var/log/corosync/corosync.log").is_empty());
    assert!(ring.shell(2, &format!("{OURS} -t 2>&1; echo $?")).ends_with("8\n"));
}

/// Addresses are shown by name where they resolve, in both Debian's tool and Relevo's.
#[test]
fn names_of_further_links() {
    let Some(mut ring) = Ring::new("oo", 3, "") else { return };
    let known = format!("{} first\\n10.71.0.11 second.example.com second\\n", ring.first_address(1));
    let line = format!(
        "printf '{known}' > /run/hosts; echo 'hosts: files' > /run/switch; \
         mount --bind /run/hosts /etc/hosts; mount --bind /run/switch /etc/nsswitch.conf"
    );
    assert_eq!(ring.shell(1, &line), "");
    ring.up();
    for (options, own) in [
        ("-l -a", "w1, second.example.com, 10.72.0.11 (local)"),
        ("-l -a -i", "10.70.0.11, 10.71.0.11, 10.72.0.11 (local)"),
        ("-l -i", "10.70.0.11 (local)"),
        ("-l", "w1 (local)"),
    ] {
        let ours = ring.tool(1, "corosync-quorumtool", options);
        let line = ours.lines().find(|line| line.ends_with("(local)")).unwrap_or("");
        assert_eq!(line.split_whitespace().skip(2).collect::<Vec<_>>().join(" "), own, "{options}");
        if Path::new("/usr/sbin/corosync-quorumtool").exists() {
            let theirs = ring.shell(1, &format!("/usr/sbin/corosync-quorumtool {options}"));
            assert_eq!(ours, theirs, "{options}");
        }
    }
}
