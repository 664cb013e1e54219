#!/bin/bash
# Unpacks Debian 12's packages for the arm64 tests into a directory, without installing or running them.
#
#   DIRECTORY/rustc           Debian's compiler, because Debian's standard library for arm64 works with no other
#   DIRECTORY/kernel, initrd  the guest, whose whole system is in its initial RAM disk
set -euo pipefail

directory=${1:?usage: unpack.sh DIRECTORY}
recipe=$(realpath "$0")
cmp -s "$recipe" "$directory/recipe" && exit

mkdir -p "$directory"
cd "$directory"
rm -rf --one-file-system recipe toolchain root

extract() {
    mmdebstrap --quiet --variant=extract --architectures="$2" --include="${*:3}" \
        --aptopt='Acquire::Check-Valid-Until "false"' bookworm "$1"
}

extract toolchain amd64,arm64 rustc-web libstd-rust-web-dev:arm64
cat >rustc <<'END'
#!/bin/sh
root=${0%/*}/toolchain
libraries=lib/x86_64-linux-gnu
exec "$root/$libraries/ld-linux-x86-64.so.2" --library-path "$root/$libraries:$root/usr/$libraries" \
    "$root/usr/bin/rustc" --sysroot "$root/usr" "$@"
END
chmod 755 rustc

extract root arm64 linux-image-arm64 kmod base-files base-passwd bash dash coreutils diffutils findutils grep sed mawk \
    tar gzip bzip2 hostname util-linux mount libc-bin ncurses-base tzdata netbase passwd libpam-runtime procps \
    sysvinit-utils iproute2 iputils-ping nftables curl openssl libgnutls30
mv root/boot/vmlinuz-* kernel
cp root/lib/aarch64-linux-gnu/libpam.so.0 toolchain/usr/lib/rustlib/aarch64-unknown-linux-gnu/lib

cd root
# These files would make each boot several times longer.
rm -r usr/share/{doc,man,locale} usr/lib/linux-image-*
modules='9p.*|netfs|fscache|virtio.*|overlay|veth|dummy|bridge|stp|llc|nf_tables|nfnetlink|nft_.*|.*crc32c.*'
find lib/modules -regextype posix-extended -name '*.ko' ! -regex ".*/($modules)\.ko" -delete

# The installation scripts of the packages would have made these files.
cp usr/share/base-passwd/passwd.master etc/passwd
cp usr/share/base-passwd/group.master etc/group
cp usr/share/libc-bin/nsswitch.conf etc
ln -s mawk usr/bin/awk
rm -rf var/run
ln -s /run var/run
echo '127.0.0.1 localhost arm64' >etc/hosts
for step in auth account password session; do
    echo "$step required pam_unix.so" >"etc/pam.d/common-$step"
done

find . | cpio --quiet --create --format=newc >../initrd
cd ..
rm -rf --one-file-system root
cp "$recipe" recipe
