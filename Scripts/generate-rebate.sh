#!/usr/bin/env bash
# Builds Examples/Rebate for the demo, which then needs no compiler.
set -euo pipefail
cd "$(dirname "$0")/../Examples/Rebate"
./build.sh
out=../../Sources/App/Demo/Embedded/Generated
install -m 644 rebate.wasm "$out"
rm rebate.wasm
cat Cairn.swift Program.swift runtime.c build.sh | sha256sum >"$out/sources.sha256"
