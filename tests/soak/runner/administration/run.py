"""Plays plans on both stacks, one step at a time, so that both meet the same load."""

import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from random import Random

from live.checks import ScenarioError, wait_until
from live.lab import LabError

from ..stored import Store
from .plan import Plan, Step, random_plan, show
from .stack import Stack
from .steps import Administrator
from .verdicts import LATER_S, Effects, Watch, divergence, judge

# New clusters after this many steps, so that the form of corosync.conf varies and a plan is quick to repeat.
ROUND_STEPS = 20


@dataclass
class Tally:
    clean: int = 0
    worse: int = 0
    incomparable: int = 0

    def require_comparisons(self) -> None:
        if self.incomparable > 1 + self.clean // 2:
            raise LabError(f"too few steps can be compared: {self}")

    def __str__(self) -> str:
        return f"{self.clean}/{self.clean + self.worse} steps clean; {self.incomparable} could not be compared"


class Side:
    def __init__(self, stack: Stack) -> None:
        self._stack = stack
        self._administrator = Administrator(stack)

    def take(self, step: Step) -> Watch:
        watch = Watch(self._stack)
        self._stack.ledger.note(f"step {show([step])}")
        try:
            self._administrator.take(step)
        except ScenarioError as error:
            watch.error = str(error)
        watch.unlisted = self._administrator.unlisted_members()
        self._stack.ledger.note(" ".join((watch.error or "at rest").split()))
        return watch


def final_effects(relevo: Watch, upstream: Watch) -> tuple[Effects, Effects]:
    """A cluster can appear to be at rest just before it acts, so a difference counts only if it lasts."""

    def agree() -> bool:
        effects = relevo.effects(), upstream.effects()
        return not judge(*effects) and not divergence(*effects)

    wait_until(agree, LATER_S)
    return relevo.effects(), upstream.effects()


class Run:
    def __init__(self, program: Path, logs: Path, keeps_failed_labs: bool) -> None:
        self._program = program
        self._logs = logs
        self._keeps_failed_labs = keeps_failed_labs
        self._tally = Tally()

    def explore(self, seed: int, steps: int, store: Store) -> bool:
        tally = self._tally
        number = 0
        while (remaining := steps - tally.clean - tally.worse) and not (tally.worse and self._keeps_failed_labs):
            tally.require_comparisons()
            number += 1
            label = f"{seed}.{number}"
            self._play(label, random_plan(Random(label), min(remaining, ROUND_STEPS)), store)

        print(tally)
        return not tally.worse

    def replay(self, plans: list[Plan], may_diverge: bool) -> bool:
        for number, plan in enumerate(plans, 1):
            self._play(f"plan-{number}", plan)

        print(self._tally)
        if self._tally.worse:
            return False
        if self._tally.incomparable and not may_diverge:
            raise LabError("a plan could not be compared to its end")
        self._tally.require_comparisons()
        return True

    def _play(self, label: str, plan: Plan, store: Store | None = None) -> None:
        """Plays a plan on new clusters, until they differ."""
        with (
            Stack(self._program, "relevo") as relevo,
            Stack(self._program, "upstream") as upstream,
            ThreadPoolExecutor() as pool,
        ):
            sides = [Side(relevo), Side(upstream)]
            for number, step in enumerate(plan, 1):
                effects = final_effects(*pool.map(Side.take, sides, [step, step]))
                complaint = self._count(*effects)
                print(f"{time.strftime('%T')} {label} step {number}: {show([step])}: {complaint or 'ok'}")
                if complaint:
                    print(f"  plan: {show(plan[:number])}")
                    self._preserve(label, [relevo, upstream])
                    if store and judge(*effects):
                        store.add(f"administration-{label}", complaint, [show(plan[:number])])
                    return

    def _count(self, relevo: Effects, upstream: Effects) -> str | None:
        if verdicts := judge(relevo, upstream):
            self._tally.worse += 1
            return ", ".join(f"{verdict.upper()} ({complaint})" for verdict, complaint in verdicts.items())
        if reason := divergence(relevo, upstream):
            self._tally.incomparable += 1
            return f"not comparable ({reason})"
        self._tally.clean += 1
        return None

    def _preserve(self, label: str, stacks: list[Stack]) -> None:
        directory = self._logs / f"administration-{label}"
        print(f"  logs: {directory}")
        for stack in stacks:
            stack.save_logs(directory / stack.name)
            if self._tally.worse and self._keeps_failed_labs:
                stack.keep()
