"""The command line."""

import argparse
import importlib
import os
import pkgutil
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from . import scenarios
from .debian import base_image
from .host import PROJECT, SUITE, BedError
from .image import guest_image
from .timeouts import SCENARIO_S

# The programs that the runner needs, with their Debian packages.
PREREQUISITES = {
    "qemu-system-x86_64": "qemu-system-x86",
    "mmdebstrap": "mmdebstrap",
    "mke2fs": "e2fsprogs",
    "ip": "iproute2",
    "nft": "nftables",
    "tgtd": "tgt",
    "dh": "debhelper",
    "apt-ftparchive": "apt-utils",
}
# The kernel ends all processes of the bed with the first one, and that one with the runner, even after SIGKILL.
ISOLATE = ("setpriv", "--pdeathsig=KILL", "unshare", "--net", "--mount-proc", "--pid", "--fork", "--kill-child")
MODULES = {module.name.replace("_", "-"): module.name for module in pkgutil.iter_modules(scenarios.__path__)}


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python3 -m runner", description="Tests Relevo in QEMU guests. Needs root.")
    what = parser.add_mutually_exclusive_group()
    what.add_argument("--program", type=Path, help="the program to package and install")
    what.add_argument("--repository", type=Path, help="the apt repository with the packages to install")
    what.add_argument("--upstream", action="store_true", help="keep Debian's Corosync, Pacemaker and pcs")
    parser.add_argument("--work", type=Path, default=PROJECT / "target/vm", help="where images and logs are kept")
    parser.add_argument("--list", action="store_true", help="list the scenarios")
    parser.add_argument("--hold", action="store_true", help="after a failure, open a Python console on the bed")
    parser.add_argument("names", nargs="*", metavar="SCENARIO", help="default: all")
    arguments = parser.parse_args()
    if not (arguments.program or arguments.repository or arguments.upstream or arguments.list):
        parser.error("--program, --repository or --upstream is required")
    if arguments.program and not arguments.program.is_file():
        parser.error(f"{arguments.program} is not a file")
    if arguments.repository and not (arguments.repository / "Packages").is_file():
        parser.error(f"{arguments.repository} is not an apt repository")
    for name in arguments.names:
        if name not in MODULES:
            parser.error(f"there is no scenario {name}; see --list")
    return arguments


def missing_prerequisite() -> str | None:
    if os.geteuid():
        return "not root (use sudo)"
    if packages := [package for program, package in PREREQUISITES.items() if not shutil.which(program)]:
        return f"programs are missing (apt install {' '.join(packages)})"
    if subprocess.call([*ISOLATE, "true"]):
        return "cannot create namespaces (run outside a container, or in a privileged one)"
    return None


def play(name: str, base: Path, image: Path, hold: bool) -> bool:
    runs = base.parent / "runs"
    runs.mkdir(exist_ok=True)
    directory = Path(tempfile.mkdtemp(prefix=f"{name}-", dir=runs))
    print(f"running {name}, log in {directory}/log", flush=True)
    player = [sys.executable, "-Bu", "-m", f"{__package__}.play", MODULES[name], str(directory), str(base), str(image)]
    try:
        words = [*ISOLATE, *player, *["--hold"] * hold]
        passed = subprocess.call(words, cwd=SUITE, start_new_session=True, timeout=SCENARIO_S) == 0
    except subprocess.TimeoutExpired:
        print(f"{name} did not end within {SCENARIO_S} s")
        passed = False
    finally:
        for disk in directory.glob("*.raw"):
            disk.unlink()
    print(f"test {name} ... {'ok' if passed else 'FAILED'}", flush=True)
    return passed


def main() -> int:
    arguments = parse_arguments()
    names = arguments.names or sorted(MODULES)
    if arguments.list:
        for name in names:
            description = importlib.import_module(f"{scenarios.__name__}.{MODULES[name]}").__doc__ or ""
            print(f"{name:<20}", *description.splitlines()[:1])
        return 0
    if cause := missing_prerequisite():
        print(f"SKIPPED: virtual machines: {cause}")
        return 0
    work = arguments.work.resolve()
    work.mkdir(parents=True, exist_ok=True)
    try:
        base = base_image(work)
        image = guest_image(base, arguments.program or arguments.repository)
    except BedError as error:
        print(f"cannot build the guests' image: {error}", file=sys.stderr)
        return 1
    passed = sum(play(name, base, image, arguments.hold) for name in names)
    failed = len(names) - passed
    print(f"test result: {'FAILED' if failed else 'ok'}. {passed} passed; {failed} failed; 0 ignored")
    return int(failed > 0 or not passed)


if __name__ == "__main__":
    sys.exit(main())
