"""Applies faults to a live cluster, and judges it by what really runs. See tests/soak/README.md."""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

from live.lab import LabError

from . import administration, standby, virtual_ip
from .cluster import Cluster
from .configuration import Setup, Topology
from .judge import NO_EFFECT, PANIC, Judge, Outcome, Verdict
from .plan import ROLES, Plan, choices, parse, random_plan, show
from .stored import Parser, Store

CANNOT_RUN = 2
MAX_BUSY_LOOPS = 64
# Upstream's behaviour does not excuse these verdicts.
NEVER_SHARED = {Verdict.TWICE, Verdict.PANIC}
# With --administration: a step in which upstream itself fails.
INCOMPARABLE = "incomparable"

# A plan, the seconds of patience, and the verdicts that it must get.
SELF_TESTS = (
    ("0 20 strip dc lies; 0.2 20 partition app both", 1, {Verdict.TWICE}),
    (
        "0 3 writes dc; 0 6 slow dc db start 2; 1 0 sabotage dc overlap; "
        "6 0 sabotage dc lost; 6 0 sabotage dc growth; 8 0 sabotage member panic",
        90,
        {Verdict.OVERLAP, Verdict.LOST, Verdict.GROWTH, Verdict.PANIC},
    ),
    ("0 3 sabotage dc outage", 5, {Verdict.OUTAGE}),
    ("0 3 sabotage dc degraded", 5, {Verdict.DEGRADED}),
    ("0 0 sabotage dc degraded; 5 0 crash app app", 28, {Verdict.MISREPORTED}),
    ("0 lasting strip dc jammed; 1 lasting host app freeze thaw", 5, {Verdict.STALLED}),
)
STANDBY_SELF_TESTS = (
    ("0 0 fence active", 5, {Verdict.FENCED}),
    ("0 3 sabotage active degraded", 5, {Verdict.DEGRADED}),
    ("0 8 fail active db monitor", 5, {Verdict.INTERRUPTED}),
    ("0 6 slow active app start 3; 0.2 2 crash active app", 5, {Verdict.UNSERVED}),
)
VIP_SELF_TESTS = (("0 0 sabotage app unserved; 1 4 sick app", 10, {Verdict.UNSERVED}),)
FENCED_VIP_SELF_TESTS = (("0 20 strip dc lies; 0.2 20 partition app both", 1, {Verdict.TWICE}),)
# Log messages that no sabotage can cause, and whether each is a panic. Upstream logs the second when a step kills its
# scheduler.
LOG_SELF_TESTS = (
    ("the scheduler failed on this configuration", True),
    ("Connection to the scheduler failed", False),
)


@dataclass(frozen=True)
class Mode:
    cluster: type[Cluster]
    judge: type[Judge]
    choices: Callable[[Setup], list[str]]
    random_plan: Callable[[Random, Setup, list[str]], Plan]


def mode_of(setup: Setup) -> Mode:
    if setup.has_only_address:
        return Mode(virtual_ip.VipCluster, virtual_ip.VipJudge, virtual_ip.choices, virtual_ip.random_plan)
    if setup.spares_active_node:
        return Mode(Cluster, standby.StandbyJudge, standby.choices, standby.random_plan)
    return Mode(Cluster, Judge, choices, random_plan)


def numbered(plans: list[Plan]) -> Iterator[tuple[str, Plan]]:
    return ((f"plan-{number}", plan) for number, plan in enumerate(plans, 1))


