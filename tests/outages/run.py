"""Measures what the clients of a virtual IP notice of an outage of one node, under Relevo and under keepalived.

Both products run on the same nodes, each with its own address, so they meet the same fault at the same moment.
docs/reference/measurements.md explains the faults and the results. The exit status is 1 if a cell could not run.
"""

import argparse
import os
import random
import re
import shutil
import signal
import sys
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# The library `live` is in the directory `tests`.
sys.path.append(str(Path(__file__).resolve().parents[1]))

import report
import results
from clients import Observer
from cluster import Cluster
from faults import FAULTS
from live.checks import ScenarioError
from live.lab import LabError
from matrix import AFTERMATH_S, CELLS, SETTINGS, Batch, Cell, Setup, split
from networks import NETWORKS
from results import Measured, NotRun, Record

REQUIRED_PROGRAMS = ("keepalived", "nginx", "nft", "ip")


def measure(cluster: Cluster, setup: Setup, cell: Cell) -> Measured:
    cluster.return_addresses()
    time.sleep(0.5)

    with Observer(cluster, cluster.relevo) as relevo, Observer(cluster, cluster.keepalived) as keepalived:
        # The fault begins at a random point between two of keepalived's advertisements.
        time.sleep(0.5 + random.random())

        began_at = time.monotonic()
        with FAULTS[cell.fault](cluster.lab, cell.node):
            time.sleep(cell.seconds)
        lasted_s = time.monotonic() - began_at

        time.sleep(AFTERMATH_S)
    return Measured(setup, cell, relevo.result(), keepalived.result(), lasted_s, os.getloadavg()[0])


class Runner:
    """Runs batches, which may be in different threads, and collects their records."""

    def __init__(self, program: Path, file: Path | None) -> None:
        self.records: list[Record] = []
        self.interrupted = threading.Event()
        self._program = program
        self._file = file
        self._lock = threading.Lock()

    def run(self, batch: Batch) -> None:
        remaining = list(batch.cells)
        while remaining and not self.interrupted.is_set():
            cluster = Cluster(self._program, batch.setup)
            try:
                cluster.set_up()
                self._use(cluster, batch.setup, remaining)
            except (LabError, ScenarioError) as error:
                for cell in remaining:
                    self._keep(NotRun(batch.setup, cell, f"the set-up failed: {error}"))
                return
            finally:
                cluster.lab.down()

    def _use(self, cluster: Cluster, setup: Setup, remaining: list[Cell]) -> None:
        """Takes cells from the list until one cannot run, which leaves the lab in an unknown state."""
        while remaining and not self.interrupted.is_set():
            cell = remaining.pop(0)
            try:
                self._keep(measure(cluster, setup, cell))
            except (LabError, ScenarioError) as error:
                self._keep(NotRun(setup, cell, str(error)))
                return

    def _keep(self, record: Record) -> None:
        with self._lock:
            # Ctrl-C also ends the commands of a fault, so the cell in progress is not valid.
            if self.interrupted.is_set():
                return

            self.records.append(record)
            print(" | ".join([str(record.setup), *report.row(record)]), file=sys.stderr, flush=True)
            if self._file:
                results.append(self._file, record)


def some_of(known: Iterable[str]) -> Callable[[str], list[str]]:
    def names(text: str) -> list[str]:
        if not set(text.split(",")) <= set(known):
            raise argparse.ArgumentTypeError(f"choose from {','.join(known)}")
        return text.split(",")

    return names


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=lambda path: Path(path).resolve(), help="the relevo program")
    for option, known in {"--nodes": ["2", "3"], "--settings": list(SETTINGS), "--networks": list(NETWORKS)}.items():
        parser.add_argument(option, type=some_of(known), default=known, help=f"some of {','.join(known)}")
    parser.add_argument("--only", default="", metavar="REGEX", help="selects cells by name, such as 'holder drop 2'")
    parser.add_argument("--rounds", type=positive, default=1, metavar="N", help="how often each cell runs")
    parser.add_argument("--jobs", type=positive, default=1, metavar="N", help="how many labs run side by side")
    parser.add_argument("--json", type=Path, metavar="FILE", help="appends one line for each cell")
    return parser


def choose(arguments: argparse.Namespace) -> dict[Setup, list[Cell]]:
    chosen = {}
    for setting in arguments.settings:
        for (network, nodes), cells in CELLS.items():
            matching = [cell for cell in cells if re.search(arguments.only, str(cell))]
            if matching and network in arguments.networks and str(nodes) in arguments.nodes:
                chosen[Setup(setting, network, nodes)] = matching * arguments.rounds
    return chosen


def main() -> int:
    arguments = parser().parse_args()
    chosen = choose(arguments)
    if not chosen:
        sys.exit("No cell matches these options.")
    if os.geteuid() != 0:
        sys.exit("keepalived needs root: run this as root.")
    if missing := [name for name in REQUIRED_PROGRAMS if not shutil.which(name)]:
        sys.exit(f"First install {', '.join(missing)}.")

    runner = Runner(arguments.program, arguments.json)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: runner.interrupted.set())

    print("set-up | cell | Relevo | keepalived | verdict | lasted, s | load", file=sys.stderr)
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for batch in [pool.submit(runner.run, batch) for batch in split(chosen, arguments.jobs)]:
            batch.result()

    if runner.records:
        print(report.matrix(runner.records), report.summary(runner.records), sep="\n", end="")
    if runner.interrupted.is_set():
        sys.exit("The run was interrupted.")
    return int(any(isinstance(record, NotRun) for record in runner.records))


if __name__ == "__main__":
    sys.exit(main())
