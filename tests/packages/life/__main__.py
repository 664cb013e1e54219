"""Takes one pair with Relevo and one with keepalived through the same steps, at the same time.

A step fails if a command of the manual fails, if Relevo's client is unserved for clearly longer, if only that client
loses its connection, or if the health is "ok" while it is not served.
"""

import argparse
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from live.checks import ScenarioError

from .client import Client, watching
from .hosts import Site, keep
from .stacks import ADDRESS, Keepalived, Relevo, Stack
from .steps import STEPS, remove_everything

SET_UP = "set-up"
REMOVE = "remove-everything"
PLAYBOOK = "playbook"
NAMES = [PLAYBOOK, SET_UP, *STEPS, REMOVE]
# keepalived's own times vary by its advertisement interval, and the client's by its timeout.
MARGIN_S = 2

# What the client saw, nothing for a step without a client, or why the step could not be completed.
Result = Client | None | ScenarioError


class Life:
    """One pair. After a step that could not be completed, the next one gets new hosts."""

    def __init__(self, stack: Stack) -> None:
        self.stack = stack
        self.is_intact = False

    def attempt(self, name: str) -> Result:
        try:
            return self.run(name)
        except ScenarioError as error:
            self.is_intact = False
            return error

    def run(self, name: str) -> Client | None:
        stack = self.stack
        if name == PLAYBOOK:
            stack.bare_pair()
            stack.set_up_by_playbook()
            stack.await_ready()
            # The other steps use commands that a cluster with a file refuses.
            self.is_intact = False
        elif name == SET_UP or not self.is_intact:
            stack.new_pair()
            if name == SET_UP:
                stack.set_up()
            else:
                stack.set_up_by_hand()
            stack.await_ready()
            self.is_intact = True

        if name == REMOVE:
            remove_everything(stack)
            return None

        client = Client(ADDRESS, stack.claims_health)
        with watching(stack.site, client):
            if name in STEPS:
                STEPS[name](stack, client)
            stack.await_ready()
        return client


def describe(result: Result) -> str:
    if isinstance(result, Client):
        return f"{result.unserved_s:.1f} s, {'reconnected' if result.has_lost_connection else 'connected'}"
    return "done" if result is None else "incomplete"


def faults(ours: Result, theirs: Result) -> list[str]:
    found = [str(result) for result in (ours, theirs) if isinstance(result, ScenarioError)]
    if isinstance(ours, Client) and isinstance(theirs, Client):
        if ours.unserved_s > theirs.unserved_s + MARGIN_S:
            found.append("the client was unserved for longer than under keepalived")
        if ours.has_lost_connection and not theirs.has_lost_connection:
            found.append("the client lost a connection that it kept under keepalived")
        if ours.was_health_wrong:
            found.append("the health was ok while the client was not served")
    return found


def compare(lives: list[Life], names: list[str], stops_at_failure: bool) -> list[str]:
    """Runs the steps, and returns those that have failed."""
    failed = []
    print(f"  {'step':28}{'Relevo':24}keepalived")
    for name in names:
        with ThreadPoolExecutor() as pool:
            ours, theirs = pool.map(Life.attempt, lives, [name] * len(lives))

        found = faults(ours, theirs)
        print(f"{'✗' if found else '✓'} {name:28}{describe(ours):24}{describe(theirs)}", *found, sep="\n    ")
        if found:
            failed.append(name)
            for host in lives[0].stack.site.running():
                print(f"On {host.name}:", host.execute("relevo status; relevo events | tail -n 15").stdout, sep="\n")
            if stops_at_failure:
                break
    return failed


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("tests/packages/check life REPOSITORY TARGET", description=__doc__)
    parser.add_argument("directory", type=Path, help=argparse.SUPPRESS)
    parser.add_argument("--steps", nargs="+", choices=NAMES, default=NAMES, metavar="STEP", help=", ".join(NAMES))
    parser.add_argument("--keep", action="store_true", help="keep the hosts after the last step or the first failure")
    parser.add_argument("--hosts", type=int, choices=[1, 2, 3], help="run no step, and keep this many new hosts")
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    sites = [Site(arguments.directory / "now" / name) for name in ("relevo", "keepalived")]
    for site in sites:
        site.create()

    try:
        if arguments.hosts:
            for host in list(sites[0].hosts.values())[: arguments.hosts]:
                host.install()
            keep(sites)
            return 0

        names = [name for name in NAMES if name in arguments.steps]
        failed = compare([Life(Relevo(sites[0])), Life(Keepalived(sites[1]))], names, arguments.keep)
        print(f"Failed: {' '.join(failed)}" if failed else f"All {len(names)} steps have passed.")
        if arguments.keep:
            keep(sites)
        return 1 if failed else 0
    finally:
        for site in sites:
            site.clear()


sys.exit(main())
