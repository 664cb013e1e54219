"""Counts the verdicts of a run, and decides whether it has passed."""

import math
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from .verdicts import Verdict

# The shares of the irregular cases that may be harmful, and that may be harmful, misplaced or minor.
HARMFUL_SHARE_MAX = 0.01
DEVIATING_SHARE_MAX = 0.04
# The share of all cases for which the reference may give no plan.
SKIPPED_SHARE_MAX = 0.01


def is_ordinary(events: list[str]) -> bool:
    """After a failed stop or an action by hand, the result of the reference is often not the right one either."""
    return not any("stop fails " in event or "by-hand " in event for event in events)


def summary(counts: Counter[Verdict], kind: str) -> str:
    verdicts = ", ".join(f"{counts[verdict]} {verdict}" for verdict in Verdict if counts[verdict])
    return f"{counts.total()} {kind} cases ({verdicts or 'none'})"


@dataclass
class Tally:
    ordinary: Counter[Verdict] = field(default_factory=Counter)
    irregular: Counter[Verdict] = field(default_factory=Counter)

    def add(self, events: list[str], verdict: Verdict) -> None:
        counts = self.ordinary if is_ordinary(events) else self.irregular
        counts[verdict] += 1

    def update(self, other: "Tally") -> None:
        self.ordinary += other.ordinary
        self.irregular += other.irregular

    def failures(self, minor_max: int = 0) -> Iterator[str]:
        """The limits that the run has exceeded."""
        both = self.ordinary + self.irregular
        if both.total() == both[Verdict.SKIPPED]:
            yield "no case was compared"

        irregular = self.irregular.total()
        deviating = sum(self.irregular[verdict] for verdict in (Verdict.HARMFUL, Verdict.MISPLACED, Verdict.MINOR))
        limits = [
            ("unsafe", both[Verdict.UNSAFE], 0),
            ("harmful ordinary", self.ordinary[Verdict.HARMFUL], 0),
            ("misplaced ordinary", self.ordinary[Verdict.MISPLACED], 0),
            ("minor ordinary", self.ordinary[Verdict.MINOR], minor_max),
            ("harmful irregular", self.irregular[Verdict.HARMFUL], math.ceil(HARMFUL_SHARE_MAX * irregular)),
            ("deviating irregular", deviating, math.ceil(DEVIATING_SHARE_MAX * irregular)),
            ("skipped", both[Verdict.SKIPPED], math.ceil(SKIPPED_SHARE_MAX * both.total())),
        ]
        for kind, count, limit in limits:
            if count > limit:
                yield f"{count} {kind} cases, and the limit is {limit}"

    def __str__(self) -> str:
        return f"{summary(self.ordinary, 'ordinary')}, {summary(self.irregular, 'irregular')}"
