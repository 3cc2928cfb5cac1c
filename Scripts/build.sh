#!/usr/bin/env bash
# Builds the program.
#
# usage: Scripts/build.sh [quick]
# It is left at .build/release/cairn, or with `quick` at .build/quick/release/cairn.
set -euo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
use_build "${1:-optimised}"
Scripts/check-swift.sh
fetch_dependencies &
Scripts/install-packages.sh
wait
# Planning leaves a core idle.
Scripts/wasmtime.sh "$scratch_path/wasmtime" &
CAIRN_TEST_TARGETS= swift_build --product cairn
if wait $!; then
    install -C -m 644 "$scratch_path"/wasmtime/* "$products"
else
    echo "warning: without wasmtime, this build cannot run members' programs" >&2
fi
