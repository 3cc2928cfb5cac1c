#!/usr/bin/env bash
# Builds the program in debug mode, in the folder that `make check` uses, and starts the demo.
set -euo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
Scripts/check-swift.sh
Scripts/install-packages.sh
swift build "${debug_flags[@]}" --product cairn
exec "$debug_folder/debug/cairn" demo
