#!/bin/sh
# build.sh TARGET_DIRECTORY COMMIT: builds the program of a release from the repository's history, unless it is cached.
# The result is TARGET_DIRECTORY/released/COMMIT/relevo.
set -eu

target=$(realpath "$1")
commit=$2
cache=$target/released/$commit
repository=$(dirname "$0")/../..

mkdir -p "$cache"
exec 9>"$cache/lock"
flock 9
if [ -e "$cache/relevo" ]; then
    exit 0
fi

if ! git -C "$repository" cat-file -e "$commit^{commit}"; then
    echo "This clone lacks the commit $commit. Fetch the whole history: git fetch --unshallow" >&2
    exit 1
fi

work=$cache/source
rm -rf "$work"
mkdir -p "$work"

git -C "$repository" archive "$commit" | tar --extract --directory "$work"
cd "$work"
# A build script would take the variables of a calling Cargo for a change.
for name in $(env | grep -oE '^CARGO_(PKG|MANIFEST)_\w+'); do
    unset "$name"
done
cargo build --locked --bin relevo --target-dir target

mv target/debug/relevo "$cache/relevo"
rm -rf "$work"
