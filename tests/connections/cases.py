"""The cases of the benchmark, their outcomes, and the file that stores both."""

import itertools
import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from networks import FAMILIES, NETWORKS

#: `handover` is Relevo with that option.
RELEVO = ("relevo", "handover")
PRODUCTS = (*RELEVO, "keepalived", "upstream")

PLANNED = ("move", "drain")
CRASHES = ("power", "cable")
EVENTS = (*PLANNED, *CRASHES, "hang")
ROLLING = ("rolling-check", "rolling-service")
SCENARIOS = (*EVENTS, "programs", *ROLLING, "cost")


@dataclass(frozen=True)
class Case:
    scenario: str
    product: str
    family: str
    network: str

    def __str__(self) -> str:
        return f"{self.scenario} {self.product} {self.family} {self.network}"

    @property
    def exists(self) -> bool:
        if self.scenario == "cost":
            # A router does not change the holder's work.
            return self.product == "relevo" and self.network != "router"
        return self.product in RELEVO or self.scenario not in ROLLING

    @property
    def must_pass(self) -> bool:
        """The other cases run for comparison."""
        return self.product == "handover" or (self.product == "relevo" and self.scenario not in ROLLING)

    @property
    def runs_alone(self) -> bool:
        """All labs share the kernel's table of connections, whose size determines the cost of listing them."""
        return self.scenario == "cost"


CASES = [
    case for case in itertools.starmap(Case, itertools.product(SCENARIOS, PRODUCTS, FAMILIES, NETWORKS)) if case.exists
]


@dataclass(frozen=True)
class Outcome:
    passed: bool
    description: str
    #: The clients that have neither an answer nor an error at the end, including any that the judge excuses.
    hanging: int = 0
    #: The requests that have ended in an error.
    lost: int = 0
    #: The time from the event until the last client learnt that its connection had ended.
    told_s: float | None = None
    #: The holder's processor use in % of a core, for each number of connections.
    processor: dict[str, float] = field(default_factory=dict)


@dataclass(frozen=True)
class Record:
    case: Case
    outcome: Outcome
    #: False if the lab or the set-up has failed, which is no verdict on the product.
    has_run: bool
    load: float

    def __str__(self) -> str:
        verdict = "not run" if not self.has_run else "pass" if self.outcome.passed else "FAIL"
        return f"{self.case!s:<42} {verdict:<7} {self.outcome.description} (load {self.load:.0f})"


def append(path: Path, record: Record) -> None:
    with path.open("a") as file:
        print(json.dumps(asdict(record)), file=file)


def parse(line: str) -> Record:
    fields = json.loads(line)
    return Record(Case(**fields["case"]), Outcome(**fields["outcome"]), fields["has_run"], fields["load"])
