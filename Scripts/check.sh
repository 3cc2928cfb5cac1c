#!/usr/bin/env bash
# The edit loop: builds incrementally in debug mode and runs the tests whose names match
# TEST_FILTER. Without a filter it runs the tests of the repository's rules.
set -euo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
Scripts/check-swift.sh
Scripts/install-packages.sh --tests
swift build "${debug_flags[@]}" --build-tests --disable-xctest
Scripts/wasmtime.sh "$debug_folder/debug"
report=$debug_folder/test-report.xml
rm -f "$report"
swift test "${debug_flags[@]}" --skip-build --disable-xctest --enable-swift-testing \
    --xunit-output "$report" \
    --experimental-maximum-parallelization-width 8 --filter "${TEST_FILTER:-TidyTests}" </dev/null
# A filter that matches nothing fails here.
Scripts/summarise-tests.py "$report"
