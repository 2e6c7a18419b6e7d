#!/bin/sh
# Points a name at the new master, in a hosts file that dnsmasq reads (`addn-hosts=/etc/slotmesh/hosts`, `local-ttl=2`).
#
#   sentinel client-reconfig-script mymaster /etc/slotmesh/dnsmasq-hosts.sh
#
# Arguments: <master name> <role> <state> <from ip> <from port> <to ip> <to port>
# Settings: DOMAIN and HOSTS, set here or in the environment. The name is <master name>.<DOMAIN>. DRY_RUN=1 only prints the new
# file. If PID_FILE names dnsmasq's pid file, only that process reloads; by default, every dnsmasq on the machine does.
set -eu
: "${DOMAIN:=redis.cache.example.internal}" "${HOSTS:=/etc/slotmesh/hosts}"
name="$1.$DOMAIN"
to=$6

# Lock the file: several masters can fail over at once, and each call rewrites all of it.
exec 9>"$HOSTS.lock"
flock 9
lines=$(grep -v " ${name}\$" "$HOSTS" 2>/dev/null || true)
text=$(printf '%s\n%s %s\n' "$lines" "$to" "$name" | sed '/^$/d')
if [ -n "${DRY_RUN:-}" ]; then
  echo "$text"
  exit 0
fi
# Replace the file atomically.
temporary=$(mktemp "$HOSTS.XXXXXX")
printf '%s\n' "$text" > "$temporary"
chmod 644 "$temporary"
mv "$temporary" "$HOSTS"
if [ -n "${PID_FILE:-}" ]; then kill -HUP "$(cat "$PID_FILE")"; else pkill -HUP -x dnsmasq; fi ||
  echo "dnsmasq is not running; it will read the file when it starts" >&2
