"""The kinds of steps: faults and administrator commands.

Each is a generator that acts, yields whether it took effect, and undoes itself when it is resumed.
"""

import itertools
import shlex
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from live.checks import wait_until
from live.client import CLIENT_HOST
from live.faults import ON_ARRIVAL, packet_filter, without_new_processes

from .cluster import VAR_LIB_SIZE, Cluster
from .configuration import ARBITER, REMOTE, SHARED_DEVICE, VIP, address, corosync_conf

Fault = Iterator[bool]
Act = Callable[..., Fault]

ACTIONS = (
    *(f"db {action}" for action in ("promote", "demote", "start", "stop", "notify", "monitor")),
    *("fs start", "fs stop", "app start", "app stop", "app monitor"),
)
# As the kernel truncates them.
PROCESS_NAMES = {
    "corosync": "corosync",
    "pacemakerd": "pacemakerd",
    "controld": "pacemaker-contr",
    "holder": "relevo-holder",
    "remoted": "pacemaker-remot",
}
# In Relevo, the controller does the work of these daemons.
UPSTREAM_PROCESS_NAMES = {
    "based": "pacemaker-based",
    "fenced": "pacemaker-fence",
    "execd": "pacemaker-execd",
    "attrd": "pacemaker-attrd",
    "schedulerd": "pacemaker-sched",
}
INSTANT = (0,)
STOP = "systemctl stop pacemaker corosync"
RING_ID = "$(corosync-quorumtool -s | awk '/^Ring ID:/ {print $3}')"
LIST_CONTROLLER_CONNECTIONS = "ls -d /dev/shm/qb-$(pgrep -ox corosync)-$(pgrep -ox pacemaker-contr)-*"
RAISE_ADMIN_EPOCH = """cibadmin --modify --xml-text '<cib admin_epoch="admin_epoch++"/>'"""

serial = itertools.count()


@dataclass(frozen=True)
class Kind:
    act: Act
    # The relative frequency in random plans, and the values that they choose from.
    weight: int
    arguments: tuple[str, ...]
    durations: tuple[float, ...]


KINDS: dict[str, Kind] = {}


def kind(weight: int, *arguments: str, lasts: tuple[float, ...] = (1, 2.5, 4, 7, 10, 14)) -> Callable[[Act], Act]:
    """Registers a function as the kind of step with its name."""

    def register(act: Act) -> Act:
        KINDS[act.__name__] = Kind(act, weight, arguments or ("",), lasts)
        return act

    return register


def neighbour(cluster: Cluster, node: str) -> str:
    """Another host, which is a cluster node."""
    nodes = cluster.setup.nodes
    return nodes[0] if node == REMOTE else nodes[nodes.index(node) - 1]


def send_signal(cluster: Cluster, node: str, daemon: str, signal: str) -> bool:
    if daemon in UPSTREAM_PROCESS_NAMES and node not in cluster.setup.upstream_nodes:
        daemon = "controld"
    name = (PROCESS_NAMES | UPSTREAM_PROCESS_NAMES)[daemon]
    return cluster.on(node, f"kill -{signal} $(pgrep -x {name})").ok


def command(cluster: Cluster, node: str, script: str, undo: str | None = None) -> Fault:
    yield cluster.on(node, script).ok
    if undo:
        # The same node comes first, because another may not have the change yet.
        wait_until(lambda: any(cluster.on(at, undo).ok for at in (node, *cluster.setup.nodes)), 30)


def filter_input(cluster: Cluster, rules: dict[str, str], hook: str = ON_ARRIVAL) -> Fault:
    with packet_filter(cluster.lab, rules, hook) as took_effect:
        yield took_effect


def repeat(work: Callable[[str], None], nodes: list[str], pause_s: float) -> Fault:
    """Repeats the work for each node in a thread."""
    ended = threading.Event()

    def loop(node: str) -> None:
        work(node)
        while not ended.wait(pause_s):
            work(node)

    with ThreadPoolExecutor(len(nodes)) as pool:
        results = pool.map(loop, nodes)
        try:
            yield True
        finally:
            ended.set()
        list(results)


# Daemons and hosts

DAEMONS = ("controld", "controld", "corosync", "corosync", "pacemakerd", "holder")


