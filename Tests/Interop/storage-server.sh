#!/usr/bin/env bash
# Runs an offline kubo, or `rclone serve s3` over a folder, on loopback until standard input ends.
#
# usage: Tests/Interop/storage-server.sh kubo|rclone
# Each line of input is `start`, `kill` or `ipfs ARGUMENTS`, and is answered with `PORT FOLDER`.
set -euo pipefail
PATH=$("$(dirname "$0")/../../Scripts/storage-tools.sh"):$PATH
program=$1
folder=$(mktemp -d)
port=0
server=
export IPFS_PATH=$folder/data IPFS_TELEMETRY=off

stop() {
    [ -z "$server" ] || { kill -KILL "$server" && wait "$server"; } 2>/dev/null || true
    server=
    rm -f "$IPFS_PATH/api"
}
trap 'stop; rm -rf "$folder"' EXIT

start() {
    local ready
    : >"$folder/log"
    if [ "$program" = kubo ]; then
        # The test profile listens on loopback alone, with no bootstrap peers and no mDNS.
        [ -e "$IPFS_PATH" ] || ipfs init --profile=test,autoconf-off >/dev/null
        ipfs daemon --offline --api "/ip4/127.0.0.1/tcp/$port" &>"$folder/log" &
        ready='s|^RPC API server listening on .*/\([0-9]*\)$|\1|p'
    else
        mkdir -p "$folder/data/cairn"
        # As in docs/operations/storage.md.
        RCLONE_AUTH_KEY='"test:tester,testing"' rclone serve s3 "$folder/data" --config '' \
            --addr "127.0.0.1:$port" --vfs-cache-mode off --no-cleanup &>"$folder/log" &
        ready='s|.*Starting s3 server on .*127.0.0.1:\([0-9]*\).*|\1|p'
    fi
    server=$!
    for _ in {1..1200}; do
        port=$(sed -n "$ready" "$folder/log")
        [ -z "$port" ] || return 0
        kill -0 "$server" || break
        sleep 0.1
    done
    cat "$folder/log" >&2
    exit 1
}

while read -ra words; do
    case ${words[0]} in
    start) start ;;
    kill) stop ;;
    ipfs) ipfs "${words[@]:1}" >/dev/null ;;
    *) exit 2 ;;
    esac </dev/null
    echo "$port $folder/data"
done
