#!/bin/sh
# Binds a virtual IP address to the master's machine. Install it on each machine that runs a server and a
# sentinel: the new master's machine adds the address, and the others remove it.
#
#   sentinel client-reconfig-script mymaster /etc/slotmesh/virtual-ip.sh
#
# Arguments: <master name> <role> <state> <from ip> <from port> <to ip> <to port>
# Settings: VIRTUAL_IP=10.0.0.100/24 and INTERFACE=eth0, set here or in the environment. DRY_RUN=1 only prints what it would do.
set -eu
: "${VIRTUAL_IP:=10.0.0.100/24}" "${INTERFACE:=eth0}"
to=$6

# Exit code 1 makes the sentinel retry.
run() {
  if [ -n "${DRY_RUN:-}" ]; then echo "$@"; else "$@" || exit 1; fi
}

if ip -o addr show | grep -q " ${to}/"; then
  ip -o addr show dev "$INTERFACE" | grep -q " ${VIRTUAL_IP%/*}/" || run ip addr add "$VIRTUAL_IP" dev "$INTERFACE"
  # Update the neighbours' ARP caches.
  run arping -q -c 3 -U -I "$INTERFACE" "${VIRTUAL_IP%/*}"
elif ip -o addr show dev "$INTERFACE" | grep -q " ${VIRTUAL_IP%/*}/"; then
  run ip addr del "$VIRTUAL_IP" dev "$INTERFACE"
fi
