"""Counts the verdicts of a run, and decides whether it has passed."""

import math
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field

from .verdicts import Verdict

# The share of the combined cases in which only the reference may end with a service. The README derives it.
DOWN_SHARE_MAX = 0.01
# The share of all cases that may be skipped.
SKIPPED_SHARE_MAX = 0.01


def summary(counts: Counter[Verdict], kind: str) -> str:
    verdicts = ", ".join(f"{counts[verdict]} {verdict}" for verdict in Verdict if counts[verdict])
    return f"{counts.total()} {kind} cases ({verdicts or 'none'})"


@dataclass
class Tally:
    # The cases that must end as with the reference.
    exact: Counter[Verdict] = field(default_factory=Counter)
    # The cases that must keep the invariants.
    combined: Counter[Verdict] = field(default_factory=Counter)
    # The number of listed cases that no longer differ as the list says.
    outdated: int = 0

    def update(self, other: "Tally") -> None:
        self.exact += other.exact
        self.combined += other.combined
        self.outdated += other.outdated

    def failures(self) -> Iterator[str]:
        """The limits that the run has exceeded."""
        both = self.exact + self.combined
        if both.total() == both[Verdict.SKIPPED]:
            yield "no case was compared"

        unlisted = self.exact[Verdict.DOWN] + self.exact[Verdict.DIFFERENT] + self.exact[Verdict.SKIPPED]
        limits = [
            ("are unsafe", both[Verdict.UNSAFE], 0),
            ("differ and are not listed", unlisted, 0),
            ("are listed but do not differ in that way", self.outdated, 0),
            ("leave a service down", self.combined[Verdict.DOWN], math.ceil(DOWN_SHARE_MAX * self.combined.total())),
            ("are skipped", both[Verdict.SKIPPED], math.ceil(SKIPPED_SHARE_MAX * both.total())),
        ]
        for kind, count, limit in limits:
            if count > limit:
                yield f"{count} cases {kind}, and the limit is {limit}"

    def __str__(self) -> str:
        return f"{summary(self.exact, 'exact')}, {summary(self.combined, 'combined')}"
