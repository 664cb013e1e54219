"""Moves a booth ticket between two Relevo clusters, with the commands of docs/how-to/booth.md.

Usage: python3 tests/booth/run.py PROGRAM CACHE

PROGRAM is the relevo program. CACHE is a directory that keeps booth from Debian 13 between runs. Each scenario
continues where the previous one has ended, so the first failure ends the run.
"""

import os
import sys
import time
from collections.abc import Callable
from pathlib import Path

# The library `live` is in the directory `tests`.
sys.path.append(str(Path(__file__).resolve().parents[1]))

from live.checks import ScenarioError
from live.upstream import unpack_debian_13
from sites import ARBITRATOR, EAST, WEST, Site, Sites, require, until

# The ticket's options in the guide.
EXPIRE_S = 40
ACQUIRE_AFTER_S = 10
# Long enough for a ticket that is not renewed to expire and be acquired by the other site.
SETTLE_S = EXPIRE_S + ACQUIRE_AFTER_S + 5

REQUIRED_FILES = {
    "/usr/bin/mmdebstrap": "mmdebstrap",
    "/usr/sbin/nft": "nftables",
    "/usr/sbin/booth": "booth",
    "/usr/lib/ocf/resource.d/pacemaker/booth-site": "booth-pacemaker",
    "/usr/lib/ocf/resource.d/heartbeat": "resource-agents",
}


def stays_at(sites: Sites, holder: Site, other: Site) -> None:
    """The service is not restarted or moved, and both sites agree who has the ticket."""
    starts = sites.starts()
    time.sleep(SETTLE_S)
    require(f"the service still runs at {holder.name}", sites.runs_at(holder) and sites.starts() == starts)
    require(f"only {holder.name} has the ticket", sites.has_ticket(holder) and not sites.has_ticket(other))
    for site in (holder, other):
        is_known = sites.names_leader(site, holder.booth_address)
        require(f"booth at {site.name} names {holder.name} as the leader", is_known)


def note(text: str, since: float) -> None:
    print(f"    {text} after {time.monotonic() - since:.1f} s", flush=True)


def nothing_runs_before_the_grant(sites: Sites) -> None:
    sites.create_clusters()
    sites.follow_guide("Configure booth")
    sites.follow_guide("Make resources depend on the ticket")
    for site in (EAST, WEST):
        sites.add_lock_holder(site)
    until("booth runs at both sites", lambda: sites.runs_booth(EAST) and sites.runs_booth(WEST))
    for site in (EAST, WEST):
        sites.lab.settle(site.nodes)
    require("the service has not started", not sites.starts())


def a_grant_starts_the_resources(sites: Sites) -> None:
    status = sites.follow_guide("Grant the ticket")
    require(f"the status names the leader:\n{status}", f"leader: {EAST.booth_address}" in status)
    until("the service runs at east", lambda: sites.runs_at(EAST))
    is_granted = sites.succeeds(WEST.nodes[0], "pcs booth ticket grant service")
    require("a second grant is refused", not is_granted and not sites.has_ticket(WEST))


def a_cut_off_site_stops_before_the_other_starts(sites: Sites) -> None:
    start = time.monotonic()
    with sites.isolated(EAST):
        until("the service has stopped at east", lambda: not sites.runs_at(EAST))
        note("stopped", start)
        until("the service runs at west", lambda: sites.runs_at(WEST))
        note("started at the other site", start)
        require("east has given up the ticket", not sites.has_ticket(EAST))
    stays_at(sites, WEST, EAST)


def a_site_without_power_loses_the_ticket(sites: Sites) -> None:
    start = time.monotonic()
    for node in WEST.nodes:
        sites.control("kill", node)
    until("the service runs at east", lambda: sites.runs_at(EAST))
    note("started at the other site", start)
    starts = sites.starts()
    sites.power_on(WEST)
    until("booth runs at west", lambda: sites.runs_booth(WEST))
    stays_at(sites, EAST, WEST)
    require("west has not started the service", sites.starts() == starts)


