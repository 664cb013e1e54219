"""Runs Debian 13's Corosync and Pacemaker on a lab host, from the tree of tests/tools/unpack-pacemaker-3.sh.

The programs get their own loader and libraries instead of a chroot, so that they see the host's agents and files.
"""

from pathlib import Path

# Where a host sees the tree. The user hacluster may not be able to reach the original.
MOUNT = Path("/run/debian-13")
PROGRAMS = {
    "usr/sbin": ("corosync*", "pacemakerd", "crm*", "cibadmin", "attrd_updater", "stonith_admin"),
    "usr/lib/pacemaker": ("pacemaker-*",),
}


def write_wrappers(tree: Path, directory: Path) -> None:
    found = next(tree.glob("usr/lib/*-linux-*/ld-linux*"), None)
    if found is None:
        raise SystemExit(f"{tree} does not have Debian 13's packages; run: cargo xtask test --install")
    loader = MOUNT / found.relative_to(tree)

    for place, patterns in PROGRAMS.items():
        (directory / place).mkdir(parents=True)
        for program in (path for pattern in patterns for path in (tree / place).glob(pattern)):
            command = str(MOUNT / place / program.name)
            if program.read_bytes().startswith(b"\x7fELF"):
                # A process is named after the file that was executed, and scenarios find daemons by name.
                (directory / program.name).symlink_to(loader)
                command = f"{directory / program.name} --library-path {loader.parent} {command}"

            # Upstream leaves this file to systemd, which the lab does not have.
            settings = "set -a; . /etc/default/pacemaker\n" if program.name == "pacemakerd" else ""
            wrapper = directory / place / program.name
            wrapper.write_text(f'#!/bin/sh\n{settings}exec {command} "$@"\n')
            wrapper.chmod(0o755)


def activation(tree: Path, directory: Path) -> str:
    """The commands that make a host use the wrappers until its next boot."""
    return (
        f"mkdir {MOUNT} && mount --bind -o ro {tree} {MOUNT} && "
        f"mount --bind {MOUNT}/usr/share/pacemaker /usr/share/pacemaker && "
        f"mount --bind {directory}/usr/lib/pacemaker /usr/lib/pacemaker && "
        f"ln -sf {directory}/usr/sbin/* /run/relevo/bin || exit; "
    )