@kind(22, *DAEMONS, "controld", "pacemakerd controld", "pacemakerd controld corosync", lasts=INSTANT)
def kill(cluster: Cluster, node: str, *daemons: str) -> Fault:
    # As upstream, nothing removes a connection's files if both of its ends are killed. They do not count as growth.
    abandoned: list[str] = []
    if "corosync" in daemons and "controld" in daemons:
        listing = cluster.on(node, LIST_CONTROLLER_CONNECTIONS)
        abandoned = listing.output.split() if listing.ok else []

    results = [send_signal(cluster, node, daemon, "KILL") for daemon in daemons]
    if abandoned and all(results):
        cluster.on(node, shlex.join(["rm", "-rf", *abandoned]))
    yield any(results)


@kind(9, *DAEMONS, lasts=(1, 2.5, 4, 4, 6, 10, 28))
def hang(cluster: Cluster, node: str, daemon: str) -> Fault:
    yield send_signal(cluster, node, daemon, "STOP")
    send_signal(cluster, node, daemon, "CONT")


@kind(0)
def crashloop(cluster: Cluster, node: str, daemon: str) -> Fault:
    """Kills a daemon again and again, until the host reboots."""
    boot = cluster.lab.init(node)

    def kill_again(node: str) -> None:
        if cluster.lab.init(node) == boot:
            send_signal(cluster, node, daemon, "KILL")

    yield from repeat(kill_again, [node], 0.6)
    # The service manager may rightly have given up.
    cluster.start(node)


@kind(8, "kill boot", "kill boot", "cut heal", "freeze thaw", lasts=(0, 0.4, 1, 4, 7, 10, 14))
def host(cluster: Cluster, node: str, begin: str, end: str) -> Fault:
    yield cluster.lab.command(begin, node).ok
    cluster.lab.command(end, node)


@kind(0)
def reboot(cluster: Cluster, node: str) -> Fault:
    """Shuts a host down cleanly."""
    cluster.on(node, STOP, 90)
    return host(cluster, node, "kill", "boot")


@kind(0)
def nofork(cluster: Cluster, node: str) -> Fault:
    with without_new_processes(cluster.lab, node) as took_effect:
        yield took_effect


@kind(2, "all", "two", "two", lasts=(0, 1, 4))
def blackout(cluster: Cluster, node: str, extent: str) -> Fault:
    nodes = cluster.setup.hosts if extent == "all" else [node, neighbour(cluster, node)]
    results = [cluster.lab.command("kill", name) for name in nodes]
    yield any(result.ok for result in results)
    for name in nodes:
        cluster.lab.command("boot", name)
        time.sleep(0.4)


# The network


@kind(10, "both", "deaf", "mute", "pair", "one-way")
def partition(cluster: Cluster, node: str, shape: str) -> Fault:
    """`pair` and `one-way` affect only one neighbour, so that with three nodes the partition is not transitive."""
    if shape in ("pair", "one-way"):
        others = [neighbour(cluster, node)]
    else:
        others = [other for other in cluster.setup.hosts if other != node]

    rules = {}
    if shape != "mute":
        rules[node] = f"ip saddr {{ {', '.join(map(address, others))} }} drop"
    if shape not in ("deaf", "one-way"):
        rules |= dict.fromkeys(others, f"ip saddr {address(node)} drop")
    return filter_input(cluster, rules)


@kind(2, lasts=(1, 4, 10))
def reject(cluster: Cluster, node: str) -> Fault:
    return filter_input(cluster, {node: "udp dport 5405 reject"}, "input priority 0")


@kind(3, "10", "30", "60")
def loss(cluster: Cluster, node: str, percent: str) -> Fault:
    return filter_input(cluster, {node: f"iifname eth0 numgen random mod 100 < {percent} drop"})


@kind(0)
def port(cluster: Cluster, node: str, percent: str) -> Fault:
    """The host's switch port loses packets in both directions, and keeps its carrier."""
    yield cluster.lab.command("loss", node, percent).ok
    # The rule can outlast a reboot, and cannot be removed while the host is off.
    wait_until(lambda: cluster.lab.command("loss", node, "0").ok, 60)


@kind(0)
def flap(cluster: Cluster, node: str, down_s: str, up_s: str) -> Fault:
    def interrupt(node: str) -> None:
        cluster.lab.command("cut", node)
        time.sleep(float(down_s))
        cluster.lab.command("heal", node)

    return repeat(interrupt, [node], float(up_s))


