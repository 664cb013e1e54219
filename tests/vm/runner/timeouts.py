"""All times that depend on the speed of the guests, in seconds."""

import os

# Raise this on a machine that is too slow or too busy for the times below.
SCALE = int(os.environ.get("RELEVO_VM_SCALE", "1"))

# Settings of the cluster. Emulation makes a guest 10 to 20 times slower, so they are above the usual ones.
TOKEN_S = 5 * SCALE
# About upstream's default. Relevo's own passes the token so often that it would keep an emulated guest busy.
HOLD_MS = TOKEN_S * 1000 // 6
WATCHDOG_S = 15 * SCALE
# stonith-watchdog-timeout without a disk, and msgwait with one.
FENCING_WAIT_S = 2 * WATCHDOG_S
# Of the quorum device. sbd requires a sync_timeout below its watchdog timeout.
DEVICE_TIMEOUT_S = 5 * SCALE
DEVICE_SYNC_TIMEOUT_S = 12 * SCALE

# A node that is still up after this time is feeding its watchdog: sbd itself takes some seconds to miss a daemon.
QUIET_S = WATCHDOG_S + 10 * SCALE

# systemd's default, which upstream's pcsd can exceed under emulation.
UNIT_START_S = 90 * SCALE

# The timeout of every operation of an agent that is a long script.
AGENT_S = 120 * SCALE
# Decides a fence race: the other node must have finished fencing by then.
FENCE_DELAY_S = 30 * SCALE

# Of a virtual IP. The clients' connections end by themselves well within the handover, except the idle ones.
CHECK_INTERVAL_S = 2 * SCALE
CHECK_TIMEOUT_S = 10 * SCALE
HANDOVER_S = 60 * SCALE

# Limits of the runner. Only a failing scenario waits this long.
BOOT_S = 300 * SCALE
COMMAND_S = 180 * SCALE
SETTLE_S = 180 * SCALE
PROTECT_S = 600 * SCALE
ROLLING_S = 600 * SCALE
NFS_S = 400 * SCALE
# A node that joins is unfenced, and then probes and starts the five resources of GFS2 in sequence.
MOUNT_S = 400 * SCALE
SCENARIO_S = 3600 * SCALE

# Each command costs a guest a noticeable part of a second.
POLL_S = 2 * SCALE
