"""Reads the list of the single events whose results differ from Pacemaker's."""

from pathlib import Path
from typing import NamedTuple

FILE = Path(__file__).parent.parent / "differences.txt"


class Case(NamedTuple):
    architecture: str
    events: str


class Entry(NamedTuple):
    # The first cell of the row in the manual that explains the case.
    row: str
    # The difference, exactly as the runner prints it.
    details: str


def read() -> dict[Case, Entry]:
    entries = {}
    row = ""
    for line in FILE.read_text().splitlines():
        if line.startswith("row: "):
            row = line.removeprefix("row: ")
        elif line and not line.startswith("#"):
            architecture, events, details = (field.strip() for field in line.split("'"))
            entries[Case(architecture, events)] = Entry(row, details)
    return entries
