#!/usr/bin/env bash
# Builds the micro-benchmarks and prints a table; takes the names of what to measure.
#
# usage: Benchmarks/run.sh [WORD]: only operations whose names hold WORD
set -euo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
use_build optimised
swift_build --product cairn-micro >&2
exec "$products/cairn-micro" "$@"
