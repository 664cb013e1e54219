"""Booth from Debian 13, in a form that runs on an older system. Debian 12's hangs at start on Linux 6.9 and later."""

import re
import shutil
import subprocess
from pathlib import Path

SUITE = "trixie"
LOADER = "ld.so"
DOWNLOAD_TIMEOUT_S = 900


def fetch(cache: Path) -> Path:
    """Returns a directory with boothd, its libraries and their loader. Only the first call needs a mirror."""
    finished = cache / f"booth-{SUITE}"
    if finished.is_dir():
        return finished
    tree, partial = cache / "tree", cache / "partial"
    for leftover in (tree, partial):
        shutil.rmtree(leftover, ignore_errors=True)
    partial.mkdir(parents=True)
    options = ["--quiet", "--variant=extract", "--include=booth", '--aptopt=Acquire::Check-Valid-Until "false"']
    subprocess.run(["mmdebstrap", *options, SUITE, tree], check=True, timeout=DOWNLOAD_TIMEOUT_S)

    program = tree / "usr/sbin/boothd"
    loader = next(tree.glob("usr/lib/*-linux-*/ld-linux*"))
    listing = subprocess.check_output(
        [loader, "--library-path", f"{loader.parent}:{tree}/usr/lib", "--list", program], text=True
    )
    for library in re.findall(r"^\tlib\S+ => (\S+) \(", listing, re.MULTILINE):
        shutil.copy(library, partial)
    shutil.copy(loader, partial / LOADER)
    shutil.copy(program, partial)
    shutil.rmtree(tree)
    return partial.rename(finished)


def install(fetched: Path, directory: Path) -> Path:
    """Copies booth to `directory`, and returns a script to put in place of /usr/sbin/boothd."""
    shutil.copytree(fetched, directory)
    # The resource agent finds the daemon by the word "boothd" in its command line, so the client keeps its own name.
    (directory / "booth").symlink_to("boothd")
    script = directory / "wrapper"
    script.write_text(
        f'#!/bin/sh\nexec {directory / LOADER} --library-path {directory} "{directory}/${{0##*/}}" "$@"\n'
    )
    script.chmod(0o755)
    return script
