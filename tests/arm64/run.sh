#!/bin/bash
# Builds the checkout for arm64, and tests it on emulated Debian hosts. Needs root on Debian 12 for x86-64.
#
#   run.sh unit [CRATE…]         the unit tests of these libraries, or of those that depend on the architecture
#   run.sh packages [INSTALLER]  builds the release, installs it on two hosts, and fails a virtual IP over. With the file
#                                relevo-VERSION-aarch64.run of a release, nothing is built
#
# The hosts have their own kernel, because user-mode emulation translates only some netlink messages and socket options, and
# needs an entry in binfmt_misc for a program that executes itself.
set -euo pipefail

# These crates use the C library's types, system calls, shared memory or the processor's cryptographic instructions. The
# others compute the same on every 64-bit processor, and their tests would take most of the time under emulation.
ARCHITECTURE_DEPENDENT=(sys qb knet runner agents remote-transport)
TRIPLE=aarch64-unknown-linux-gnu

part=${1:-}
if [[ $part != unit && $part != packages ]]; then
    echo 'usage: tests/arm64/run.sh unit [CRATE…] | packages [INSTALLER]' >&2
    exit 64
fi
shift

here=$(dirname "$(realpath "$0")")
checkout=${here%/tests/arm64}
target=$(realpath -m "${CARGO_TARGET_DIR:-$checkout/target}")
work=$(realpath -m "$target/arm64")
job=$work/$part

# Runs a command with the compiler for arm64.
cross() {
    "$here/compiler.sh" "$work/compiler"
    env --chdir="$checkout" RUSTC="$work/compiler/rustc" CARGO_TARGET_DIR="$work/build" "$@"
}

# Runs a script of this directory in namespaces, so that its hosts reach nothing else and end with it.
with_hosts() {
    "$here/system.sh" "$work/system"
    setpriv --pdeathsig=KILL unshare --net --pid --fork --kill-child --mount-proc "$here/$1" "$work/system" "$job" "${@:2}"
}

unit() {
    local crates=("$@")
    ((${#crates[@]} > 0)) || crates=("${ARCHITECTURE_DEPENDENT[@]}")

    # This runner only prints the directory and the path of each test program, so that one boot serves all of them.
    cross cargo test --locked --ignore-rust-version --target $TRIPLE --lib "${crates[@]/#/--package=}" \
        --config "target.$TRIPLE.linker = 'aarch64-linux-gnu-gcc'" \
        --config "target.$TRIPLE.runner = ['sh', '-c', 'pwd; realpath \"\$0\"']" >"$job/programs"
    with_hosts unit.sh "$checkout"
}

packages() {
    if (($# > 0)); then
        with_hosts failover.sh "$(realpath "$1")"
        return
    fi

    # `cargo xtask` would also compile xtask with the compiler for arm64.
    env --chdir="$checkout" CARGO_TARGET_DIR="$target" cargo build --locked --quiet --bin xtask
    cross "$target/debug/xtask" release --architecture arm64
    with_hosts failover.sh "$work/build/$TRIPLE"/publish/relevo-*-aarch64.run
}

rm -rf "$job"
mkdir -p "$job"
"$part" "$@"
