#!/bin/sh
# Points a name at the new master by a dynamic DNS update (RFC 2136), for servers such as BIND.
#
#   sentinel client-reconfig-script mymaster /etc/slotmesh/nsupdate.sh
#
# Arguments: <master name> <role> <state> <from ip> <from port> <to ip> <to port>
# Settings: DOMAIN, SERVER and KEY (a file made by tsig-keygen), set here or in the environment. DRY_RUN=1 only prints the update.
set -eu
: "${DOMAIN:=redis.cache.example.internal}" "${SERVER:=127.0.0.1}" "${KEY:=/etc/slotmesh/dns.key}"
case $6 in *:*) type=AAAA ;; *) type=A ;; esac

update="server $SERVER
update delete $1.$DOMAIN. $type
update add $1.$DOMAIN. 2 $type $6
send"
if [ -n "${DRY_RUN:-}" ]; then
  echo "$update"
  exit 0
fi
# Exit code 1 makes the sentinel retry.
printf '%s\n' "$update" | nsupdate -k "$KEY" || exit 1
