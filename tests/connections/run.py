"""Measures what clients with open connections see when a virtual IP moves, under Relevo, keepalived and upstream.

docs/reference/measurements.md explains the cases. The exit status is 1 if a case could not run, or if Relevo fails one
that it must pass.
"""

import argparse
import multiprocessing
import os
import shutil
import signal
import sys
import threading
from collections.abc import Callable, Iterable
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from pathlib import Path

# The library `live` is in the directory `tests`.
sys.path.append(str(Path(__file__).resolve().parents[1]))

import cases
import cost
import events
import programs
import rolling
from cases import CASES, EVENTS, PRODUCTS, ROLLING, SCENARIOS, Case, Outcome, Record
from live.checks import ScenarioError
from live.lab import LabError
from networks import FAMILIES, NETWORKS
from pair import NODES, Pair

MEASUREMENTS = {
    **dict.fromkeys(EVENTS, events.measure),
    **dict.fromkeys(ROLLING, rolling.measure),
    "programs": programs.measure,
    "cost": cost.measure,
}


def measure(program: Path, case: Case, logs: Path | None) -> Record:
    pair = Pair(program, case)
    try:
        try:
            record = Record(case, MEASUREMENTS[case.scenario](pair), True, os.getloadavg()[0])
        except (LabError, ScenarioError) as error:
            record = Record(case, Outcome(False, str(error)), False, os.getloadavg()[0])

        if logs and not record.outcome.passed:
            keep_logs(pair, logs / str(case).replace(" ", "-"))
        return record
    finally:
        pair.lab.down()


def keep_logs(pair: Pair, directory: Path) -> None:
    for node in NODES:
        (directory / node).mkdir(parents=True, exist_ok=True)
        for log in pair.lab.logs(node):
            shutil.copy(log, directory / node)


class Runner:
    """Runs cases, which may be in different threads, and collects their records."""

    def __init__(self, program: Path, file: Path | None, logs: Path | None) -> None:
        self.records: list[Record] = []
        self.interrupted = threading.Event()
        self._program = program
        self._file = file
        self._logs = logs
        self._lock = threading.Lock()

    def run(self, case: Case) -> None:
        if self.interrupted.is_set():
            return

        # Each case has a process of its own, whose end also ends the clients that hang.
        with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
            result = pool.submit(measure, self._program, case, self._logs)

        with self._lock:
            # Ctrl-C also ends the commands of a case, so the case in progress is not valid.
            if self.interrupted.is_set():
                return

            record = result.result()
            self.records.append(record)
            print(record, flush=True)
            if self._file:
                cases.append(self._file, record)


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
    choices = {"--scenarios": SCENARIOS, "--products": PRODUCTS, "--families": FAMILIES, "--networks": NETWORKS}
    for option, known in choices.items():
        parser.add_argument(option, type=some_of(known), default=known, help=f"some of {','.join(known)}")
    parser.add_argument("--rounds", type=positive, default=1, metavar="N", help="how often each case runs")
    parser.add_argument("--jobs", type=positive, default=1, metavar="N", help="how many labs run side by side")
    parser.add_argument("--json", type=Path, metavar="FILE", help="appends one line for each case")
    parser.add_argument("--logs", type=Path, metavar="DIRECTORY", help="keeps the nodes' logs of cases that fail")
    return parser


def choose(arguments: argparse.Namespace) -> list[Case]:
    return [
        case
        for _ in range(arguments.rounds)
        for case in CASES
        if case.scenario in arguments.scenarios
        and case.product in arguments.products
        and case.family in arguments.families
        and case.network in arguments.networks
    ]


def missing_packages(chosen: list[Case]) -> list[str]:
    found: dict[str, object] = {"nginx": shutil.which("nginx"), "nftables": shutil.which("nft")}
    for case in chosen:
        if case.product == "keepalived":
            found |= {"keepalived": shutil.which("keepalived"), "curl": shutil.which("curl")}
        if case.scenario == "programs":
            found |= {"postgresql": programs.postgresql_directory(), "redis-server": shutil.which("redis-server")}
            found |= {"curl": shutil.which("curl")}
        if case.scenario in ROLLING:
            found |= {"openssh-client": shutil.which("ssh"), "openssh-server": rolling.ssh_server()}
    return [package for package, path in found.items() if not path]


def main() -> int:
    arguments = parser().parse_args()
    chosen = choose(arguments)
    if not chosen:
        sys.exit("No case matches these options.")
    if os.geteuid() != 0:
        sys.exit("nginx and keepalived need root: run this as root.")
    if missing := missing_packages(chosen):
        sys.exit(f"First install {', '.join(missing)}.")

    runner = Runner(arguments.program, arguments.json, arguments.logs)
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: runner.interrupted.set())

    with ThreadPoolExecutor(arguments.jobs) as pool:
        for job in [pool.submit(runner.run, case) for case in chosen if not case.runs_alone]:
            job.result()
    for case in chosen:
        if case.runs_alone:
            runner.run(case)

    if runner.interrupted.is_set():
        sys.exit("The run was interrupted.")

    required = [record.outcome.passed for record in runner.records if record.case.must_pass]
    not_run = sum(not record.has_run for record in runner.records)
    print(f"Relevo passes {sum(required)} of the {len(required)} cases that it must pass; {not_run} could not run.")
    return int(not all(required) or not_run > 0)


if __name__ == "__main__":
    sys.exit(main())
