#!/bin/sh
# Writes the new master's address into the configuration of Twemproxy (nutcracker) and restarts it. Each server line must end
# with the master name that the sentinels use: `- 10.0.0.1:6379:1 mymaster`.
#
#   sentinel client-reconfig-script mymaster /etc/slotmesh/nutcracker.sh
#
# Arguments: <master name> <role> <state> <from ip> <from port> <to ip> <to port>
# Settings: CONFIGURATION and RESTART, set here or in the environment. DRY_RUN=1 only prints the new file.
set -eu
: "${CONFIGURATION:=/etc/nutcracker/nutcracker.yml}" "${RESTART:=systemctl restart nutcracker}"
name=$1
to="$6:$7"

# Lock the file: several masters can fail over at once, and each call rewrites all of it.
exec 9>"$CONFIGURATION.lock"
flock 9
text=$(sed -E "s/^([[:space:]]*-[[:space:]]*)[^[:space:]]+:([0-9]+)([[:space:]]+$name[[:space:]]*)\$/\\1$to:\\2\\3/" "$CONFIGURATION")
if [ -n "${DRY_RUN:-}" ]; then
  printf '%s\n' "$text"
  exit 0
fi
[ "$text" = "$(cat "$CONFIGURATION")" ] && exit 0 # another sentinel already updated it
temporary=$(mktemp "$CONFIGURATION.XXXXXX")
printf '%s\n' "$text" > "$temporary"
chmod 644 "$temporary"
mv "$temporary" "$CONFIGURATION"
$RESTART || exit 1
