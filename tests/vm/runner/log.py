"""One log for the whole bed: consoles, commands and power events, all by the host's clock."""

import re
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")


class ScenarioError(Exception):
    """An expectation of a scenario is not met."""


def check(condition: object, message: str) -> None:
    if not condition:
        raise ScenarioError(message)


def wait_for(what: str, probe: Callable[[], T | None], timeout_s: float, interval_s: float = 0.1) -> T:
    """The first true value that `probe` returns."""
    deadline = time.monotonic() + timeout_s
    while not (value := probe()):
        check(time.monotonic() < deadline, f"waited {timeout_s:.0f} s in vain for {what}")
        time.sleep(interval_s)
    return value


@dataclass(frozen=True)
class Entry:
    time: float
    source: str
    text: str


class Log:
    def __init__(self, path: Path) -> None:
        self._start = time.monotonic()
        self._file = path.open("w", buffering=1)
        self._lock = threading.Lock()
        self._entries: list[Entry] = []

    def now(self) -> float:
        """Seconds since the bed was created. All times in scenarios are on this clock."""
        return time.monotonic() - self._start

    def add(self, source: str, text: str) -> float:
        with self._lock:
            entry = Entry(self.now(), source, text)
            self._entries.append(entry)
            self._file.writelines(f"{entry.time:7.1f} {source:<9} {line}\n" for line in text.splitlines())
        return entry.time

    def find(self, source: str, pattern: str, since: float = 0) -> list[Entry]:
        """The entries of `source` that contain the regular expression. A guest's name stands for its console."""
        with self._lock:
            recent = [entry for entry in self._entries if entry.source == source and entry.time >= since]
        return [entry for entry in recent if re.search(pattern, entry.text)]
