#!/bin/bash
# Sets up a pair of web servers as README.md says, and cuts the power of the one that has the virtual IP:
# failover.sh SYSTEM JOB INSTALLER. Started by run.sh.
# Quoted commands are expanded on the hosts.
# shellcheck source=hosts.sh disable=SC2016
. "$(dirname "$0")/hosts.sh"

installer=$3
ADDRESS=$NETWORK.100
# A host counts as the holder once it has answered this many requests in a row.
STEADY_REQUESTS=10

# Prints the name of the host that answers a client at the virtual IP.
answer() { curl --disable --silent --fail --noproxy '*' --max-time 5 "http://$ADDRESS/"; }

is_served_by() {
    for _ in $(seq $STEADY_REQUESTS); do
        [[ $(answer) == "$1" ]] || return 1
        sleep 0.5
    done
}

is_healthy() { on n1 'relevo status --check' </dev/null || ! sleep 5; }

install_on() {
    await "$1 to boot" has_booted "$1"
    on "$1" "cat >${installer##*/}" <"$installer"
    on "$1" 'set -e; uname -srm; hostname >/var/www/html/index.html; sh relevo-*.run' </dev/null 2>&1 | sed "s/^/$1: /"
}

# A host that gets no processor time misses its token, so the hosts go before other work. Containers may forbid this.
renice -10 $$ >/dev/null || true

say 'boot two hosts, and run the installer'
switch_on n1
switch_on n2
install_on n1 &
first=$!
install_on n2
wait $first

say 'add the virtual IP'
! answer || fail "$ADDRESS answers before it has been added"
on n1 "relevo vip add $ADDRESS --nodes n1,n2 --check http://localhost/ --yes" </dev/null
await 'a healthy cluster' is_healthy
on n1 'relevo status' </dev/null

holder=$(answer) || fail "$ADDRESS does not answer"
case $holder in
n1) survivor=n2 ;;
n2) survivor=n1 ;;
*) fail "$ADDRESS answers '$holder'" ;;
esac
is_served_by "$holder" || fail "$holder does not keep the address"

say "cut the power of $holder"
cut_power "$holder"
cut_at=$SECONDS
await "an answer from $ADDRESS" answer
echo "The address answers again after $((SECONDS - cut_at)) s."
is_served_by $survivor || fail "$survivor does not keep the address"

say "$survivor has taken over"
