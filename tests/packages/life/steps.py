"""The events in the life of a pair.

Each begins and ends with healthy nodes: three from `grow` to `shrink`, otherwise two.
"""

import time
from collections.abc import Callable

from live.checks import check, wait_for

from .client import DETECTION_S, Client
from .hosts import BOOT_TIMEOUT_S, NETWORK, Host
from .stacks import ADDRESS, CHECK, READY_TIMEOUT_S, TIME_WAIT_UNIT, Stack

Step = Callable[[Stack, Client], None]
STEPS: dict[str, Step] = {}
UPDATE = "apt-get -qy --reinstall install nginx"
SECOND_ADDRESS = f"{NETWORK}.20"
# As systemd-time-wait-sync.service without a time server. That unit does not run in a container.
TIME_WAIT = """[Unit]
DefaultDependencies=no
Before=time-sync.target shutdown.target
Wants=time-sync.target
Conflicts=shutdown.target
[Service]
Type=oneshot
ExecStart=/bin/sleep infinity
[Install]
WantedBy=sysinit.target
"""


def step(function: Step) -> Step:
    STEPS[function.__name__.replace("_", "-")] = function
    return function


def await_holder(stack: Stack, host: Host, address: str = ADDRESS) -> None:
    wait_for(f"{address} on {host.name}", lambda: stack.holders(address) == [host], READY_TIMEOUT_S, 0.5)


def shut_down(hosts: list[Host]) -> None:
    for host in hosts:
        host.execute("systemctl poweroff")
    for host in hosts:
        host.await_off()


@step
def restart_service(stack: Stack, client: Client) -> None:
    for host in stack.members:
        host.type("sudo systemctl restart nginx")


@step
def update_service(stack: Stack, client: Client) -> None:
    for host in stack.members:
        host.type(f"sudo {UPDATE}")


@step
def rolling_update(stack: Stack, client: Client) -> None:
    stack.run_on_each_drained(UPDATE)


@step
def stop_service(stack: Stack, client: Client) -> None:
    holder = stack.holder()
    standby = stack.standby()
    holder.type("sudo systemctl stop nginx")
    await_holder(stack, standby)
    check(not holder.succeeds("systemctl is-active nginx"), "the service was started behind the administrator's back")
    holder.type("sudo systemctl start nginx")


@step
def stop_both_services(stack: Stack, client: Client) -> None:
    """An outage that is long enough for the client to verify the health."""
    for host in stack.members:
        host.type("sudo systemctl stop nginx")
    time.sleep(DETECTION_S + 5)

    for host in stack.members:
        host.type("sudo systemctl start nginx")
    client.restart_clock()


@step
def reboot_standby(stack: Stack, client: Client) -> None:
    stack.standby().reboot()


@step
def reboot_holder(stack: Stack, client: Client) -> None:
    stack.holder().reboot()


@step
def reboot_both(stack: Stack, client: Client) -> None:
    shut_down(stack.members)
    for host in stack.members:
        host.switch_on()
    wait_for("the first boot", lambda: any(host.is_up() for host in stack.members), BOOT_TIMEOUT_S, 0.25)
    client.restart_clock()
    wait_for("the second boot", lambda: all(host.is_up() for host in stack.members), BOOT_TIMEOUT_S, 0.25)


@step
def boot_alone(stack: Stack, client: Client) -> None:
    holder = stack.holder()
    standby = stack.standby()
    for host in [standby, holder]:
        host.cut_power()
    standby.boot()
    client.restart_clock()
    client.await_calm()

    # The return of the other node must not disturb the client.
    client.has_lost_connection = False
    holder.boot()


@step
def boot_without_time_server(stack: Stack, client: Client) -> None:
    for host in stack.members:
        host.write(f"/etc/systemd/system/{TIME_WAIT_UNIT}", TIME_WAIT)
        host.type(f"sudo systemctl enable {TIME_WAIT_UNIT}")
    reboot_both(stack, client)
    stack.await_ready()
    for host in stack.members:
        check(not host.succeeds("systemctl is-active time-sync.target"), f"{host.name} has not waited for the time")

    stack.check_ordering_with_data(stack.standby())
    for host in stack.members:
        host.type(f"sudo systemctl disable --now {TIME_WAIT_UNIT}")


