"""Prints a table of the connection benchmark as Markdown, from files that `run.py --json` has written."""

import argparse
import statistics
import sys
from collections.abc import Iterable
from pathlib import Path

# The library `live` is in the directory `tests`.
sys.path.append(str(Path(__file__).resolve().parents[1]))

from cases import Record, parse
from cost import LIMITS
from networks import FAMILIES, NETWORKS

PRODUCTS = {"relevo": "Relevo", "handover": "Relevo, `--handover`", "keepalived": "keepalived", "upstream": "upstream"}
SCENARIOS = {
    "move": "planned move",
    "drain": "drain",
    "power": "power cut",
    "cable": "pulled cable",
    "hang": "nginx hangs",
    "programs": "power cut: `psql`, `redis-cli`, `curl`",
    "rolling-check": "rolling reboot, `--check`",
    "rolling-service": "rolling reboot, `--service`",
}


def table(header: list[str], rows: Iterable[list[str]]) -> str:
    lines = [header, ["---"] * len(header), *rows]
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def span(values: list[int]) -> str:
    return str(values[0]) if min(values) == max(values) else f"{min(values)}–{max(values)}"


def cell(records: list[Record]) -> str:
    """A case that has not run counts as failed."""
    outcomes = [record.outcome for record in records if record.has_run]
    if not outcomes:
        return "not run" if records else "–"

    parts = [f"{span([each.hanging for each in outcomes])} hang", f"{span([each.lost for each in outcomes])} lost"]
    # Where a case fails, some clients may never have been told.
    told = [each.told_s for each in outcomes if each.told_s is not None]
    if told and all(each.passed for each in outcomes):
        parts.append(f"{statistics.median(told):.1f} s")
    return f"{sum(each.passed for each in outcomes)} of {len(records)}: {', '.join(parts)}"


def summary(records: list[Record]) -> str:
    rows = []
    for scenario, title in SCENARIOS.items():
        if own := [record for record in records if record.case.scenario == scenario]:
            rows.append([title, *(cell([each for each in own if each.case.product == name]) for name in PRODUCTS)])
    return "### What clients with open connections see\n\n" + table(["", *PRODUCTS.values()], rows)


def cost(records: list[Record]) -> str:
    rows = []
    for record in records:
        if use := record.outcome.processor:
            title = f"{FAMILIES[record.case.family].title}, {NETWORKS[record.case.network].title}"
            rows.append([title, f"{use['0']:.2f}", *(f"{use[str(count)] - use['0']:+.2f}" for count in LIMITS)])

    header = ["% of a core", "no connections", *(f"{count:,} (limit +{limit:g})" for count, limit in LIMITS.items())]
    return "### Processor use of the holder\n\n" + table(header, rows)


def main() -> None:
    tables = {"summary": summary, "cost": cost}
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
