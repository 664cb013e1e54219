"""psql, redis-cli and curl wait for the holder when it loses power."""

import os
import subprocess
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path

import clients
from cases import Outcome
from events import AFTER_CRASH_S, FAULT_WATCH_S, LEAD_S
from live.checks import check, wait_for, wait_until
from live.lab import LabError
from networks import Family
from pair import HOLDER, START_TIMEOUT_S, Pair

PORTS = {"psql": 5432, "redis-cli": 6379, "curl": clients.PORT}

# The servers are reachable only inside the lab, so they ask for no password.
SERVERS = """
install -d -o nobody /run/database
cd /run/database
as_nobody() {{ setpriv --reuid=nobody --regid=nogroup --clear-groups "$@"; }}
as_nobody {postgresql}/initdb --no-sync --auth=trust --username=postgres data
echo 'host all all all trust' >>data/pg_hba.conf
as_nobody {postgresql}/pg_ctl start -D data -l log -o "-h '*' -k /run/database"
as_nobody redis-server --daemonize yes --protected-mode no --save ''
until redis-cli ping; do sleep 0.1; done
"""


def postgresql_directory() -> Path | None:
    """Debian keeps the server's programs off the PATH."""
    return next((initdb.parent for initdb in Path("/usr/lib/postgresql").glob("*/bin/initdb")), None)


def commands(family: Family) -> list[list[str]]:
    return [
        ["psql", "--no-psqlrc", "-h", family.address, "-U", "postgres", "-c", "SELECT pg_sleep(300)"],
        ["redis-cli", "-h", family.address, "subscribe", "news"],
        ["curl", "--disable", "--silent", "--show-error", "--fail", "--output", os.devnull, f"{family.url}/bigger"],
    ]


def start(words: list[str]) -> subprocess.Popen[str]:
    # The caller's other variables could name a proxy or set a timeout.
    environment = {"PATH": os.environ["PATH"]}
    return subprocess.Popen(
        words, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True
    )


def cut_power(pair: Pair, processes: dict[str, subprocess.Popen[str]]) -> dict[str, float]:
    """Returns the time after which each program has ended, unless it hangs."""
    ended_s: dict[str, float] = {}

    def have_all_ended() -> bool:
        for name, process in processes.items():
            if process.poll() is not None:
                ended_s.setdefault(name, time.monotonic() - event)
        return len(ended_s) == len(processes)

    event = time.monotonic()
    pair.lab.command("kill", HOLDER).checked("the power cut")
    wait_until(have_all_ended, FAULT_WATCH_S, interval_s=0.02)
    return ended_s


def judge(processes: dict[str, subprocess.Popen[str]], ended_s: dict[str, float]) -> Outcome:
    parts = [f"{name} hangs" for name in processes if name not in ended_s]
    for name, seconds in ended_s.items():
        message = processes[name].communicate()[1].strip().partition("\n")[0]
        parts.append(f"{name} exits with {processes[name].returncode} after {seconds:.1f} s ({message})")

    failed_s = [seconds for name, seconds in ended_s.items() if processes[name].returncode != 0]
    passed = len(failed_s) == len(processes) and max(failed_s) <= AFTER_CRASH_S
    hanging = len(processes) - len(ended_s)
    return Outcome(passed, "; ".join(parts), hanging, lost=len(failed_s), told_s=max(failed_s, default=None))


def measure(pair: Pair) -> Outcome:
    postgresql = postgresql_directory()
    if postgresql is None:
        raise LabError("PostgreSQL's server is not installed")

    pair.set_up(other_ports=[PORTS["psql"], PORTS["redis-cli"]])
    pair.run(HOLDER, SERVERS.format(postgresql=postgresql))

    with ExitStack() as stack:
        processes = {}
        for words in commands(pair.family):
            process = stack.enter_context(pair.as_client(partial(start, words)))
            stack.callback(process.kill)
            processes[words[0]] = process

        wait_for("all programs to connect", lambda: all(map(pair.established, PORTS.values())), START_TIMEOUT_S)
        time.sleep(LEAD_S)
        for name, process in processes.items():
            check(process.poll() is None, f"{name} has ended before the power cut")

        return judge(processes, cut_power(pair, processes))
