"""The guests' disk image: the base image with Relevo's packages and the files in `guest`."""

import hashlib
import tempfile
import time
from pathlib import Path

from .host import PROJECT, SUITE, locked, run
from .network import hosts_file

# An image that no run has asked for in this time is deleted.
UNUSED_IMAGE_S = 24 * 3600

# The mounts, and whatever a package starts, end with the namespaces.
INSTALL = """
image=$1 root=$2/root
mkdir "$root"
mount -o loop "$image" "$root"
mount -t proc proc "$root/proc"
mount --bind /dev "$root/dev"
mount --bind "$3" "$root/mnt"
cp "$2/hosts" "$root/etc/hosts"
[ ! -d "$2/apt" ] || cp -r "$2/apt" "$root/srv/relevo"
chroot "$root" sh /mnt/install.sh
umount --recursive "$root"
"""


def fingerprint(base: Path, relevo: Path | None) -> str:
    files = sorted((SUITE / "guest").iterdir())
    if relevo and relevo.is_dir():
        files += sorted(relevo.iterdir())
    elif relevo:
        files += [relevo, *sorted((PROJECT / "packaging").rglob("*"))]
    digest = hashlib.sha256((base.name + hosts_file() + INSTALL).encode())
    for file in filter(Path.is_file, files):
        digest.update(file.read_bytes())
    return digest.hexdigest()[:12]


def build(base: Path, relevo: Path | None, image: Path) -> None:
    with tempfile.TemporaryDirectory(dir=image.parent) as name:
        scratch = Path(name)
        if relevo and relevo.is_dir():
            run("cp", "-r", relevo, scratch / "apt")
        elif relevo:
            run("env", "QUICK=yes", PROJECT / "packaging/build", relevo, "/dev/null", scratch / "apt", scratch / "rpm")
        (scratch / "hosts").write_text(hosts_file())
        partial = scratch / "root.img"
        run("cp", "--sparse=always", "--reflink=auto", base / "root.img", partial)
        namespaces = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child")
        run(*namespaces, "sh", "-ec", INSTALL, "install", partial, scratch, SUITE / "guest")
        partial.rename(image)


def guest_image(base: Path, relevo: Path | None) -> Path:
    """The image for a program or an apt repository, or for upstream if there is none. It is built once."""
    work = base.parent
    image = work / f"guest-{fingerprint(base, relevo)}.img"
    with locked(work / "guest.lock"):
        if not image.exists():
            print(f"building {image}", flush=True)
            build(base, relevo, image)
        image.touch()
        for other in work.glob("guest-*.img"):
            if time.time() - other.stat().st_mtime > UNUSED_IMAGE_S:
                other.unlink()
    return image
