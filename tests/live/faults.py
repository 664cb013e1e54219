"""Faults that last as long as a context. `Lab.command` has those of power, cables and fence devices."""

import itertools
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from .checks import wait_until
from .lab import Lab, LabError, descendants

CGROUP_ROOT = Path("/sys/fs/cgroup")
# This hook sees packets before they are reassembled.
ON_ARRIVAL = "prerouting priority -450"

serial = itertools.count()


@contextmanager
def packet_filter(lab: Lab, rules: dict[str, str], hook: str = ON_ARRIVAL) -> Iterator[bool]:
    """Applies an nftables rule to each host, and yields whether all have accepted theirs."""
    table = f"table inet fault{next(serial)}"
    results = [
        lab.shell(host, f"nft '{table} {{ chain rules {{ type filter hook {hook}; {rule}; }}; }}'")
        for host, rule in rules.items()
    ]
    yield all(result.ok for result in results)
    for host in rules:
        lab.shell(host, f"nft delete {table}")


def parent_group(controller: str) -> Path:
    """The runner's own group. With cgroup v2, only the root may have both processes and groups with limits."""
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controller in controllers.split(","):
            return CGROUP_ROOT / f"{controller}{path}"
    return CGROUP_ROOT


def move(pids: list[str], group: Path) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            (group / "cgroup.procs").write_text(pid)


def dissolve(group: Path) -> bool:
    """Fails while a member is exiting, or if one has forked meanwhile."""
    move((group / "cgroup.procs").read_text().split(), group.parent)
    with suppress(OSError):
        group.rmdir()
    return not group.exists()


@contextmanager
def control_group(lab: Lab, controller: str) -> Iterator[Path]:
    """A new control group, whose members return to its parent at the end."""
    group = parent_group(controller) / f"{lab.shared.name}-{next(serial)}"
    try:
        group.mkdir()
        yield group
    except OSError as error:
        raise LabError(f"cannot use the {controller} controller of control groups: {error}") from error
    finally:
        if group.exists() and not wait_until(lambda: dissolve(group), 30):
            raise LabError(f"cannot remove {group}")


@contextmanager
def without_new_processes(lab: Lab, host: str) -> Iterator[bool]:
    """Leaves a host's daemons no free processes or threads. Its init is exempt, because it is part of the lab."""
    init = lab.init(host)
    processes = descendants(init) if init else []

    # RLIMIT_NPROC does not apply to root, so this needs a control group.
    with control_group(lab, "pids") as group:
        (group / "pids.max").write_text("0")
        move([process.name for process in processes], group)
        yield bool(processes)
