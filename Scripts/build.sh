#!/usr/bin/env bash
# Builds the program: .build/release/cairn.
set -euo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
Scripts/check-swift.sh
Scripts/install-packages.sh
tuned_swift build "${build_flags[@]}" --product cairn
Scripts/wasmtime.sh .build/release ||
    echo "warning: without wasmtime, this build cannot run members' programs" >&2
