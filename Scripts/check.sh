#!/usr/bin/env bash
# The edit loop: runs the tests whose names match TEST_FILTER, and builds only what they need. Without
# a filter it runs the tests of the repository's rules.
set -euo pipefail
cd "$(dirname "$0")/.."
selection=$(Scripts/test-targets.py "${TEST_FILTER:-TidyTests}")
{ read -r targets && read -r filter; } <<<"$selection"
# SwiftPM plans again whenever the environment differs.
unset TEST_FILTER MAKEFLAGS MAKEOVERRIDES
export CAIRN_TEST_TARGETS=$targets
. Scripts/build-flags
use_build quick
Scripts/check-swift.sh
Scripts/install-packages.sh --tests
swift_build --product cairnPackageTests --disable-xctest
# These run a program without linking it, so that a new program does not recompile them.
[[ " $targets " != *" SystemTests "* ]] || swift_build --product cairn --disable-xctest
[[ " $targets " != *" SimulationTests "* ]] || swift_build --product cairn-sim --disable-xctest
Scripts/wasmtime.sh "$products"
trap remove_test_files EXIT
use_memory_for_files
report=.build/check-report.xml
rm -f "$report"
"$products/cairnPackageTests.xctest" --testing-library swift-testing --xunit-output "$report" \
    --experimental-maximum-parallelization-width 8 --filter "$filter" </dev/null
# A filter that matches nothing fails here.
Scripts/summarise-tests.py "$report"
