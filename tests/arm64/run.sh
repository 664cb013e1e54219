#!/bin/bash
# Builds the checkout for arm64, and tests it in an emulated machine without a network. Needs root on Debian 12 for x86-64.
#
#   run.sh unit [CRATE]  the unit tests of all libraries, or of one
#   run.sh failover      `relevo lab tour`
#
# The guest has its own kernel, because user-mode emulation translates only some netlink messages and socket options, and
# needs an entry in binfmt_misc for a program that executes itself.
set -euo pipefail

part=${1:-}
crate=${2:-}
if [[ $part != unit && $part != failover ]]; then
    echo 'usage: tests/arm64/run.sh unit [CRATE] | failover' >&2
    exit 64
fi

cd -P "$(dirname "$0")/../.."
checkout=$PWD
work=$(realpath -m "${CARGO_TARGET_DIR:-target}/arm64")
tests/arm64/unpack.sh "$work"

job=$work/$part
rm -rf "$job"
mkdir "$job"

triple=aarch64-unknown-linux-gnu
export RUSTC=$work/rustc
export CARGO_TARGET_DIR=$work/build
export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER=aarch64-linux-gnu-gcc
# The toolchain has libpam, but only the guest has the libraries that libpam needs.
export CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUSTFLAGS=-Clink-arg=-Wl,--allow-shlib-undefined
if [[ $part == unit ]]; then
    # This runner only prints the directory and the path of each test program, so that one boot serves all of them.
    cargo test --locked --target $triple --workspace --lib \
        --config "target.$triple.runner = ['sh', '-c', 'pwd; realpath \"\$0\"']" >"$job/programs"
else
    cargo build --locked --target $triple --bin relevo
    cp "$CARGO_TARGET_DIR/$triple/debug/relevo" "$job"
fi

cd "$job"
cp "$checkout/tests/arm64/guest.sh" init
printf '%s\n' "$part" "$crate" "$checkout" "$work" >arguments
files=(*)
printf '%s\n' "${files[@]}" | cpio --quiet --create --format=newc | cat ../initrd - >initrd

# With -icount, an instruction takes one nanosecond of the guest's time, so that slow emulation does not cause timeouts.
qemu-system-aarch64 -machine virt -cpu cortex-a72 -icount shift=0 -m 4096 \
    -nodefaults -nic none -display none -no-reboot -serial stdio -device virtio-rng-pci \
    -kernel ../kernel -initrd initrd -append 'console=ttyAMA0 quiet panic=-1 mitigations=off cryptomgr.notests' \
    -virtfs "local,path=$checkout,mount_tag=checkout,security_model=none,readonly=on" \
    -virtfs "local,path=$work,mount_tag=work,security_model=none,readonly=on" </dev/null | tee console
rm initrd
grep -q '^arm64: passed' console
