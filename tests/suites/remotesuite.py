#!/usr/bin/env python3
"""Remote nodes, guest nodes, bundles and the CIB from another host, on live clusters in a lab: one line per scenario.

usage: remotesuite.py RELEVO [--stack ours|upstream] [--remoted ours|upstream] [--only NAME[,NAME…]]
                      [--list] [--within 90] [--logs DIR]

--stack  the stack of the cluster nodes nodo1 and nodo2, and pcsd on all hosts (ours)
--remoted  pacemaker-remoted and the command lines on the far side: the host nodo3, guests, containers (ours).
           Ours is RELEVO under the name pacemaker-remoted, which `RELEVO --names` must list.
--within   seconds that each step may take.  --logs: keeps the hosts' logs of each scenario that fails.
The last line is "PASSED/RUN"; the exit status is 0 if all passed.

Each scenario begins with a power cut of all hosts and a stored configuration of its own, with fencing. It is judged by crm_mon's XML,
by the state files of the agent in the place where it runs, and by one journal to which all agents and the fence agent append.
The remote node is called "far" (host nodo3), the guest node "guest" (pacemaker-remoted as process 1 of new namespaces).
The lab's supervisor has no service pacemaker_remote; nodo3 gets a systemctl that adds it.

Needs root, iproute2 and Debian 12's pacemaker; for bundles also podman, crun, iptables and mmdebstrap. The first run unpacks the package
pacemaker-remote (it conflicts with pacemaker) and makes an image, both in /var/cache/remotesuite. RELEVO_LAB_DIR names the lab,
REMOTESUITE_REMOTED another release of upstream's program."""

import argparse
import os
import signal
import sys
import time
from pathlib import Path

# The library `live` is in the directory `tests`.
sys.path.append(str(Path(__file__).resolve().parents[1]))

from live.checks import ScenarioError, check
from live.lab import TIMED_OUT, LabError
from remote_cluster import Cluster, note, only, pairs, prefer, remote, roles
from remote_files import HOSTS, NODES

# ---- remote nodes


def resource_on_remote(c):
    c.with_remote(resource=note(word="a &amp; &lt;b&gt; ñ"))
    node = c.status().node("far")
    check(node.get("type") == "remote" and node.get("resources_running") == "1", f"far is shown as {node}")
    check(c.must("nodo3", "cat /run/suite/R.word") == "a & <b> ñ", "the parameter arrives changed")
    c.must("nodo1", "crm_resource -r R -p word -v other")
    c.happened("stop R far", "start R far")
    c.says("nodo3", "cat /run/suite/R.word", "other")
    c.meta("R", "target-role", "Stopped")
    c.calm("R stopped", lambda s: s.online("far") and not s.where("R"))
    c.runs("R")


def failure_on_remote(c):
    c.with_remote()
    c.must("nodo3", "rm /run/suite/R")
    c.happened("start R far")
    c.calm("the failed monitor", lambda s: s.failures() == ["R_monitor_2000@far"] and s.where("R") == ["far"])
    c.says("nodo2", "crm_failcount -r R -N far -G", "value=1")
    c.must("nodo2", "crm_resource --cleanup -r R")
    c.calm("no failure", lambda s: not s.failures() and s.where("R") == ["far"])
    c.says("nodo2", "crm_failcount -r R -N far -G", "value=0")
    c.happened("start R far")


def tools_on_remote(c):
    c.with_remote()
    s = c.status("far")
    check(s.where("R") == ["far"] and all(map(s.online, (*NODES, "far"))), f"crm_mon on far: {s}")
    c.says("far", "crm_node -n", "far")
    c.says("far", "crm_node -q", "1")
    c.says("far", "crm_resource --locate -r R", "far")
    c.says("far", "stonith_admin --list-registered", "power")
    line = "cibadmin -Q -o resources"
    check(c.must("far", line).split() == c.must("nodo2", line).split(), "cibadmin shows other resources on far")
    c.meta("R", "target-role", "Stopped", "far")
    c.happened("stop R far")


