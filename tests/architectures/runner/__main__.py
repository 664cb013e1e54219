"""Compares two crm_simulate programs on reference architectures."""

import argparse
import random
import re
import sys
import tempfile
from dataclasses import replace
from pathlib import Path

from . import listed
from .cluster import Cluster
from .description import CLUSTERS, Architecture
from .explorer import Explorer
from .tally import Tally
from .transitions import Scheduler


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("ours", help="the program to judge")
    parser.add_argument("reference", help="the program to compare it with")
    parser.add_argument("names", nargs="*", help="architectures; the default is all")
    parser.add_argument("--older", metavar="PROGRAM", help="a second reference, whose result an exact case may have")
    parser.add_argument("--events", type=re.compile, metavar="REGEX", help="try each event that matches")
    parser.add_argument("--pairs", type=re.compile, metavar="REGEX", help="try all pairs of events that match")
    parser.add_argument("--recoveries", action="store_true", help="try all events, repairs and disturbed failovers")
    parser.add_argument("--walks", type=int, default=0, metavar="N", help="try N random series of four events")
    parser.add_argument("--seed", type=int, default=random.randrange(1_000_000), help="the default is a new one")
    parser.add_argument("--replay", metavar="'EVENT; EVENT'", help="show the actions of one case")
    parser.add_argument("--ours-leads", action="store_true", help="let the judged program handle all earlier events")
    parser.add_argument("--keep", type=Path, metavar="DIRECTORY", help="save the CIBs of a replay")
    parser.add_argument("--cache", default=":memory:", metavar="FILE", help="keep the answers of the reference")
    return parser.parse_intermixed_args()


def explore(explorer: Explorer, name: str, arguments: argparse.Namespace) -> None:
    cluster = Cluster(Architecture(CLUSTERS / f"{name}.arch"))
    if arguments.replay:
        explorer.replay(cluster, arguments.replay.split("; "), arguments.keep)
        return

    started = explorer.judge(cluster, ["start"])
    if not started:
        return
    if arguments.events:
        explorer.single_events(started.cluster, arguments.events)
    if arguments.recoveries:
        explorer.recoveries(started.cluster)
    if arguments.pairs:
        replace(explorer, is_exact=False).pairs(started.cluster, arguments.pairs)

    for number in range(arguments.walks):
        walker = replace(explorer, is_exact=False, is_ours_leading=explorer.is_ours_leading or number % 2 == 1)
        if started := walker.judge(cluster, ["start"]):
            walker.walk(started.cluster, random.Random(f"{name} {arguments.seed} {number}"))


def main() -> int:
    arguments = parse_arguments()
    if arguments.walks:
        print(f"seed {arguments.seed}")

    total = Tally()
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        reference = Scheduler(arguments.reference, work, arguments.cache)
        older = Scheduler(arguments.older, work, arguments.cache) if arguments.older else None
        for name in arguments.names or sorted(file.stem for file in CLUSTERS.glob("*.arch")):
            ours = Scheduler(arguments.ours, work)
            entries = {case: entry for case, entry in listed.read().items() if case.architecture == name}
            explorer = Explorer(ours, reference, older, entries, is_ours_leading=arguments.ours_leads)
            explore(explorer, name, arguments)
            print(f"# {name}: {explorer.tally}", flush=True)
            total.update(explorer.tally)

    print(total)
    failures = list(total.failures())
    for failure in failures:
        print(f"FAILED: {failure}")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
