#!/bin/sh
# An alert agent that saves its environment, after `pause` seconds if that instance attribute is set.
read -r N < /run/twin-node
read -r now _ < /proc/uptime
[ -z "${pause:-}" ] || sleep "$pause"
export -p > "@SHARED@/alerts/$N.$$.$now"
