"""The processor time that established connections cost Relevo on the holder."""

import os
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path

from cases import Outcome
from clients import PORT
from live.checks import check
from live.lab import LabError, descendants, read_text
from pair import HOLDER, Pair

#: For each number of connections, the limit of the additional processor use in % of a core.
LIMITS = {1_000: 0.5, 20_000: 5.0}
COUNTS = [0, *LIMITS]
ROUNDS = 3
#: The holder has this long to report the new connections, before the measurement begins.
SETTLE_S = 3
WINDOW_S = 20
#: Keeps each process below the usual hard limits on open files.
CONNECTIONS_PER_PROCESS = 5_000
NGINX_WORKERS = 4


def processor_time_s(pair: Pair) -> float:
    """The user and system time of the holder's processes and their ended children, without nginx and the lab's init."""
    init = pair.lab.init(HOLDER)
    if init is None:
        raise LabError(f"{HOLDER} is off")

    ticks = 0
    for process in descendants(init):
        name, _, fields = read_text(process / "stat").rpartition(")")
        if not name.endswith("(nginx"):
            ticks += sum(map(int, fields.split()[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


@contextmanager
def crowd(pair: Pair, count: int) -> Iterator[None]:
    with ExitStack() as stack:
        for first in range(0, count, CONNECTIONS_PER_PROCESS):
            share = min(count - first, CONNECTIONS_PER_PROCESS)
            words = [sys.executable, "-B", str(Path(__file__).with_name("crowd.py")), pair.family.address, str(share)]
            start = partial(subprocess.Popen, words, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            process = stack.enter_context(pair.as_client(start))
            check(process.stdout and process.stdout.readline(), f"cannot open {count} connections")
        yield


def percent_of_core(pair: Pair, count: int) -> float:
    with crowd(pair, count):
        time.sleep(SETTLE_S)
        began, used_s = time.monotonic(), processor_time_s(pair)
        time.sleep(WINDOW_S)
        percent = 100 * (processor_time_s(pair) - used_s) / (time.monotonic() - began)

        # The listing is no snapshot, so it can miss or repeat a connection that is being replaced.
        found = pair.established(PORT)
        check(abs(found - count) <= count / 100, f"the holder has {found} connections instead of {count}")
    return percent


def measure(pair: Pair) -> Outcome:
    pair.set_up(workers=NGINX_WORKERS)
    # Connecting becomes very slow once half of the clients' ports are in use.
    pair.as_client(lambda: Path("/proc/sys/net/ipv4/ip_local_port_range").write_text("1024 65535"))

    # The counts take turns, because the speed of a shared machine drifts.
    samples: dict[int, list[float]] = {count: [] for count in COUNTS}
    for count in COUNTS * ROUNDS:
        samples[count].append(percent_of_core(pair, count))

    medians = {count: statistics.median(values) for count, values in samples.items()}
    passed = all(medians[count] - medians[0] < limit for count, limit in LIMITS.items())
    description = "; ".join(
        f"{count} connections: {medians[count]:.2f} % ({min(values):.2f}–{max(values):.2f})"
        for count, values in samples.items()
    )
    return Outcome(passed, description, processor={str(count): value for count, value in medians.items()})
