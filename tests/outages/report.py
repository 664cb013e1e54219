"""Prints the tables of the outage benchmark as Markdown, from files that `run.py --json` has written."""

import argparse
import statistics
import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path

# The library `live` is in the directory `tests`.
sys.path.append(str(Path(__file__).resolve().parents[1]))

from matrix import CELLS, HUNG_HOLDER, POWER_CUT, PULLED_CABLE, SETTINGS, Cell, Setup
from networks import NETWORKS
from results import Measured, NotRun, Record, Result, parse

#: An outage of up to this length should go unnoticed.
BRIEF_S = 2
FAILOVERS = {"power cut": POWER_CUT, "pulled cable": PULLED_CABLE, "hung holder": HUNG_HOLDER}


def table(header: list[str], rows: Iterable[list[str]]) -> str:
    lines = [header, ["---"] * len(header), *rows]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def measured(records: Iterable[Record]) -> list[Measured]:
    return [record for record in records if isinstance(record, Measured)]


@dataclass(frozen=True)
class Column:
    """One product under one setting."""

    setting: str
    is_relevo: bool
    records: list[Record]

    def results(self, is_wanted: Callable[[Measured], bool] = lambda _: True) -> list[Result]:
        wanted = filter(is_wanted, measured(self.records))
        return [record.relevo if self.is_relevo else record.keepalived for record in wanted]

    def title(self) -> str:
        name = "Relevo" if self.is_relevo else "keepalived"
        if self.setting == "fast":
            name += " `--fast`" if self.is_relevo else " tuned"

        tolerances = sorted({result.tolerance_s for result in self.results()})
        return f"{name}, {' or '.join(f'{seconds:.3g}' for seconds in tolerances) or '?'} s"

    def brief_outages(self, has_harm: Callable[[Result], bool]) -> str:
        results = self.results(lambda record: record.cell.seconds <= BRIEF_S)
        return f"{sum(map(has_harm, results))} of {len(results)}"

    def no_worse(self) -> str:
        """A cell that has not run counts as worse."""
        if not self.is_relevo:
            return ""
        count = sum(record.verdict != "worse" for record in measured(self.records))
        return f"{count} of {len(self.records)} ({100 * count // len(self.records)} %)"

    def gap(self, network: str, nodes: int, cell: Cell) -> str:
        setup = Setup(self.setting, network, nodes)
        gaps = [result.gap_s for result in self.results(lambda record: (record.setup, record.cell) == (setup, cell))]
        if not gaps:
            return "–"
        spread = f" ({min(gaps):.2f}–{max(gaps):.2f})" if len(gaps) > 1 else ""
        return f"{statistics.median(gaps):.2f}{spread}"


def columns_of(records: list[Record]) -> list[Column]:
    columns = []
    for setting in SETTINGS:
        if own := [record for record in records if record.setup.setting == setting]:
            columns += [Column(setting, True, own), Column(setting, False, own)]
    return columns


def summary(records: list[Record]) -> str:
    columns = columns_of(records)
    counts: dict[str, Callable[[Column], str]] = {
        f"outages of up to {BRIEF_S} s that lose a connection": lambda column: column.brief_outages(
            lambda result: result.loses_connection
        ),
        f"outages of up to {BRIEF_S} s that send a message": lambda column: column.brief_outages(
            lambda result: bool(result.messages)
        ),
        "cells no worse than keepalived": Column.no_worse,
    }
    rows = [[name, *map(count, columns)] for name, count in counts.items()]

    for name, cell in FAILOVERS.items():
        for network, nodes in CELLS:
            gaps = [column.gap(network, nodes, cell) for column in columns]
            # The matrix has the variants' other failovers.
            if set(gaps) != {"–"} and (network == "ipv4" or cell == POWER_CUT):
                variant = "" if network == "ipv4" else f", {NETWORKS[network].title}"
                rows.append([f"{name}, {nodes} nodes{variant}: gap in s", *gaps])

    text = f"### Outages of one node ({len(records)} cells)\n\n"
    text += table(["product and tolerance", *(column.title() for column in columns)], rows)
    if missing := len(records) - len(measured(records)):
        text += f"\n{missing} of these cells could not run.\n"
    return text


def row(record: Record) -> list[str]:
    if isinstance(record, NotRun):
        reason = " ".join(record.reason.replace("|", "/").split())
        return [str(record.cell), "", "", f"not run: {reason}", "", ""]

    verdict = "**worse**" if record.verdict == "worse" else record.verdict
    results = [str(record.relevo), str(record.keepalived)]
    return [str(record.cell), *results, verdict, f"{record.lasted_s:.1f}", f"{record.load:.0f}"]


def matrix(records: list[Record]) -> str:
    sections = []
    for setting in SETTINGS:
        for (network, nodes), cells in CELLS.items():
            setup = Setup(setting, network, nodes)
            own = [record for cell in cells for record in records if (record.setup, record.cell) == (setup, cell)]
            if own:
                titles = [column.title() for column in columns_of(own)]
                heading = f"### {nodes} nodes, {NETWORKS[network].title}, {setting} settings\n\n"
                sections.append(heading + table(["cell", *titles, "verdict", "lasted, s", "load"], map(row, own)))
    return "\n".join(sections)


def main() -> None:
    tables = {"summary": summary, "matrix": matrix}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("table", choices=tables)
    parser.add_argument("files", nargs="+", type=Path)
    arguments = parser.parse_args()

    records = [parse(line) for file in arguments.files for line in file.read_text().splitlines()]
    if not records:
        parser.error("the files have no results")
    print(tables[arguments.table](records), end="")


if __name__ == "__main__":
    main()