@step
def reload_firewall(stack: Stack, client: Client) -> None:
    for host in stack.members:
        host.type("sudo ufw reload")


@step
def block_briefly(stack: Stack, client: Client) -> None:
    """As the reload of a firewall with many rules. It is too short to split either pair."""
    for host in [stack.standby(), stack.holder()]:
        rule = f"INPUT -i {host.interface} -j DROP"
        host.type(f"sudo sh -c 'iptables -I {rule} && sleep 1.5 && iptables -D {rule}'")
        stack.await_ready()


def recreate_interface(host: Host) -> None:
    host.unplug()
    host.plug()
    check(host.succeeds(f"ifup --force {host.interface}"), f"{host.interface} does not come up")
    # keepalived 2.2 would remain a backup for good, even with dynamic_interfaces.
    host.execute("systemctl try-restart keepalived")


@step
def reload_standby_interface(stack: Stack, client: Client) -> None:
    stack.standby().type("sudo systemctl restart networking")


@step
def recreate_standby_interface(stack: Stack, client: Client) -> None:
    recreate_interface(stack.standby())


@step
def reload_holder_interface(stack: Stack, client: Client) -> None:
    stack.holder().type("sudo systemctl restart networking")


@step
def recreate_holder_interface(stack: Stack, client: Client) -> None:
    recreate_interface(stack.holder())


@step
def change_addresses(stack: Stack, client: Client) -> None:
    stack.define([ADDRESS, SECOND_ADDRESS], CHECK)
    await_holder(stack, stack.holder(), SECOND_ADDRESS)
    stack.remove_address(SECOND_ADDRESS)
    wait_for("the removal of the second address", lambda: not stack.holders(SECOND_ADDRESS), READY_TIMEOUT_S, 0.5)


@step
def change_check(stack: Stack, client: Client) -> None:
    for url in ["http://127.0.0.1/other", CHECK]:
        stack.define([ADDRESS], url)
        stack.await_ready()


@step
def add_unreachable_node(stack: Stack, client: Client) -> None:
    third = stack.spare_host()
    stack.new_host(third)
    stack.add_unreachable(third)
    third.discard()
    stack.standby().reboot()


@step
def grow(stack: Stack, client: Client) -> None:
    third = stack.spare_host()
    stack.new_host(third)
    stack.members.append(third)
    stack.admit([third])


@step
def reinstall_node(stack: Stack, client: Client) -> None:
    host = stack.standby()
    stack.new_host(host)
    stack.admit([host])


@step
def renumber_node(stack: Stack, client: Client) -> None:
    host = stack.standby()
    host.configure_address(f"{NETWORK}.3{host.name[-1]}")
    host.reboot()
    stack.admit([host])


@step
def renumber_all(stack: Stack, client: Client) -> None:
    """One command changes all addresses while the hosts have both. Each host then loses its old one at a reboot."""
    for host in stack.members:
        host.configure_address(f"{NETWORK}.4{host.name[-1]}")
        host.type(f"sudo ip address add {host.address}/24 dev {host.interface}")
    stack.admit(stack.members)
    client.await_calm()
    check(not client.has_lost_connection, "the client lost its connection before any host had rebooted")

    holder = stack.holder()
    for host in sorted(stack.members, key=lambda host: host is holder):
        host.reboot()
        stack.await_ready()


@step
def shrink(stack: Stack, client: Client) -> None:
    if len(stack.members) == 2:
        grow(stack, client)
        stack.await_ready()

    host = stack.standby()
    stack.members.remove(host)
    stack.remove(host)
    host.discard()


@step
def cut_power(stack: Stack, client: Client) -> None:
    """After `shrink`, this also shows that the changed pair fails over."""
    holder = stack.holder()
    holder.cut_power()
    client.await_calm()
    holder.boot()


def remove_everything(stack: Stack) -> None:
    def servers() -> list[str]:
        return [host.execute("systemctl show -p MainPID -p ActiveState nginx").stdout for host in stack.members]

    before = servers()
    stack.remove_everything()
    check(not stack.holders(), "the address is still there")
    check(servers() == before, "the service was stopped or restarted")
    for host in stack.members:
        left = host.execute("pgrep -a 'relevo|corosync|pacemaker|pcsd|keepalived|healthcheck'").stdout
        check(not left, f"processes are left on {host.name}:\n{left}")
