"""Runs on a stopped node. Adds the milliseconds of its argument to the times in the event log and of open incidents."""

import json
import re
import sys
from pathlib import Path

LOG_DIRECTORY = Path("/var/lib/pacemaker/story")
# A Unix time in ms has 13 digits, unlike a duration or the end of an open interval.
TIME = re.compile(r'(_ms": ?)(\d{13})\b')


def redated(text: str, by_ms: int) -> str:
    return TIME.sub(lambda match: f"{match[1]}{int(match[2]) + by_ms}", text)


def main(by_ms: int) -> None:
    for log in LOG_DIRECTORY.glob("*.jsonl"):
        log.write_text(redated(log.read_text(), by_ms))

    for directory in (LOG_DIRECTORY, Path("/run/relevo-incidents")):
        file = directory / "story.incidents.json"
        text = file.read_text()
        table = json.loads(redated(text, by_ms))
        # An incident that has ended has the same times on all nodes, whatever their clocks say.
        for index, row in enumerate(json.loads(text)["rows"]):
            if row["incident"]["state"] != "open":
                table["rows"][index] = row
        file.write_text(json.dumps(table))


if __name__ == "__main__":
    main(int(sys.argv[1]))
