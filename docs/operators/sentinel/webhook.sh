#!/bin/sh
# Posts events to a webhook as JSON.
#
#   sentinel notification-script mymaster /etc/slotmesh/webhook.sh
#
# Arguments: <event> <description>
# Settings: URL, set here or in the environment. DRY_RUN=1 only prints what would be sent.
set -eu
: "${URL:=http://127.0.0.1:8080/events}"
escaped() { printf '%s' "$1" | sed 's/\\/\\\\/g; s/"/\\"/g'; }

body="{\"event\":\"$(escaped "$1")\",\"text\":\"$(escaped "$2")\"}"
if [ -n "${DRY_RUN:-}" ]; then
  echo "$body"
  exit 0
fi
# Exit code 1 makes the sentinel retry.
curl -fsS -m 10 -H 'Content-Type: application/json' -d "$body" "$URL" >/dev/null || exit 1
