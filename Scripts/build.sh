#!/usr/bin/env bash
# Builds the optimised program, .build/release/cairn; with --debug, .build-debug/debug/cairn.
set -euo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
Scripts/check-swift.sh
Scripts/install-packages.sh
flags=("${release_flags[@]}")
[ "${1:-}" != --debug ] || flags=("${debug_flags[@]}")
swift build "${flags[@]}" --product cairn
