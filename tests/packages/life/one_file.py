"""Types docs/how-to/one-file.md on hosts with systemd."""

import re
import secrets
import sys
from pathlib import Path

from live.checks import check, wait_for

from .hosts import NETWORK, Host, Site
from .scenario import FILE, KEY, MOVE_S, await_cluster, expect, holders, new_hosts, output, run, unserved_for_at_most
from .stacks import ADDRESS, CHECK, READY_TIMEOUT_S

GUIDE = Path(__file__).resolve().parents[3] / "docs/how-to/one-file.md"
SECOND_ADDRESS = f"{NETWORK}.20"
MAIN_PID = "systemctl show -P MainPID relevo"
SEED = "/var/lib/cloud/seed/nocloud"
# The hosts have no locales, without which that module fails.
CLOUD_SETTINGS = "datasource_list: [NoCloud]\nnetwork: {config: disabled}\nlocale: false\n"


def block(heading: str, language: str = "sh", index: int = 0) -> str:
    """A block of code below a heading of the guide."""
    sections = [text for text in GUIDE.read_text().split("\n## ") if text.startswith(heading)]
    blocks = re.findall(rf"```{language}\n(.*?)```", "".join(sections), re.DOTALL)
    check(index < len(blocks), f"{GUIDE.name} has no block {index} of {language} below '{heading}'")
    return str(blocks[index])


def follow(host: Host, heading: str, index: int = 0) -> None:
    """Types a block as root. Each of its commands must succeed."""
    output(host, f"set -e\n{block(heading, index=index)}")


def pair(site: Site) -> list[Host]:
    return [site.hosts["lb1"], site.hosts["lb2"]]


def make_key(host: Host) -> str:
    follow(host, "Set up")
    return output(host, f"cat {KEY}")


def set_up(site: Site) -> None:
    hosts = new_hosts(site, "lb1", "lb2")
    secret = make_key(hosts[0])
    for count, host in enumerate(reversed(hosts), 1):
        host.type("sudo sh relevo-*.run --minimal")
        expect(host, "systemctl is-enabled relevo; ls /usr/sbin/pcsd /usr/sbin/corosync /usr/lib/ocf/lib", "disabled")

        output(host, f"umask 077 && echo {secret} >{KEY}")
        host.write(FILE, block("Set up", "toml"))
        follow(host, "Set up", 1)
        await_cluster(hosts[-count:])
        expect(host, "ss -Hltnp | grep -vE 'sshd|nginx'", "")

    wait_for("the address on the preferred node", lambda: holders(site) == hosts[:1], READY_TIMEOUT_S)


def reload(site: Site) -> None:
    hosts = pair(site)
    valid = block("Set up", "toml").replace(f'"{ADDRESS}"', f'"{ADDRESS}", "{SECOND_ADDRESS}"')
    with unserved_for_at_most(site, 0):
        for invalid, reason in [("chek =", "did you mean"), ('check = "tcp://localhost:9" #', "refused")]:
            hosts[0].write(FILE, valid.replace("check =", invalid))
            check(not hosts[0].succeeds(block("Change it")), f"the reload has accepted {invalid}")
            expect(hosts[0], "systemctl is-active relevo", "active")
            check(reason in hosts[0].execute("relevo run --reload").stderr, f"the reason lacks '{reason}'")

        for host in hosts:
            check(not holders(site, SECOND_ADDRESS), "the file of one host has taken effect")
            host.write(FILE, valid)
            follow(host, "Change it")
        await_cluster(hosts, SECOND_ADDRESS)


def reboot(site: Site) -> None:
    """The address leaves its preferred node, and returns."""
    with unserved_for_at_most(site, 2 * MOVE_S):
        site.hosts["lb1"].reboot()
        await_cluster(pair(site))


def kill_and_await_restart(host: Host, query: str) -> None:
    victim = output(host, query)
    output(host, f"kill -9 {victim}")
    wait_for(
        f"another result of '{query}'",
        lambda: host.execute(query).stdout.strip() not in ("", "0", victim),
        READY_TIMEOUT_S,
        0.5,
    )


def kill(site: Site) -> None:
    for query in (MAIN_PID, "pidof corosync", "pidof pacemakerd"):
        kill_and_await_restart(await_cluster(pair(site)), query)
    await_cluster(pair(site))


def refused_start(site: Site) -> None:
    host = site.hosts["lb2"]
    output(host, f"echo typo >>{FILE}")
    check(not host.succeeds("systemctl restart relevo"), "a start with an invalid file has succeeded")
    expect(host, "systemctl show -P ActiveState,ExecMainStatus relevo | sort", "78 failed")

    output(host, f"sed -i /^typo/d {FILE} && systemctl start relevo")
    await_cluster(pair(site))


