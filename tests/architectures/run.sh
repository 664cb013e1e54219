#!/bin/sh
# Compares the scheduler of this checkout with Pacemaker 3.0 and the installed Pacemaker 2.1. The arguments are those of the runner.
set -eu
cd "$(dirname "$0")/../.."
target=${CARGO_TARGET_DIR:-target}

cargo build --quiet --bin scheduler-simulate
PYTHONPATH=tests/architectures exec python3 -B -u -m runner "$target/debug/scheduler-simulate" \
    "$target/pacemaker-3/bin/crm_simulate" --older /usr/sbin/crm_simulate --cache "$target/architectures.db" "$@"