@kind(3, "700", "1400", lasts=(6, 15))
def mtu(cluster: Cluster, node: str, size: str) -> Fault:
    return filter_input(cluster, {node: f"iifname eth0 meta length > {size} drop"})


@kind(12, "one", "all", lasts=(4, 15, 30))
def arbiter(cluster: Cluster, node: str, extent: str) -> Fault:
    """Makes the quorum device unreachable."""
    source = "iifname eth0" if extent == "all" else f"ip saddr {address(node)}"
    return filter_input(cluster, {ARBITER: f"{source} drop"})


# File systems


@kind(6, "/run", "/dev/shm", "/var/lib", lasts=(6, 12))
def full(cluster: Cluster, node: str, mount: str) -> Fault:
    """Shrinks a tmpfs and uses up the rest. Any other than these three would be shared with the machine."""
    script = f"""case {mount} in /run | /dev/shm | /var/lib) ;; *) exit 1 ;; esac
        used=$(df -k --output=used {mount} | tail -1)
        mount -o remount,size=$((used + 512))k {mount} && ! head -c 64M /dev/zero >>{mount}/filler"""
    yield cluster.on(node, script).ok

    if mount == "/var/lib":
        # It stays full while the host is off.
        place = cluster.lab.files(node) / "var-lib"
        cluster.lab.beside_hosts(f"rm -f {place}/filler; mount -o remount,size={VAR_LIB_SIZE} {place}")
    else:
        cluster.on(node, f"rm {mount}/filler && mount -o remount,size=1g {mount}")


@kind(2, "/var/lib/pacemaker", "/var/lib/corosync", lasts=(6, 12))
def readonly(cluster: Cluster, node: str, place: str) -> Fault:
    yield cluster.on(node, f"mount --bind -o ro {place} {place}").ok
    cluster.on(node, f"umount --lazy {place}")


@kind(0)
def stuck(cluster: Cluster, node: str, place: str) -> Fault:
    """Covers a directory with a FUSE mount that never answers. `agents` is the directory of the agent's interpreter."""
    if place == "agents":
        place = str(cluster.interpreter_directory)
    pid_file = f"/run/stuck-{next(serial)}"
    script = f"""exec 3<>/dev/fuse
        mount -inc -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other stuck {place} || exit 1
        setsid sleep infinity &>/dev/null &
        echo $! >{pid_file}"""
    yield cluster.on(node, script).ok
    cluster.on(node, f"kill $(<{pid_file}) && rm {pid_file} && umount -incl {place}")


# Resources and fence devices


@kind(0)
def slow(cluster: Cluster, _node: str, resource: str, action: str, seconds: str) -> Fault:
    """Delays an action on all hosts."""
    orders = [cluster.ledger.order(node, resource, action, float(seconds), 0) for node in cluster.setup.hosts]
    yield True
    for order in orders:
        order.unlink(missing_ok=True)


@kind(0)
def attributes(cluster: Cluster, _node: str) -> Fault:
    """Makes each monitor of `db` change a permanent attribute of its node."""
    order = cluster.ledger.directory / "orders/attributes"
    order.touch()
    yield True
    order.unlink(missing_ok=True)


@kind(6, *ACTIONS, lasts=(4, 10))
def fail(cluster: Cluster, node: str, resource: str, action: str) -> Fault:
    order = cluster.ledger.order(node, resource, action, seconds=1, status=1)
    yield True
    order.unlink(missing_ok=True)


@kind(4, "fs", "app", "primary", "vip", lasts=INSTANT)
def crash(cluster: Cluster, _node: str, service: str) -> Fault:
    """Ends a service wherever it runs."""

    def end(node: str) -> bool:
        if service == "vip":
            return cluster.on(node, f"ip address delete {VIP}/16 dev eth0").ok
        return cluster.on(node, f"kill -KILL $(<{cluster.ledger.lock_file(node, service)})").ok

    yield any(map(end, cluster.holders(service)))


@kind(7, "jammed", "jammed", "silent", "late", "delay=3000", "pause=300", lasts=(12, 18))
def strip(cluster: Cluster, _node: str, condition: str) -> Fault:
    """Impairs the first power strip."""
    yield cluster.lab.command("strip", "strip-a", condition).ok
    cluster.lab.command("strip", "strip-a", "works", "delay=0", "pause=5000")


# Administrator commands