def other_units(site: Site) -> None:
    hosts = pair(site)
    with unserved_for_at_most(site, 0):
        for host in hosts:
            before = output(host, f"{MAIN_PID}; pidof corosync pacemakerd")
            host.type("sudo sh relevo-*.run")
            output(host, "systemctl start corosync pacemaker")
            expect(host, "systemctl is-active corosync pacemaker relevo", "inactive inactive active")
            output(host, "systemctl stop corosync pacemaker")
            expect(host, f"{MAIN_PID}; pidof corosync pacemakerd", before)

        hosts[1].reboot()
        await_cluster(hosts)
        expect(hosts[1], "systemctl is-active corosync pacemaker relevo", "inactive inactive active")


def rolling(site: Site) -> None:
    hosts = pair(site)
    for host in hosts:
        output(host, "echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin")
        for peer in hosts:
            host.type(f"ssh -o StrictHostKeyChecking=accept-new {peer.address} true")

    before = [output(host, MAIN_PID) for host in hosts]
    with unserved_for_at_most(site, 0):
        hosts[0].type("sudo relevo rolling --restart --run true --yes")
    for host, earlier in zip(hosts, before, strict=True):
        check(output(host, MAIN_PID) not in (earlier, "0"), f"relevo.service was not restarted on {host.name}")
        expect(host, "systemctl is-active corosync pacemaker", "inactive inactive")

    with unserved_for_at_most(site, 2 * MOVE_S):
        hosts[1].type("sudo relevo rolling --run true --yes")
    await_cluster(hosts)


def removal(site: Site) -> None:
    holder = await_cluster(pair(site))
    with unserved_for_at_most(site, MOVE_S):
        holder.type("sudo apt-get -qy remove relevo")
    check(not holder.has(ADDRESS) and not holder.succeeds("pidof corosync"), "the node has outlived its package")


def set_up_by_command(site: Site) -> None:
    hosts = new_hosts(site, "lb1", "lb2")
    for host in hosts:
        host.type(f"sudo sh relevo-*.run && sudo ufw allow from {NETWORK}.0/24")
    hosts[0].type(f"sudo relevo vip add {ADDRESS} --nodes {hosts[0].address},{hosts[1].address} --check {CHECK}")


def on_each_in_turn(site: Site, heading: str) -> None:
    holder = await_cluster(pair(site))
    with unserved_for_at_most(site, MOVE_S):
        for host in sorted(pair(site), key=lambda host: host is holder):
            follow(host, heading)
            await_cluster(pair(site))


def change_over(site: Site) -> None:
    state = "relevo vip config; crm_node -l; sha256sum /etc/corosync/authkey"
    before = output(site.hosts["lb1"], state)
    on_each_in_turn(site, "Change over")

    for host in pair(site):
        expect(host, state, before)
        expect(host, "systemctl is-active corosync pacemaker relevo", "inactive inactive active")


def leave_the_file(site: Site) -> None:
    on_each_in_turn(site, "Leave the file")
    hosts = pair(site)
    with unserved_for_at_most(site, 0):
        follow(hosts[0], "Leave the file", 1)
        hosts[0].type(f"sudo relevo vip add {ADDRESS} {SECOND_ADDRESS} --check {CHECK}")

    hosts[1].reboot()
    await_cluster(hosts, SECOND_ADDRESS)
    expect(hosts[1], "systemctl is-active corosync pacemaker relevo", "active active inactive")


def cloud_init(site: Site) -> None:
    hosts = new_hosts(site, "lb1", "lb2")
    user_data = block("With cloud-init", "yaml").replace("YOUR-SECRET", secrets.token_hex())
    for host in hosts:
        # The only data source is a directory, and it is in place before cloud-init is.
        output(host, f"mkdir -p {SEED} /etc/cloud/cloud.cfg.d")
        host.write("/etc/cloud/cloud.cfg.d/99-test.cfg", CLOUD_SETTINGS)
        host.write(f"{SEED}/meta-data", f"instance-id: {host.name}\nlocal-hostname: {host.name}\n")
        host.write(f"{SEED}/user-data", user_data)

        host.type("sudo sh relevo-*.run --minimal && sudo apt-get -qy --no-install-recommends install cloud-init")
        output(host, f"cloud-init schema --config-file {SEED}/user-data")
        host.reboot()

    await_cluster(hosts)
    for host in hosts:
        output(host, "cloud-init status --wait")
        expect(host, f"stat -c %a {KEY}; systemctl is-enabled relevo", "600 enabled")


SEQUENCES = {
    "minimal": [set_up, reload, reboot, kill, refused_start, other_units, rolling, removal],
    "there-and-back": [set_up_by_command, change_over, leave_the_file],
    "cloud-init": [cloud_init],
}

sys.exit(run("file", __doc__, SEQUENCES))
