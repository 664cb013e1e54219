"""A limit on processes. It needs a control group, because RLIMIT_NPROC does not apply to root."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from .lab import LabError, wait_until

ROOT = Path("/sys/fs/cgroup")


def parent_group() -> Path:
    """The runner's own group. With cgroup v2, only the root may have both processes and groups with limits."""
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if controllers == "pids":
            return ROOT / f"pids{path}"
    return ROOT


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
def without_new_processes(processes: list[Path], name: str) -> Iterator[None]:
    group = parent_group() / name
    try:
        group.mkdir()
        (group / "pids.max").write_text("0")
        move([process.name for process in processes], group)
        yield
    except OSError as error:
        raise LabError(f"cannot limit processes: {error}") from error
    finally:
        if group.exists() and not wait_until(lambda: dissolve(group), 30):
            raise LabError(f"cannot remove {group}")
