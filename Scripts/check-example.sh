#!/usr/bin/env bash
# Builds Examples/PatientRoundTrip against this repository's last commit, fetched by a git URL, and
# runs it against a new node. It compiles the client's dependencies again, which takes minutes.
#
# CAIRN_BINARY names the program that serves; the default is .build/release/cairn.
set -euo pipefail
cd "$(dirname "$0")/.."
cairn=${CAIRN_BINARY:-.build/release/cairn}
if [[ ! -x $cairn ]]; then
    echo "error: $cairn does not exist" >&2
    echo "hint: run make build, or set CAIRN_BINARY" >&2
    exit 1
fi

scratch=$(mktemp -d)
node=
clean_up() {
    if [[ -n $node ]] && kill "$node" 2>/dev/null; then wait "$node" || true; fi
    rm -rf "$scratch"
}
trap clean_up EXIT

git init --quiet --bare --initial-branch main "$scratch/cairn.git"
git -C "$scratch/cairn.git" fetch --quiet --update-shallow "$PWD" HEAD:refs/heads/main
mkdir "$scratch/example"
cp -R Examples/PatientRoundTrip/{Package.swift,Sources} "$scratch/example"
CAIRN_GIT_URL=file://$scratch/cairn.git \
    swift build --package-path "$scratch/example" --product PatientRoundTrip

: >"$scratch/node.out"
"$cairn" serve --data "$scratch/data" --listen 127.0.0.1:0 >"$scratch/node.out" 2>&1 &
node=$!
until ready=$(grep -m 1 '^ready ' "$scratch/node.out"); do
    kill -0 "$node" 2>/dev/null || { cat "$scratch/node.out" >&2; exit 1; }
    sleep 0.1
done
"$scratch/example/.build/debug/PatientRoundTrip" "${ready#ready }" \
    "$scratch/data/wallets/administrator.wallet" "$scratch/data/genesis.cairn"