@dataclass(frozen=True)
class Run:
    program: Path
    setup: Setup
    patience_s: float
    logs: Path
    keeps_failed_lab: bool

    def play(self, rounds: Iterator[tuple[str, Plan]], store: Store | None = None) -> list[Outcome]:
        """Plays labelled plans on one new cluster, so that history and leaks add up, until the first verdict."""
        outcomes = []
        played = []
        mode = mode_of(self.setup)
        with mode.cluster(self.program, self.setup) as cluster:
            judge = mode.judge(cluster, self.patience_s)
            start = judge.await_start()
            if start.verdicts:
                self._preserve(cluster, "start", start)
                raise LabError(f"the cluster did not start: {start}")

            for label, plan in rounds:
                outcome = judge.play(plan)
                played.append(show(plan))
                outcomes.append(outcome)
                print(f"{time.strftime('%T', time.localtime(outcome.began))} {label}: {outcome}: {show(plan)}")
                for entry in cluster.ledger.entries(outcome.began):
                    if NO_EFFECT in entry:
                        print(entry)
                if outcome.verdicts or outcome.recovery_s > self.patience_s / 2:
                    self._preserve(cluster, label, outcome)
                if outcome.verdicts:
                    if store:
                        store.add(f"{self.setup.topology}-{label}", str(outcome), played)
                    break
            print(f"  {len(cluster.lab.fencings())} fencings, {len(cluster.acknowledged)} acknowledged changes")
        return outcomes

    def verdicts(self, plans: list[Plan]) -> set[Verdict]:
        return set(self.play(numbered(plans))[-1].verdicts)

    def _preserve(self, cluster: Cluster, label: str, outcome: Outcome) -> None:
        directory = self.logs / f"{self.setup.topology}-{self.setup.node_count}-{label}"
        cluster.save_logs(directory)
        (directory / "round.txt").write_text("\n".join(cluster.ledger.entries(outcome.began)) + "\n")
        print(f"  logs: {directory}")
        if outcome.verdicts and self.keeps_failed_lab:
            cluster.keep()


def explore(run: Run, seed: int, seconds: float, allowed: list[str], store: Store) -> bool:
    deadline = time.monotonic() + seconds
    choose_plan = mode_of(run.setup).random_plan

    def random_rounds() -> Iterator[tuple[str, Plan]]:
        number = 1
        while number == 1 or time.monotonic() < deadline:
            label = f"{seed}.{number}"
            yield label, choose_plan(Random(label), run.setup, allowed)
            number += 1

    rounds = random_rounds()
    outcomes = run.play(rounds, store)
    while time.monotonic() < deadline and not run.keeps_failed_lab:
        outcomes += run.play(rounds, store)

    clean = sum(not outcome.verdicts for outcome in outcomes)
    print(f"{clean}/{len(outcomes)} rounds clean")
    return 0 < clean == len(outcomes)


def is_expected(outcomes: list[Outcome], plans: list[Plan], shared: set[str]) -> bool:
    """Whether all plans were played, and the last one has only verdicts that upstream shares."""
    return len(outcomes) == len(plans) and set(outcomes[-1].verdicts) <= shared


def replay(run: Run, plans: list[Plan], minimises: bool, shared: set[str]) -> bool:
    outcomes = run.play(numbered(plans))
    verdicts = set(outcomes[-1].verdicts)
    has_passed = is_expected(outcomes, plans, shared)
    if verdicts and has_passed:
        print("upstream shares this failure")

    if verdicts and minimises:
        run = replace(run, keeps_failed_lab=False, logs=run.logs / "minimise")
        *history, last = plans
        for step in plans[-1]:
            shorter = [other for other in last if other is not step]
            if shorter and verdicts & run.verdicts([*history, shorter]):
                last = shorter
        print(f"minimal: {show(last)}")
    return has_passed


def limits_shared_failures() -> bool:
    def passes(*rounds: list[Verdict]) -> bool:
        outcomes = [Outcome(verdicts=dict.fromkeys(verdicts, "")) for verdicts in rounds]
        return is_expected(outcomes, [[], []], {Verdict.STALLED})

    is_strict = not passes([], [Verdict.STALLED, Verdict.LOST]) and not passes([Verdict.STALLED])
    return is_strict and passes([], [Verdict.STALLED])


def stores_plans(program: Path) -> bool:
    setup = Setup(Topology.MIXED, 3, "udpu", has_upstream_corosync=True, spares_active_node=True)
    plans = ["0 0 fence standby", "0 lasting hang dc controld; 1 0 crash app app"]
    with tempfile.TemporaryDirectory() as directory:
        Store(Path(directory), setup.options).add("test", "a complaint\nof two lines", plans)
        options = argument_parser().parse_args([f"--program={program}", f"@{directory}/test.plan"])
    return setup_of(options) == setup and options.plan == plans