def attributes_from_remote(c):
    rule = '<rsc_location id="line" rsc="R"><rule id="line-r" score="-INFINITY"><expression id="line-e" attribute="fit" operation="not_defined"/></rule></rsc_location>'
    c.begin(remote() + note(), rule)
    c.settle("far online", lambda s: s.online("far") and not s.where("R"))
    c.must("far", "attrd_updater -n fit -U 7")
    c.happened("start R far")
    c.says("nodo2", "attrd_updater -Q -n fit -N far", "7")
    c.must("far", "crm_attribute --lifetime forever -n rack -v west")
    c.wait("both attributes", lambda s: (s.attribute("far", "fit"), s.attribute("far", "rack")) == ("7", "west"))
    c.meta("far", "target-role", "Stopped")
    c.calm("far offline", lambda s: s.offline("far"))
    c.meta("far", "target-role", "Started")
    c.calm(
        "far with its permanent attribute alone",
        lambda s: s.online("far") and (s.attribute("far", "fit"), s.attribute("far", "rack")) == (None, "west"),
    )
    c.happened("start R far", "stop R far")


def promotable_on_remote(c):
    meta = {"promotable": "true", "notify": "true"}
    if c.o.stack == "upstream":
        # While Pacemaker 2.1.5 starts a local instance, it sometimes drops a remote agent's connection to the CIB.
        meta["ordered"] = "true"

    c.begin(remote() + f'<clone id="PC">{pairs("meta_attributes", "PC", meta)}{roles("far")}</clone>')
    c.settle(
        "P promoted on far", lambda s: s.where("P", "Promoted") == ["far"] and s.where("P", "Unpromoted") == list(NODES)
    )
    c.runs("P", "nodo3", role="promoted")
    c.must("nodo2", "crm_attribute -N nodo2 -l reboot -n master-P -v 1000")
    c.happened("demote P far", "promote P nodo2")
    c.calm("P promoted on nodo2", lambda s: s.where("P", "Promoted") == ["nodo2"])
    c.must("nodo3", "grep -x 'post-promote nodo2' /run/suite/P.told")


def connection_moves(c):
    c.with_remote()
    for line, node in (("--ban", "nodo2"), ("--clear", "nodo1")):
        c.must("nodo2", f"crm_resource {line} -r far -N nodo1")
        s = c.calm(f"the connection on {node}", lambda s: s.where("far") == [node] and s.where("R") == ["far"])
        check(not s.failures(), str(s))
        c.happened()
    c.still_watched()


def connection_disabled(c):
    c.with_remote()
    c.meta("far", "target-role", "Stopped")
    c.happened("stop R far", "start R ")
    c.settle("far offline", lambda s: s.offline("far"))
    check(
        c.on("far", "cibadmin -Q").status not in (0, TIMED_OUT),
        "cibadmin on far must fail at once without a connection",
    )
    c.meta("far", "target-role", "Started")
    c.calm("R on far again", lambda s: s.where("R") == ["far"])
    c.runs("R", "nodo3"), c.fenced()


def cluster_node_dies(c):
    c.with_remote()
    c.lab.command("kill", "nodo1")
    c.calm(
        "the connection on nodo2",
        lambda s: s.offline("nodo1") and s.online("far") and s.where("far") == ["nodo2"] and s.where("R") == ["far"],
    )
    c.happened("fenced nodo1")
    c.still_watched()


def lost(c):
    """far is fenced, and only then R starts elsewhere."""
    c.happened("fenced nodo3", "start R ")
    s = c.wait("far offline, R elsewhere", lambda s: s.offline("far") and s.where("R") in (["nodo1"], ["nodo2"]))
    c.runs("R", *s.where("R"))


def remote_dies(c):
    c.with_remote()
    c.lab.command("kill", "nodo3")
    lost(c)
    c.calm("no more attempts to connect", lambda s: {"far_start_0@nodo1", "far_start_0@nodo2"} <= set(s.failures()))
    c.revive()
    c.must("nodo2", "crm_resource --cleanup -r far")
    c.wait("R on far again", lambda s: s.online("far") and s.where("R") == ["far"])
    c.runs("R", "nodo3")


