#!/usr/bin/env bash
# Waits for the invitation that admit.sh writes, and starts a node with it. Later starts may repeat
# the used invitation.
#
# usage: join.sh NAME serve OPTION...
set -euo pipefail
invitation=/run/invitations/$1
until [ -s "$invitation" ]; do sleep 0.5; done
exec cairn "${@:2}" --join "$(<"$invitation")"