def self_test(run: Run) -> bool:
    for line, is_panic in LOG_SELF_TESTS:
        if bool(PANIC.search(line)) != is_panic:
            print(f"the judge misreads this log message: {line}")
            return False

    if not limits_shared_failures():
        print("--shared-with-upstream excuses the wrong verdicts")
        return False

    if not stores_plans(run.program):
        print("a stored plan differs from the one that was played")
        return False

    if not administration.notices_extra_fencing():
        print("the judge of --administration misses a fencing")
        return False

    if not administration.notices_extra_interruption():
        print("the judge of --administration misses an interruption")
        return False

    noticed: set[Verdict] = set()
    missed: set[Verdict] = set()
    for setup, tests in (
        (Setup(), SELF_TESTS),
        (Setup(spares_active_node=True), STANDBY_SELF_TESTS),
        (Setup(Topology.FILE, has_only_address=True), VIP_SELF_TESTS),
        (Setup(has_only_address=True), FENCED_VIP_SELF_TESTS),
    ):
        for text, patience_s, expected in tests:
            case = Run(run.program, setup, patience_s, run.logs / "self-test", keeps_failed_lab=False)
            verdicts = case.verdicts([parse(text)])
            noticed |= expected & verdicts
            missed |= expected - verdicts

    print(f"{len(noticed - missed)}/{len(Verdict)} sabotages noticed")
    return noticed - missed == set(Verdict)


@contextmanager
def busy_loops(count: int) -> Iterator[None]:
    # A loop also ends if the runner is killed.
    script = f"while [ -e /proc/{os.getpid()} ]; do :; done"
    loops = [subprocess.Popen(["sh", "-c", script]) for _ in range(min(count, MAX_BUSY_LOOPS))]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def argument_parser() -> argparse.ArgumentParser:
    parser = Parser(prog="cargo xtask soak", description=__doc__, fromfile_prefix_chars="@")
    add = parser.add_argument
    add("--program", type=Path, required=True, help="the relevo program; by default, xtask builds it")
    add("--topology", type=Topology, choices=list(Topology), default=Topology.FENCED)
    add("--nodes", type=int, choices=range(2, 9), default=2)
    add("--transport", choices=("udp", "udpu", "knet"), default="knet")
    add("--corosync", "--engine", choices=("relevo", "upstream", "reference"), default="relevo")
    add("--upstream", action="store_true", help="run upstream's whole stack, for comparison")
    add("--seed", type=int, default=1)
    add("--minutes", type=float, default=10)
    add("--seconds", type=float)
    add("--only", metavar="KIND,...", help="the kinds of faults in random plans")
    add("--plan", action="append", default=[], help="play this plan; repeat the option for further rounds")
    add("--shared-with-upstream", metavar="VERDICT,...", help="the last plan may get these verdicts, as on upstream")
    add("--standby", action="store_true", help="give faults only to standbys; the active node must be left alone")
    add("--vip", action="store_true", help="run only an address of relevo vip, whose clients hold connections")
    add("--administration", action="store_true", help="play an administrator's steps on Relevo and on upstream")
    add("--steps", type=int, default=100, help="with --administration: how many random steps to compare")
    add("--minimise", action="store_true", help="drop the steps of the last plan that its verdict does not need")
    add("--self-test", action="store_true", help="show that each verdict can occur")
    add("--patience", type=float, default=150, help="seconds allowed for a recovery")
    add("--load", type=int, default=0, help="the number of busy loops beside the cluster")
    add("--out", type=Path, default=Path("target/tests/soak"), help="for the logs of failed and slow rounds")
    add("--store", type=Path, help="the directory for random plans that fail; by default, that of --out")
    add("--keep", action="store_true", help="stop at the first verdict and leave the lab running")
    return parser


