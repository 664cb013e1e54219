#!/bin/sh
# A service that must run only once. It holds a lock in a directory that all lab hosts share, and the kernel releases the lock
# when the service stops or its host loses power. Even the shortest overlap is therefore recorded.
cd "$(dirname "$0")" || exit 1
exec 9>>lock
# The test takes the lock for a moment to see whether it is held. `turn` keeps that from counting as an overlap.
if flock turn flock --nonblock 9; then
    hostname --short >>starts
else
    hostname --short >>overlaps
fi
exec sleep infinity