@kind(6)
def standby(cluster: Cluster, node: str) -> Fault:
    return command(cluster, node, f"pcs node standby {node}", f"pcs node unstandby {node}")


@kind(3)
def maintenance(cluster: Cluster, node: str) -> Fault:
    return command(cluster, node, "pcs property set maintenance-mode=true", "pcs property set maintenance-mode=")


@kind(0)
def remember(cluster: Cluster, node: str, name: str) -> Fault:
    """Keeps the failures of a resource from expiring."""
    meta = f"crm_resource -r {name} --meta"
    return command(cluster, node, f"{meta} -p failure-timeout -v 0", f"{meta} -d failure-timeout")


@kind(5, "cleanup", "refresh", "refresh db", "refresh fs", lasts=INSTANT)
def resource(cluster: Cluster, node: str, *words: str) -> Fault:
    return command(cluster, node, f"pcs resource {' '.join(words)}")


@kind(3, "fs", "app", "db", lasts=INSTANT)
def update(cluster: Cluster, node: str, name: str) -> Fault:
    return command(cluster, node, f"crm_resource -r {name} -p setting -v {next(serial)}")


@kind(4, "web", "db-clone --promoted")
def ban(cluster: Cluster, node: str, name: str, role: str = "") -> Fault:
    return command(cluster, node, f"crm_resource --ban -r {name} -N {node} {role}", f"crm_resource --clear -r {name}")


@kind(2, "web", "db-clone --promoted")
def move(cluster: Cluster, node: str, name: str, role: str = "") -> Fault:
    return command(cluster, node, f"crm_resource --move -r {name} -N {node} {role}", f"crm_resource --clear -r {name}")


@kind(0)
def arrange(cluster: Cluster, node: str, device_node: str) -> Fault:
    """Moves all services to one node and the shared fence device to another, where only stickiness keeps them."""
    places = (("web", "Started", node), ("db-clone", "Promoted", node), (SHARED_DEVICE, "Started", device_node))
    bans = "".join(
        f'<rsc_location id="not-{name}-{other}" rsc="{name}" role="{role}" node="{other}" score="-INFINITY"/>'
        for name, role, place in places
        for other in cluster.setup.nodes
        if other != place
    )

    def has_arrived() -> bool:
        if any(cluster.holders(service) != [node] for service in cluster.setup.exclusive_services):
            return False
        return cluster.on(node, f"crm_resource --locate --quiet -r {SHARED_DEVICE}").output.split() == [device_node]

    def constrain(xml: str) -> bool:
        return cluster.on(node, f"cibadmin --replace -o constraints -X '<constraints>{xml}</constraints>'").ok

    yield has_arrived() or (constrain(bans) and wait_until(has_arrived, 90) and constrain(""))


@kind(0)
def remove(cluster: Cluster, node: str) -> Fault:
    """Removes a node from the cluster, and adds it again without its CIB."""
    others = [other for other in cluster.setup.nodes if other != node]

    def configure(members: list[str]) -> bool:
        for member in members:
            file = cluster.lab.files(member) / "etc/corosync/corosync.conf"
            file.write_text(corosync_conf(cluster.setup, members))
        return cluster.on(others[0], "corosync-cfgtool -R").ok

    has_stopped = cluster.on(node, f"{STOP} && rm -rf /var/lib/pacemaker/cib/*", 90).ok
    yield has_stopped and configure(others) and cluster.on(others[0], f"crm_node --force --remove {node}").ok
    configure(cluster.setup.nodes)
    cluster.start(node)


@kind(4, lasts=(0, 4, 10))
def stop(cluster: Cluster, node: str) -> Fault:
    script = "systemctl stop pacemaker_remote" if node == REMOTE else "pcs cluster stop --force"
    yield cluster.on(node, script, 90).ok
    cluster.start(node)


@kind(0, lasts=(0, 4, 10))
def service(cluster: Cluster, node: str) -> Fault:
    """Stops the node's system services."""
    yield cluster.on(node, f"systemctl stop {' '.join(reversed(cluster.setup.units(node)))}", 90).ok
    cluster.start(node)


@kind(0)
def sick(cluster: Cluster, node: str) -> Fault:
    """Fails the check of `--vip`."""
    yield cluster.on(node, "touch /run/sick").ok
    cluster.on(node, "rm -f /run/sick")