def the_ticket_stays_without_the_arbitrator(sites: Sites) -> None:
    sites.control("cut", ARBITRATOR)
    stays_at(sites, EAST, WEST)
    sites.control("heal", ARBITRATOR)


def the_ticket_moves_on_request(sites: Sites) -> None:
    sites.follow_guide("Move the ticket")
    until("the service runs at west", lambda: sites.runs_at(WEST))
    require("east has given up the ticket", not sites.has_ticket(EAST))


def the_ticket_stays_when_the_node_of_booth_fails(sites: Sites) -> None:
    location = sites.run(WEST.nodes[0], "crm_resource --locate --quiet --resource booth-booth-service")
    survivor = next(node for node in WEST.nodes if node != location)
    start, count = time.monotonic(), len(sites.starts())
    sites.control("kill", location)
    until("the service has restarted", lambda: len(sites.starts()) > count)
    note("restarted", start)
    time.sleep(SETTLE_S)
    require(f"the service has started only on {survivor}", sites.starts()[count:] == [survivor] and sites.is_running())
    # Fencing has rebooted the node.
    sites.prepare(location)
    sites.run(location, "pcs cluster start --wait")
    sites.lab.settle([location, survivor])
    require("the node's return has restarted nothing", sites.starts()[count:] == [survivor])


def a_revoked_ticket_stays_with_no_site(sites: Sites) -> None:
    sites.run(WEST.nodes[0], "pcs booth ticket revoke service")
    until("the service has stopped", lambda: not sites.is_running())
    starts = sites.starts()
    time.sleep(SETTLE_S)
    require("the service stays stopped", sites.starts() == starts)
    require("no site has the ticket", not sites.has_ticket(EAST) and not sites.has_ticket(WEST))
    require("booth knows no leader", all(sites.names_leader(site, "none") for site in (EAST, WEST)))


SCENARIOS: tuple[Callable[[Sites], None], ...] = (
    nothing_runs_before_the_grant,
    a_grant_starts_the_resources,
    a_cut_off_site_stops_before_the_other_starts,
    a_site_without_power_loses_the_ticket,
    the_ticket_stays_without_the_arbitrator,
    the_ticket_moves_on_request,
    the_ticket_stays_when_the_node_of_booth_fails,
    a_revoked_ticket_stays_with_no_site,
)


def play(sites: Sites) -> int:
    """Returns how many scenarios have passed."""
    for passed, scenario in enumerate(SCENARIOS):
        try:
            scenario(sites)
            require(f"the service never runs twice, but did on {sites.overlaps()}", not sites.overlaps())
        except ScenarioError as error:
            print(f"test {scenario.__name__} ... FAILED\n{error}\nstarts: {sites.starts()}\n{sites.describe()}")
            return passed
        print(f"test {scenario.__name__} ... ok", flush=True)
    return len(SCENARIOS)


def missing_prerequisite() -> str | None:
    if os.geteuid() != 0:
        return "the booth test needs root (run it as root)"
    packages = [package for path, package in REQUIRED_FILES.items() if not Path(path).exists()]
    return f"the booth test lacks packages (apt install {' '.join(packages)})" if packages else None


def main() -> int:
    if len(sys.argv) != 3:
        print(__doc__, file=sys.stderr)
        return 2
    if reason := missing_prerequisite():
        print(f"SKIPPED: {reason}")
        return 0
    program, cache = (Path(word).resolve() for word in sys.argv[1:])
    with Sites(program, unpack_debian_13(cache, "booth")) as sites:
        passed = play(sites)

    failed = int(passed < len(SCENARIOS))
    verdict, ignored = "FAILED" if failed else "ok", len(SCENARIOS) - passed - failed
    print(f"test result: {verdict}. {passed} passed; {failed} failed; {ignored} ignored")
    return failed


if __name__ == "__main__":
    sys.exit(main())
