#!/bin/sh
# An alert agent that saves its environment, after `pause` seconds if that instance attribute is set.
read -r N < /run/twin-node
read -r unique < /proc/sys/kernel/random/uuid
[ -z "${pause:-}" ] || sleep "$pause"
export -p > "@SHARED@/alerts/$N.$unique"
