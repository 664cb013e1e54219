"""What the clients have noticed in a cell, the verdict on it, and the file that stores both."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from matrix import LASTING_S, Cell, Setup

#: A gap counts as worse only if it exceeds the other product's by more than this.
GAP_MARGIN_S = 0.5


@dataclass(frozen=True)
class Result:
    """The clients' view of one product's address."""

    #: How long a node may be silent before the product replaces it.
    tolerance_s: float
    #: The longest time without a page.
    gap_s: float
    keeps_busy: bool
    keeps_idle: bool
    #: The nodes that answered the polling client, in order. The first is the holder.
    answered: list[str]
    #: For how long two nodes had the address.
    double_s: float
    messages: list[str]

    @property
    def moves(self) -> int:
        return len(self.answered) - 1

    @property
    def loses_connection(self) -> bool:
        return not (self.keeps_busy and self.keeps_idle)

    def __str__(self) -> str:
        connections = [["both-lost", "busy-lost"], ["idle-lost", "kept"]][self.keeps_busy][self.keeps_idle]
        nodes = "→".join(node.removeprefix("nodo") for node in self.answered)
        return f"{self.gap_s:.1f} {connections} {nodes} {self.double_s:.1f} {len(self.messages)}"

    def is_worse_than(self, peer: "Result", cell: Cell) -> bool:
        loses_more = self.keeps_busy < peer.keeps_busy or self.keeps_idle < peer.keeps_idle
        # While nothing moves, the gaps of a lossy or starved server are a matter of chance.
        is_gap_random = cell.seconds >= LASTING_S and not (self.moves or peer.moves)
        return loses_more or (self.gap_s > peer.gap_s + GAP_MARGIN_S and not is_gap_random)


@dataclass(frozen=True)
class Measured:
    setup: Setup
    cell: Cell
    relevo: Result
    keepalived: Result
    #: The length of the fault, including the commands that begin and end it. A busy machine prolongs it.
    lasted_s: float
    load: float

    @property
    def verdict(self) -> str:
        if self.relevo.is_worse_than(self.keepalived, self.cell):
            return "worse"
        return "better" if self.keepalived.is_worse_than(self.relevo, self.cell) else "same"


@dataclass(frozen=True)
class NotRun:
    setup: Setup
    cell: Cell
    reason: str

    @property
    def verdict(self) -> str:
        return "not run"


Record = Measured | NotRun


def append(path: Path, record: Record) -> None:
    with path.open("a") as file:
        print(json.dumps(asdict(record) | {"verdict": record.verdict}), file=file)


def parse(line: str) -> Record:
    fields = json.loads(line)
    setup = Setup(**fields["setup"])
    cell = Cell(**fields["cell"])
    if "reason" in fields:
        return NotRun(setup, cell, fields["reason"])

    relevo = Result(**fields["relevo"])
    keepalived = Result(**fields["keepalived"])
    return Measured(setup, cell, relevo, keepalived, fields["lasted_s"], fields["load"])