def remoted_killed(c):
    c.with_remote()
    c.must("nodo3", "kill -9 $(cat /run/remoted.pid)")
    lost(c)


def cable_cut(c):
    c.with_remote()
    c.lab.command("cut", "nodo3")
    lost(c)


def reconnect_interval(c):
    c.with_remote(remote(reconnect_interval="30s"), properties={"cluster-recheck-interval": "10s"})
    c.must("nodo3", "kill -9 $(cat /run/remoted.pid)")
    since = time.monotonic()
    lost(c)
    c.revive()
    c.wait("far online without a command", lambda s: s.online("far"))
    check(time.monotonic() - since > 28, "connected again before reconnect_interval had passed")
    c.wait("R on far again", lambda s: s.where("R") == ["far"])


def clean_shutdown(c):
    c.with_remote()
    if c.o.remoted == "upstream" and "2.1.5" in c.must("far", "pacemaker-remoted --version").split():
        c.on("nodo3", "echo 'sleep 3' > /run/suite/R.stop; systemctl stop pacemaker_remote")
        return lost(c)  # this one release does not wait for the cluster, so it must be fenced
    c.must("nodo3", "echo 'sleep 3' > /run/suite/R.stop; systemctl stop pacemaker_remote; test ! -e /run/suite/R")
    c.happened("stop R far", "start R ")
    c.wait("far offline", lambda s: s.offline("far"))
    c.start_remoted()
    c.must("nodo2", "crm_resource --refresh -r far")
    c.wait("R on far again", lambda s: s.online("far") and s.where("R") == ["far"])
    c.fenced()
    return None


def maintenance(c):
    """pacemaker-remoted is restarted, as for an upgrade."""
    c.with_remote()
    c.must("nodo2", "crm_attribute -n maintenance-mode -v true")
    c.calm("maintenance", lambda s: s.xml.find("summary/cluster_options[@maintenance-mode='true']") is not None)
    c.must("nodo3", "systemctl stop pacemaker_remote")
    time.sleep(4)
    c.start_remoted()
    c.must("nodo2", "crm_attribute -n maintenance-mode -v false")
    c.calm("R on far", lambda s: s.online("far") and s.where("R") == ["far"] and s.where("far"))
    c.happened()
    c.still_watched()


def wrong_key(c):
    """Without fencing, which would follow each failed start."""
    c.begin(remote() + note(), only("R", "far"), {"stonith-enabled": "false"}, far_key=os.urandom(256))
    c.calm(
        "failed starts on both nodes",
        lambda s: sorted(s.failures()) == ["far_start_0@nodo1", "far_start_0@nodo2"] and not s.online("far"),
    )
    c.happened()
    c.must("nodo3", "systemctl is-active pacemaker_remote && systemctl stop pacemaker_remote")
    c.give_key("nodo3"), c.start_remoted()
    c.must("nodo2", "crm_resource --cleanup -r far")
    c.happened("start R far")


def long_key_other_port(c):
    """4096 bytes, as Pacemaker's manual makes them; pcs makes 256."""
    c.with_remote(remote(port="3122"), key=4096, settings="PCMK_remote_port=3122")


def pcs_add_remote(c):
    c.begin(note(), key=0, remoted="later")
    for host in HOSTS:
        c.must(host, "echo hacluster:hapass | chpasswd && systemctl start pcsd")
    c.must(
        "nodo1",
        "pcs host auth nodo1 addr=172.31.0.11 nodo2 addr=172.31.0.12 far addr=172.31.0.13 -u hacluster -p hapass",
    )
    c.must("nodo1", "pcs cluster node add-remote far 172.31.0.13")
    c.must("nodo1", "pcs constraint location R prefers far")
    c.settle("R on far", lambda s: s.online("far") and s.where("R") == ["far"])
    c.runs("R", "nodo3")
    check(len({c.must(h, "md5sum /etc/pacemaker/authkey") for h in HOSTS}) == 1, "the keys differ")
    c.says("nodo1", "pcs status nodes | sed -n '/Remote/,$p' | grep Online", "far")
    c.must("nodo1", "pcs resource disable far --wait && pcs cluster node delete-remote far")
    c.calm("no node far", lambda s: not s.online("far") and s.where("R") in (["nodo1"], ["nodo2"]))
    c.must("nodo3", "! systemctl is-active pacemaker_remote && test ! -e /etc/pacemaker/authkey -a ! -e /run/suite/R")
    c.fenced()


