#!/bin/bash
# Installs Debian 12 for arm64 on a disk image. DIRECTORY gets the files kernel, initrd and disk, and key, with which root can
# log in over SSH.
#
# This machine cannot run the installation scripts of the packages, so it only extracts them. dpkg then runs in a guest.
set -euo pipefail

directory=${1:?usage: system.sh DIRECTORY}
here=$(dirname "$(realpath "$0")")
recipe=$(cat "$here/system.sh" "$here/first-boot.sh")
cmp -s - "$directory/recipe" <<<"$recipe" && exit

server=('?essential' usr-is-merged apt systemd-sysv kmod netbase iproute2 openssh-server nginx)
for_unit_tests=(nftables openssl tzdata)
# The guests have no mirror, so they already have what Relevo's packages and its installer ask for.
dependencies=(dbus psmisc pacemaker-common pacemaker-resource-agents curl iputils-ping libxml2-utils)
modules='9p.*|netfs|fscache|virtio.*|.*failover|ext4|jbd2|mbcache|crc16|.*crc32c.*|autofs4'
modules+='|veth|dummy|bridge|stp|llc|nf_tables|nfnetlink|nft_.*'

# Extracts packages into the directory $1, and keeps their files in /packages.
extract() {
    local packages=("${@:2}")
    # shellcheck disable=SC2016
    mmdebstrap --quiet --variant=extract --architectures=arm64 "${packages[@]/#/--include=}" \
        --aptopt='Acquire::Check-Valid-Until "false"' \
        --setup-hook='for name in bin lib sbin; do mkdir -p "$1/usr/$name"; ln -s usr/$name "$1"; done' \
        --extract-hook='mkdir "$1/packages"; cp "$1"/var/cache/apt/archives/*.deb "$1/packages"' bookworm "$1"
}

rm -rf --one-file-system "$directory"
mkdir -p "$directory"
cd "$directory"

extract root "${server[@]}" "${dependencies[@]}" "${for_unit_tests[@]}"
rm -r root/usr/share/{doc,man,locale}/* root/etc/apt/apt.conf.d/*mmdebstrap*
install "$here/first-boot.sh" root/first-boot
ssh-keygen -q -t ed25519 -N '' -f key
mkdir -p root/root
cp key key.pub root/root

# The kernel's package is not installed, because Debian's initial RAM disk takes minutes to generate.
extract boot linux-image-arm64 busybox-static
mv boot/boot/vmlinuz-* kernel
find boot/lib/modules/ -regextype posix-extended -name '*.ko' ! -regex ".*/($modules)\.ko" -delete
mkdir -p ramdisk/{dev,lib,mnt,proc}
cp -r boot/lib/modules root/lib/
cp -r boot/lib/modules ramdisk/lib
cp boot/bin/busybox ramdisk
cat >ramdisk/init <<'END'
#!/busybox sh
/busybox mount -t proc proc /proc
/busybox depmod
/busybox modprobe -a virtio_pci virtio_blk virtio_net virtio_rng crc32c_generic ext4
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /mnt
exec /busybox switch_root /mnt "${first_process:-/sbin/init}"
END
chmod 755 ramdisk/init
(cd ramdisk && find . | cpio --quiet --create --format=newc) >initrd

mke2fs -q -t ext4 -E lazy_itable_init=0,lazy_journal_init=0 -d root disk 3G
rm -rf --one-file-system root boot ramdisk

qemu-system-aarch64 -machine virt -cpu cortex-a72 -m 1024 -nodefaults -nic none -display none -no-reboot -serial stdio \
    -device virtio-rng-pci -drive file=disk,format=raw,if=virtio,cache=unsafe -kernel kernel -initrd initrd \
    -append 'console=ttyAMA0 quiet panic=-1 mitigations=off cryptomgr.notests norandmaps first_process=/first-boot' </dev/null | tee console
grep -q '^The system is installed' console
echo "$recipe" >recipe
