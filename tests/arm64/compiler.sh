#!/bin/bash
# Unpacks Debian 12's Rust compiler with its standard library for arm64, which works with no other compiler. The result is
# DIRECTORY/rustc. Nothing is installed.
set -euo pipefail

directory=${1:?usage: compiler.sh DIRECTORY}
recipe=$(realpath "$0")
cmp -s "$recipe" "$directory/recipe" && exit

rm -rf --one-file-system "$directory"
mkdir -p "$directory"
cd "$directory"

mmdebstrap --quiet --variant=extract --architectures=amd64,arm64 --include=rustc-web,libstd-rust-web-dev:arm64 \
    --aptopt='Acquire::Check-Valid-Until "false"' bookworm root
cat >rustc <<'END'
#!/bin/sh
root=${0%/*}/root
libraries=lib/x86_64-linux-gnu
exec "$root/$libraries/ld-linux-x86-64.so.2" --library-path "$root/$libraries:$root/usr/$libraries" \
    "$root/usr/bin/rustc" --sysroot "$root/usr" "$@"
END
chmod 755 rustc
cp "$recipe" recipe
