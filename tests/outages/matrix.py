"""The cells of the outage matrix, and their distribution over labs."""

import math
from dataclasses import dataclass

#: From this length on, a fault is a lasting impairment, during which the node still works at times.
LASTING_S = 30
#: The clients are observed for this long after a fault. It covers keepalived's takeover and Relevo's delayed messages.
AFTERMATH_S = 9
#: Long enough for both products to fail over.
FAILOVER_S = 5


@dataclass(frozen=True)
class Setting:
    """A pair of configurations that are meant for the same purpose."""

    vip_options: str
    vrrp_version: int
    advert_interval_s: float


SETTINGS = {
    "default": Setting(vip_options="", vrrp_version=2, advert_interval_s=1),
    "fast": Setting(vip_options="--fast", vrrp_version=3, advert_interval_s=0.1),
}


@dataclass(frozen=True)
class Setup:
    """What all cells of a lab have in common."""

    setting: str
    network: str
    nodes: int

    def __str__(self) -> str:
        return f"{self.setting}, {self.network}, {self.nodes} nodes"


@dataclass(frozen=True)
class Cell:
    """One fault of the holder or of a standby."""

    role: str
    fault: str
    seconds: float

    def __str__(self) -> str:
        return f"{self.role} {self.fault} {self.seconds:g}"

    @property
    def node(self) -> str:
        return "nodo1" if self.role == "holder" else "nodo2"

    @property
    def ends_lab(self) -> bool:
        return self.fault == "power"


POWER_CUT = Cell("holder", "power", FAILOVER_S)
PULLED_CABLE = Cell("holder", "carrier", FAILOVER_S)
HUNG_HOLDER = Cell("holder", "pause", FAILOVER_S)


def grid(roles: str, faults: str, *lengths: float) -> list[Cell]:
    return [Cell(role, fault, length) for role in roles.split() for fault in faults.split() for length in lengths]


VARIANT = [
    *grid("holder", "drop carrier pause firewall", 2, FAILOVER_S),
    *grid("standby", "drop", 2, FAILOVER_S),
    POWER_CUT,
]

#: The cells for each network and number of nodes.
CELLS = {
    ("ipv4", 2): [
        *grid("holder standby", "drop carrier pause", 0.5, 1, 2, 3, FAILOVER_S),
        *grid("holder standby", "vm firewall", 1, 2, FAILOVER_S),
        *grid("holder", "loss5 loss20 starve steal", LASTING_S),
        POWER_CUT,
    ],
    ("ipv4", 3): [
        *grid("holder", "drop carrier pause firewall", 1, 2, FAILOVER_S),
        *grid("standby", "drop", 2),
        *grid("holder", "loss20", LASTING_S),
        POWER_CUT,
    ],
    ("ipv6", 2): VARIANT,
    ("router", 2): VARIANT,
    ("bridge", 2): grid("holder", "recreate", 1),
    ("bridge", 3): grid("holder", "recreate", 1),
}


@dataclass(frozen=True)
class Batch:
    """The work of one lab."""

    setup: Setup
    cells: list[Cell]


def duration_s(cells: list[Cell]) -> float:
    return sum(cell.seconds + AFTERMATH_S for cell in cells)


def split(chosen: dict[Setup, list[Cell]], jobs: int) -> list[Batch]:
    """Divides the cells so that `jobs` labs at a time end at about the same time. The longest batch comes first."""
    share_s = sum(map(duration_s, chosen.values())) / jobs
    batches = []
    for setup, cells in chosen.items():
        power_cuts = sum(cell.ends_lab for cell in cells)
        labs = min(len(cells), max(power_cuts, math.ceil(duration_s(cells) / share_s)))

        # Dealing the cells in this order gives each lab at most one power cut, as its last cell.
        ordered = sorted(cells, key=lambda cell: cell.ends_lab)
        batches += [Batch(setup, ordered[first::labs]) for first in range(labs)]
    return sorted(batches, key=lambda batch: duration_s(batch.cells), reverse=True)
