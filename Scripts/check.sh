#!/usr/bin/env bash
# The edit loop: updates the quick build and runs the tests whose names match TEST_FILTER. Without a
# filter it runs the tests of the repository's rules.
set -euo pipefail
cd "$(dirname "$0")/.."
# SwiftPM plans again whenever the environment differs.
filter=${TEST_FILTER:-TidyTests}
unset TEST_FILTER MAKEFLAGS MAKEOVERRIDES
. Scripts/build-flags
use_build quick
Scripts/check-swift.sh
Scripts/install-packages.sh --tests
swift_build --build-tests --disable-xctest
Scripts/wasmtime.sh "$products"
report=.build/check-report.xml
rm -f "$report"
"$products/cairnPackageTests.xctest" --testing-library swift-testing --xunit-output "$report" \
    --experimental-maximum-parallelization-width 8 --filter "$filter" </dev/null
# A filter that matches nothing fails here.
Scripts/summarise-tests.py "$report"