# ---- guest nodes


def guest_node(c):
    c.with_guest()
    check(c.status().node("guest").get("id_as_resource") == "Box", "the guest is not shown with its resource")
    inside = f"nsenter -a -t $(pgrep -P $(cat /run/box/pid)) {c.w}/far"
    c.says("nodo1", f"{inside} crm_node -n", "guest")
    c.must(
        "nodo1", f"{inside} sh -c '(sleep 0.1 &); sleep 2; ! ps -eo ppid=,stat= | grep \"^ *1 Z\"'"
    )  # process 1 collects orphans
    c.meta("Box", "target-role", "Stopped")
    c.happened("stop R guest", "stop Box nodo1")
    c.settle("all stopped", lambda s: not s.online("guest") and not s.where("Box"))


def guest_fails(c):
    """Its stop stands for fencing."""
    c.with_guest()
    c.must("nodo1", "kill -9 $(pgrep -P $(cat /run/box/pid))")
    c.happened("stop Box nodo1", "start Box nodo1", "start R guest")
    c.calm("R in the guest", lambda s: s.online("guest") and s.where("R") == ["guest"])
    c.runs("R", "guest@nodo1"), c.fenced()


# ---- bundles


def bundle_starts(c):
    c.with_bundle(note(), 'replicas="2" network="host"')
    s = c.settle("two replicas", lambda s: s.where("R") == ["B-0", "B-1"])
    hosts = [s.where(f"B-podman-{i}")[0] for i in (0, 1)]
    check(sorted(hosts) == list(NODES), f"the containers are on {hosts}")
    for i, host in enumerate(hosts):
        c.must(host, f"podman exec B-podman-{i} sh -c 'test -e /run/suite/R && attrd_updater -n inside -U {host}'")
        c.wait(f"the attribute of B-{i}", lambda s: host in c.on(c.eye, f"attrd_updater -Q -n inside -N B-{i}").text)
    c.runs("R")
    c.meta("B", "target-role", "Stopped")
    c.calm("no replica", lambda s: not s.where("B-podman-0") and not s.where("B-podman-1"))
    check(sorted(c.journal()) == ["stop R B-0", "stop R B-1"], f"the journal has {c.journal()}")
    check(not any(c.must(h, "podman ps -aq 2> /dev/null") for h in NODES), "a container is left")


def bundle_recovers(c):
    c.with_bundle(note(), 'network="host"', constraints=prefer("B", "nodo1"))
    c.settle("one replica", lambda s: s.where("R") == ["B-0"] and s.where("B-podman-0") == ["nodo1"])
    container = "podman ps -q 2> /dev/null"
    first = c.must("nodo1", container)
    c.must("nodo1", "podman exec B-podman-0 rm /run/suite/R")
    c.happened("start R B-0")
    c.calm("R again", lambda s: s.where("R") == ["B-0"])
    check(c.must("nodo1", container) == first, "a failure of R has replaced the container")
    c.must("nodo1", "podman kill B-podman-0")
    c.happened("start R B-0", "start R B-0")
    s = c.calm("a new container", lambda s: s.online("B-0") and s.where("R") == ["B-0"])
    check(c.must(s.where("B-podman-0")[0], container) not in ("", first), "the container is not new")


