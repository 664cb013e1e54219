#!/bin/bash
# Unpacks the Rust compiler of Debian 13's backports with its standard library for arm64, which works with no other compiler.
# The result is DIRECTORY/rustc. Nothing is installed. It can be one release older than the compiler that the project requires.
set -euo pipefail

directory=${1:?usage: compiler.sh DIRECTORY}
recipe=$(realpath "$0")
cmp -s "$recipe" "$directory/recipe" && exit

rm -rf --one-file-system "$directory"
mkdir -p "$directory"
cd "$directory"

mirror=http://deb.debian.org/debian
mmdebstrap --quiet --variant=extract --architectures=amd64,arm64 --include=rustc,libstd-rust-dev:arm64 \
    --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='APT::Default-Release "trixie-backports"' \
    trixie root "deb $mirror trixie main" "deb $mirror trixie-backports main"
cat >rustc <<'END'
#!/bin/sh
root=${0%/*}/root
libraries=$root/usr/lib/x86_64-linux-gnu
exec "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries" "$root/usr/bin/rustc" --sysroot "$root/usr" "$@"
END
chmod 755 rustc
cp "$recipe" recipe
