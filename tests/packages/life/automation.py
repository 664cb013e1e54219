"""Takes clusters through their life with contrib/ansible/virtual-ip.yml."""

import json
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

from live.checks import check

from .hosts import NETWORK, Host, Site
from .playbook import PLAYBOOK, play
from .scenario import FILE, KEY, MOVE_S, await_cluster, expect, holders, new_hosts, output, run, unserved_for_at_most
from .stacks import ADDRESS, CHECK

# The last release whose playbook has run `relevo vip add`.
COMMAND_RELEASE = "a014f016"
# That release lacks the lab's barrier.
FORMER_BARRIER = "relevo crm_resource --wait --timeout=10"
OTHER_ADDRESS = f"{NETWORK}.20"
SECRET = "hush-hush"
OPTIONS = ["--check", CHECK]
VARIABLES = {"virtual_ip": ADDRESS, "virtual_ip_options": OPTIONS}
STATE = f"sha256sum {FILE} {KEY}; pidof corosync pacemakerd; relevo cibadmin -Q -o configuration"


def named(site: Site, *names: str) -> list[Host]:
    return [site.hosts[name] for name in names or ("lb1", "lb2")]


def with_options(*options: str) -> dict[str, object]:
    return {"virtual_ip": ADDRESS, "virtual_ip_options": [*OPTIONS, *options]}


def states(hosts: list[Host]) -> list[str]:
    return [output(host, STATE) for host in hosts]


def parallel_runs(site: Site) -> None:
    hosts = new_hosts(site, "lb1", "lb2")
    check(play(site, hosts, VARIABLES, "--check").changes() > 0, "--check has found nothing to do")
    expect(hosts[0], "ls /etc/relevo /usr/sbin/relevo", "")

    with ThreadPoolExecutor() as pool:
        outcomes = pool.map(lambda host: play(site, hosts, VARIABLES, "--limit", host.name), hosts)
        check(all(outcome.changes() > 0 for outcome in outcomes), "a first run has reported no change")
    await_cluster(hosts)
    check(CHECK in output(hosts[0], "relevo vip config"), "the check of the inventory is missing")


def second_run(site: Site) -> None:
    hosts = named(site)
    before = states(hosts)
    check(play(site, hosts, VARIABLES).changes() == 0, "the second run has reported a change")
    check(states(hosts) == before, "the second run has made a change")


def preview(site: Site) -> None:
    hosts = named(site)
    before = states(hosts)
    variables = with_options("--check", f"/bin/true --password={SECRET}")
    outcome = play(site, hosts, variables, "--check", "--diff", "-v")
    check(outcome.changes() == len(hosts) and "/bin/true" in outcome.output, f"no change is shown:\n{outcome.output}")
    check(SECRET not in outcome.output, "--diff has shown a password")
    check(output(hosts[0], f"cat {KEY}") not in outcome.output, "--diff has shown the key")
    check(states(hosts) == before, "--check has made a change")


def refusals(site: Site) -> None:
    hosts = named(site)
    before = states(hosts)
    play(site, hosts, with_options("--chek", CHECK)).require_refusal("--chek")
    play(site, hosts, with_options("--check", "tcp://localhost:9")).require_refusal("the check fails")
    play(site, hosts[:1], VARIABLES).require_refusal("--remove-node lb2")
    check(states(hosts) == before, "a refused run has made a change")


def limited_change(site: Site) -> None:
    hosts = named(site)
    with unserved_for_at_most(site, 0):
        for host in hosts:
            check("--fall 5" not in output(host, "relevo vip config"), "the file of one host has taken effect")
            play(site, hosts, with_options("--fall", "5"), "--limit", host.name).changes()
        check("--fall 5" in output(await_cluster(hosts), "relevo vip config"), "the change is not in force")


def host_is_down(site: Site) -> None:
    hosts = named(site)
    hosts[0].cut_power()
    play(site, hosts, with_options("--fall", "4"), "--limit", "lb2").changes()

    hosts[0].boot()
    check("--fall 4" in output(await_cluster(hosts), "relevo vip config"), "the earlier file has reverted the change")


def reinstall_first_host(site: Site) -> None:
    hosts = named(site)
    key = output(hosts[1], f"sha256sum {KEY}")
    new_hosts(site, "lb1")
    await_cluster(hosts[1:])

    with unserved_for_at_most(site, 0):
        play(site, hosts, VARIABLES, "--limit", "lb1").changes()
        await_cluster(hosts)
    expect(hosts[0], f"sha256sum {KEY}", key)


def grow_and_shrink(site: Site) -> None:
    hosts = [*named(site), *new_hosts(site, "lb3")]
    with unserved_for_at_most(site, 0):
        play(site, hosts, VARIABLES, "--limit", "lb3").require_refusal("to --limit")
        play(site, hosts, VARIABLES).changes()
        await_cluster(hosts)

        output(hosts[2], "systemctl disable --now relevo")
        play(site, hosts[:2], with_options("--remove-node", "lb3")).changes()
    check("lb3" not in output(hosts[0], "cat /etc/corosync/corosync.conf"), "lb3 is still a node")


def changed_address(site: Site) -> None:
    play(site, named(site), {**VARIABLES, "virtual_ip": OTHER_ADDRESS}).changes()
    await_cluster(named(site), OTHER_ADDRESS)
    check(not holders(site), "the earlier address is still served")


def build_with_former_playbook(site: Site) -> None:
    hosts = new_hosts(site, "lb1", "lb2")
    for host in hosts:
        output(host, f"ufw allow from {NETWORK}.0/24")

    former = site.directory / "former.yml"
    show = ["git", "-C", str(PLAYBOOK.parent), "show", f"{COMMAND_RELEASE}:./{PLAYBOOK.name}"]
    former.write_bytes(subprocess.run(show, check=True, capture_output=True).stdout)
    variables = {**VARIABLES, "relevo_installer": str(site.directory.parent / "former.run")}
    play(site, hosts, {}, "-e", json.dumps(variables), playbook=former).changes()

    output(hosts[0], f"relevo vip add {OTHER_ADDRESS} --id other --check tcp://localhost:80 --yes")
    # If each node held an address, one of them would move twice.
    output(hosts[0], f"relevo vip move other {await_cluster(hosts, barrier=FORMER_BARRIER).name}")
    output(hosts[1], "grep relevo-vip /root/.ssh/authorized_keys")


def conversion(site: Site) -> None:
    hosts = named(site)
    holder = await_cluster(hosts, barrier=FORMER_BARRIER)
    identity = "relevo crm_node -l; sha256sum /etc/corosync/authkey"
    before = output(holder, identity)

    with unserved_for_at_most(site, MOVE_S):
        play(site, hosts, VARIABLES).changes()
    check(await_cluster(hosts) is not holder, "the address has not moved exactly once")
    await_cluster(hosts, OTHER_ADDRESS)

    for host in hosts:
        expect(host, identity, before)
        expect(host, "systemctl is-active corosync pacemaker relevo", "inactive inactive active")
        expect(host, "grep -s relevo-vip /root/.ssh/authorized_keys", "")
        expect(host, f"grep -cE '{CHECK}|tcp://localhost:80' {FILE}", "2")


SEQUENCES = {
    "new": [parallel_runs, second_run, preview, refusals, limited_change, host_is_down],
    "nodes": [parallel_runs, reinstall_first_host, grow_and_shrink, changed_address],
    "conversion": [build_with_former_playbook, conversion, second_run],
}

sys.exit(run("ansible", __doc__, SEQUENCES))