def bundle_ports(c):
    c.with_bundle(
        note(port="80"),
        "",
        '<network ip-range-start="172.31.0.131" host-netmask="16" host-interface="eth0">'
        '<port-mapping id="B-web" port="8080" internal-port="80"/></network>',
        prefer("B", "nodo1"),
    )
    for node in NODES:
        c.settle(
            f"the replica on {node}",
            lambda s: s.where("R") == ["B-0"] and s.where("B-podman-0") == s.where("B-ip-172.31.0.131") == [node],
        )
        c.says("host", "curl -sS --noproxy '*' -m 5 --retry 5 --retry-all-errors http://172.31.0.131:8080/", "B-0")
        if node == "nodo1":
            c.must("nodo2", "crm_resource --ban -r B -N nodo1")
            c.happened("stop R B-0", "start R B-0")


# ---- the CIB from another host


def cib_clear_port(c, port="remote-clear-port", encrypted="false"):
    c.begin(note(), root=f'{port}="9898"', remoted=False)
    c.settle("R", lambda s: s.where("R"))
    c.must("nodo1", "echo hacluster:hapass | chpasswd && echo nobody:hapass | chpasswd")
    c.must("nodo1", "chgrp haclient /etc/shadow")  # the host's own copy; unix_chkpwd is not set-group-id in a lab
    log_in = f"CIB_server=172.31.0.11 CIB_port=9898 CIB_encrypted={encrypted} CIB_user=%s CIB_passwd=%s "
    c.says("far", log_in % ("hacluster", "hapass") + "cibadmin -Q -o resources", "R")
    for user, password in (("hacluster", "wrong"), ("nobody", "hapass")):
        result = c.on("far", log_in % (user, password) + "cibadmin -Q")
        is_refused = result.status not in (0, TIMED_OUT) and "<cib" not in result.text
        check(is_refused, f"{user} with the password '{password}': status {result.status}")
    c.must("far", log_in % ("hacluster", "hapass") + f"cibadmin --create -o constraints -X '{only('R', 'nowhere')}'")
    c.happened("stop R ")


def cib_tls_port(c):
    """Upstream needs anonymous finite-field Diffie-Hellman for it, which /etc/gnutls/config may forbid. Runs only when it is named."""
    cib_clear_port(c, "remote-tls-port", "true")


SCENARIOS = [
    resource_on_remote,
    failure_on_remote,
    tools_on_remote,
    attributes_from_remote,
    promotable_on_remote,
    connection_moves,
    connection_disabled,
    cluster_node_dies,
    remote_dies,
    remoted_killed,
    cable_cut,
    reconnect_interval,
    clean_shutdown,
    maintenance,
    wrong_key,
    long_key_other_port,
    pcs_add_remote,
    guest_node,
    guest_fails,
    bundle_starts,
    bundle_recovers,
    bundle_ports,
    cib_clear_port,
]


def main(scenarios, usage=__doc__, on_request=()):
    a = argparse.ArgumentParser(usage=usage)
    a.add_argument("relevo", type=os.path.realpath)
    for side in ("--stack", "--remoted"):
        a.add_argument(side, choices=("ours", "upstream"), default="ours")
    a.add_argument("--only", default=""), a.add_argument("--logs"), a.add_argument("--list", action="store_true")
    a.add_argument("--within", type=int, default=90)
    o = a.parse_args()
    named = {f.__name__: f for f in (*scenarios, *on_request)}
    if o.list:
        return print(*named, sep="\n")
    wanted = o.only.replace("-", "_").split(",") if o.only else [f.__name__ for f in scenarios]
    if set(wanted) - set(named):
        a.error(f"no scenario {' '.join(set(wanted) - set(named))}; --list names them")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    c, good = Cluster(o), 0
    try:
        c.up()
        for name in wanted:
            start, why = time.monotonic(), ""
            try:
                named[name](c)
                good += 1
            except ScenarioError as failure:
                why = " ".join(str(failure).split())
            print(
                f"{'FAIL' if why else 'ok  '} {name:26} {time.monotonic() - start:4.0f} s  {why}".rstrip(), flush=True
            )
            if why and o.logs:
                c.keep_logs(name)
    except LabError as error:
        sys.exit(str(error))
    finally:
        c.lab.down()
    print(f"{good}/{len(wanted)}")
    sys.exit(good != len(wanted) or not wanted)


if __name__ == "__main__":
    main(SCENARIOS, on_request=[cib_tls_port])
