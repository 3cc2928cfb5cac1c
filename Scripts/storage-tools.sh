#!/usr/bin/env bash
# Prints the folder below .build that holds the tests' ipfs (kubo) and rclone, and installs them from
# conda-forge on first use. Exits with 3 where they cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
kubo_version=0.40.1
rclone_version=1.73.3
tools=$(readlink -m ".build/kubo-$kubo_version-rclone-$rclone_version")

# Two suites may ask at once.
mkdir -p .build
exec 9>"$tools.lock"
flock 9

if [ ! -e "$tools/ready" ]; then
    rm -rf "$tools"
    if ! command -v micromamba >/dev/null || ! micromamba create --quiet --yes --prefix "$tools" \
        --channel conda-forge "kubo=$kubo_version" "rclone=$rclone_version" >&2; then
        echo "error: kubo and rclone cannot be installed" >&2
        echo "hint: it needs micromamba, and a network" >&2
        exit 3
    fi
    touch "$tools/ready"
fi
echo "$tools/bin"