def setup_of(options: argparse.Namespace) -> Setup:
    return Setup(
        options.topology,
        options.nodes,
        options.transport,
        options.upstream,
        options.corosync != "relevo",
        options.standby,
        options.vip or options.topology == Topology.FILE,
    )


def shared_verdicts(options: argparse.Namespace) -> set[str]:
    if options.shared_with_upstream is None:
        return set()

    shared = set(options.shared_with_upstream.split(","))
    known: set[str] = {INCOMPARABLE} if options.administration else {*Verdict} - NEVER_SHARED
    if not (options.plan and shared <= known):
        raise ValueError(f"--shared-with-upstream needs --plan, and takes: {', '.join(sorted(known))}")
    return shared


def known_kinds(setup: Setup) -> list[str]:
    return mode_of(setup).choices(setup)


def check_options(setup: Setup, plans: list[Plan], allowed: list[str]) -> None:
    targets = [*ROLES, *setup.hosts]
    if setup.spares_active_node:
        targets = [*standby.ROLES, *setup.hosts]
        if setup.topology not in (Topology.FENCED, Topology.MIXED):
            raise ValueError("--standby needs the topology fenced or mixed")
    if setup.has_only_address:
        if setup.topology not in (Topology.FENCED, Topology.UNFENCED, Topology.FILE):
            raise ValueError("--vip needs the topology fenced, unfenced or file")
        if setup.spares_active_node or setup.is_upstream or setup.has_upstream_corosync or setup.transport != "knet":
            raise ValueError("--vip cannot be combined with --standby, --upstream, --corosync or --transport")
    if any(step.target not in targets for plan in plans for step in plan):
        raise ValueError(f"the target of a step must be one of: {', '.join(targets)}")
    if not set(allowed) <= set(known_kinds(setup)):
        raise ValueError(f"with this topology, --only takes: {', '.join(known_kinds(setup))}")
    if setup.topology == Topology.QDEVICE and setup.node_count % 2:
        raise ValueError("the quorum device needs an even number of nodes")


def check_machine(program: Path, needs_upstream: bool) -> None:
    if needs_upstream and not os.path.exists("/usr/sbin/pacemakerd"):
        raise ValueError("upstream is not installed; run 'cargo xtask test --install'")
    if not program.is_file():
        raise ValueError(f"{program} is not a program")
    if os.geteuid() != 0:
        raise ValueError("the lab needs root")


def main() -> int:
    parser = argument_parser()
    options = parser.parse_args()
    setup = setup_of(options)
    store = Store(options.store or options.out, ["--administration"] if options.administration else setup.options)
    run = Run(options.program, setup, options.patience, options.out, options.keep)
    allowed = options.only.split(",") if options.only else known_kinds(setup)
    seconds = 60 * options.minutes if options.seconds is None else options.seconds
    try:
        shared = shared_verdicts(options)
        if options.administration:
            procedures = [administration.parse(text) for text in options.plan]
            check_machine(run.program, needs_upstream=True)
        else:
            plans = [parse(text) for text in options.plan]
            check_options(setup, plans, allowed)
            check_machine(run.program, needs_upstream=bool(setup.upstream_nodes))
    except ValueError as error:
        parser.error(str(error))

    # Unwinding takes the lab down.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(CANNOT_RUN))
    try:
        with busy_loops(options.load):
            if options.administration:
                comparison = administration.Run(options.program, options.out, options.keep)
                if procedures:
                    has_passed = comparison.replay(procedures, may_diverge=INCOMPARABLE in shared)
                else:
                    has_passed = comparison.explore(options.seed, options.steps, store)
            elif options.self_test:
                has_passed = self_test(run)
            elif plans:
                has_passed = replay(run, plans, options.minimise, shared)
            else:
                has_passed = explore(run, options.seed, seconds, allowed, store)
    except LabError as error:
        print(error, file=sys.stderr)
        return CANNOT_RUN
    return 0 if has_passed else 1


if __name__ == "__main__":
    sys.exit(main())