@kind(0, lasts=(0, 4))
def edit(cluster: Cluster, node: str) -> Fault:
    """Changes the file of `relevo run` on one node, and at the end on the others."""
    interval = f'interval = "{1000 + next(serial) % 1000}ms"'
    script = f"cd /etc/relevo && sed -i '/^interval/d' relevo.toml && echo '{interval}' >>relevo.toml"
    script += " && systemctl reload relevo"

    yield cluster.on(node, script, 60).ok
    for other in cluster.setup.nodes:
        if other != node:
            cluster.on(other, script, 60)


@kind(2, "-7200", "7200", lasts=(0, 4))
def clock(cluster: Cluster, node: str, step_s: str) -> Fault:
    """Restarts a node as if its clock had been set meanwhile.

    The hosts share the machine's clock, so the times that the node has stored move the other way instead.
    """
    script = f"""pcs cluster stop --force || exit
        python3 - {-1000 * int(step_s)} <<'END'\n{Path(__file__).with_name("redate.py").read_text()}\nEND"""
    yield cluster.on(node, script, 90).ok
    cluster.start(node)


@kind(2, lasts=INSTANT)
def reload(cluster: Cluster, node: str) -> Fault:
    return command(cluster, node, "corosync-cfgtool -R")


@kind(2, lasts=INSTANT)
def fence(cluster: Cluster, node: str) -> Fault:
    return command(cluster, neighbour(cluster, node), f"stonith_admin --reboot {node}")


@kind(1, lasts=INSTANT)
def restore(cluster: Cluster, node: str) -> Fault:
    """Replaces the CIB with a backup whose status shows no node online."""
    script = r"""set -e
        backup=$(cibadmin --query)
        crm_attribute --name probe --update outdated
        epoch=$(sed -n '1s/.* epoch="\([0-9]*\)".*/\1/p' <<<"$backup")
        sed -e "1s/ epoch=\"$epoch\"/ epoch=\"$((epoch + 5))\"/" -e 's/crmd="online"/crmd="offline"/' <<<"$backup" |
            cibadmin --replace --xml-pipe"""
    return command(cluster, node, script)


@kind(0)
def writes(cluster: Cluster, _node: str) -> Fault:
    """Changes the configuration on all nodes. A change counts if its node was in a majority before and after it."""
    in_majority = f"[ $(corosync-quorumtool -s | awk '/^Nodes:/ {{print $2}}') -gt {cluster.setup.node_count // 2} ]"
    # The higher version wins, even that of a minority. So a change counts only once admin_epoch has been raised more
    # often than a minority can raise it, which is once for each node that has not yet noticed the partition.
    raises = 0 if cluster.setup.node_count == 2 else cluster.setup.node_count // 2 + 1
    confirm = " && ".join([in_majority, *[RAISE_ADMIN_EPOCH, in_majority] * raises])

    def write(node: str) -> None:
        name = f"write-{next(serial)}"
        attribute = f"crm_attribute -t rsc_defaults -n {name}"
        script = f"{in_majority} && {attribute} -v 1 && {confirm}"
        if raises:
            # If the minority has returned meanwhile, its copy may have won before the raises.
            script = f'ring={RING_ID} && {script} && {{ [ "$ring" = "{RING_ID}" ] || {attribute} --query; }}'

        if cluster.on(node, script).ok:
            cluster.ledger.note(f"{node} acknowledged {name}")
            cluster.acknowledged.append(name)

    return repeat(write, cluster.setup.nodes, 1)


@kind(0)
def sabotage(cluster: Cluster, node: str, verdict: str) -> Fault:
    """Causes a verdict, for the self-test."""
    start = "OCF_RESOURCE_INSTANCE=db /usr/lib/ocf/resource.d/ledger/Service start"
    scripts = {
        "lost": "cibadmin --delete-all --force --xpath \"//nvpair[starts-with(@name,'write-')]\"",
        "outage": "pcs resource disable app",
        "degraded": "cibadmin --delete --xpath \"//op[@id='app-monitor']\"",
        "overlap": f"{start} & {start}; wait",
        "panic": f"kill -ABRT $(pgrep -x {PROCESS_NAMES['controld']})",
        "unserved": "nft 'table ip deaf { chain in { type filter hook input priority 0; tcp flags rst drop; }; }'",
        "growth": "touch /run/leak-{1..100}",
    }
    return command(cluster, CLIENT_HOST if verdict == "unserved" else node, scripts[verdict])
