"""The base image: Debian 12 with upstream's cluster stack, its kernel and a minimal initial RAM disk."""

import hashlib
import lzma
import shutil
from pathlib import Path

from .host import BedError, locked, run

RELEASE = "bookworm"
PACKAGES = (
    "systemd-sysv udev dbus kmod linux-image-amd64 busybox iproute2 iputils-ping iputils-arping nftables procps psmisc "
    "python3 curl strace e2fsprogs corosync pacemaker pacemaker-cli-utils pcs resource-agents fence-agents sbd "
    "corosync-qdevice corosync-qnetd libnss3-tools openssl drbd-utils dlm-controld gfs2-utils lvm2 lvm2-lockd "
    "sg3-utils open-iscsi tgt nginx-light openssh-server nfs-kernel-server"
)
IMAGE_SIZE = "3G"
# Loaded by the initial RAM disk, which saves the guests a scan of their devices by udev.
MODULES = "virtio_pci virtio_blk virtio_net virtio_console virtio_rng crc32c_generic ext4 9pnet_virtio 9p i6300esb"
XZ_MAGIC = b"\xfd7zXZ\0"

# Debian's own RAM disk takes minutes to generate and is not used.
NO_INITRAMFS = """chroot "$1" dpkg-divert --local --rename --add /usr/sbin/update-initramfs &&
    ln -s /bin/true "$1/usr/sbin/update-initramfs" """

MAKE_INITRD = f"""
version=$(ls /lib/modules)
modules=$(modprobe -S "$version" -a --show-depends {MODULES} | awk '$1 == "insmod" && !seen[$2]++ {{ print $2 }}')
mkdir -p /tmp/initrd/dev /tmp/initrd/mnt
cd /tmp/initrd
cp -L --parents /bin/busybox $(ldd /bin/busybox | grep -o '/[^ ]*') $modules .
{{
    echo '#!/bin/busybox sh'
    printf 'busybox insmod %s 2>&-\\n' $modules
    echo 'busybox mount -t devtmpfs dev /dev'
    echo 'busybox mount -t ext4 /dev/vda /mnt'
    echo 'exec busybox switch_root /mnt /sbin/init'
}} >init
chmod +x init
find . | busybox cpio -o -H newc >/initrd
rm -r /tmp/initrd
"""


def mirror() -> str:
    """The Debian mirror that this machine's apt uses."""
    mirrors = run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian").split()
    if not mirrors:
        raise BedError("apt knows no Debian mirror; run apt-get update")
    return mirrors[0]


def bootstrap(root: Path) -> None:
    proxies = [line for line in run("apt-config", "dump", "Acquire").splitlines() if "::Proxy " in line]
    run(
        "mmdebstrap",
        "--variant=apt",
        f"--include={PACKAGES}",
        "--dpkgopt=force-unsafe-io",
        *(f"--dpkgopt=path-exclude=/usr/share/{name}/*" for name in ("doc", "man", "locale")),
        *(f"--aptopt={line}" for line in proxies),
        f"--essential-hook={NO_INITRAMFS}",
        # Remote nodes replace pacemaker with a package that conflicts with it, and guests have no mirror.
        '--customize-hook=chroot "$1" sh -c "cd /srv && apt-get download pacemaker-remote"',
        RELEASE,
        root,
        mirror(),
    )


def unpack_kernel(root: Path) -> bytes:
    """An emulated guest would spend seconds of each boot on decompression."""
    packed = (root / "vmlinuz").read_bytes()
    return lzma.LZMADecompressor().decompress(packed[packed.index(XZ_MAGIC) :])


def base_image(work: Path) -> Path:
    """The directory with `root.img`, `vmlinux` and `initrd`. It is built once for each recipe."""
    recipe = "\n".join((RELEASE, PACKAGES, IMAGE_SIZE, MAKE_INITRD))
    base = work / f"debian-{hashlib.sha256(recipe.encode()).hexdigest()[:12]}"
    with locked(work / "debian.lock"):
        if not base.exists():
            print(f"building {base}, which takes some minutes", flush=True)
            partial = work / "debian.partial"
            run("rm", "-rf", "--one-file-system", partial)
            root = partial / "root"
            root.mkdir(parents=True)
            bootstrap(root)
            (partial / "vmlinux").write_bytes(unpack_kernel(root))
            run("chroot", root, "sh", "-ec", MAKE_INITRD)
            shutil.move(root / "initrd", partial / "initrd")
            eager = "lazy_itable_init=0,lazy_journal_init=0"
            run("mke2fs", "-qF", "-t", "ext4", "-E", eager, "-d", root, partial / "root.img", IMAGE_SIZE)
            run("rm", "-rf", "--one-file-system", root)
            partial.rename(base)
    return base
