"""Programs, locks and paths on the machine that runs the guests."""

import fcntl
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

SUITE = Path(__file__).resolve().parent.parent
PROJECT = SUITE.parent.parent
# The slowest program is mmdebstrap, which downloads and installs a whole system.
PROGRAM_TIMEOUT_S = 3600
SHOWN_OUTPUT_CHARS = 4000


class BedError(Exception):
    """The test bed itself does not work."""


def run(*words: str | Path) -> str:
    """Runs a program and returns its standard output."""
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PROGRAM_TIMEOUT_S)
    if done.returncode:
        output = (done.stdout + done.stderr)[-SHOWN_OUTPUT_CHARS:]
        raise BedError(f"{' '.join(map(str, words))} exited with {done.returncode}:\n{output}")
    return done.stdout


@contextmanager
def locked(path: Path) -> Iterator[None]:
    """Excludes other runners that use the same work directory."""
    with path.open("w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield
