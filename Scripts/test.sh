#!/usr/bin/env bash
# Checks the format, builds program and tests in one configuration, and runs all tests.
#
# TEST_FILTER=REGEX runs only the tests whose names match.
set -uo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
step() { printf '\n== %s (%ds)\n' "$1" "$SECONDS"; }

Scripts/check-swift.sh || exit 1
Scripts/install-packages.sh --tests || exit 1

# Installs the Python tools of the tests, beside the build. Tests whose tool cannot be installed are
# skipped; in CI none may be.
install_python_tools() {
    local code=0
    Scripts/verifier-python.sh >/dev/null || code=1
    for tool in check-openapi check-smart s3-server; do "Scripts/$tool.sh" --prepare || code=1; done
    return "$code"
}
install_python_tools &
installing=$!

step "format"
Scripts/lint.sh || exit 1

step "build"
swift build "${build_flags[@]}" --build-tests --disable-xctest || exit 1
wait "$installing" || [ -z "${CI:-}" ] || exit 1

# Runs tests and says what came of it. Their own exit code decides; no report, or an empty one, is a
# failure as well.
run_tests() {
    local report=.build/test-report.xml code summary
    rm -f "$report"
    swift test "${build_flags[@]}" --skip-build --disable-xctest --enable-swift-testing \
        --xunit-output "$report" "$@" \
        </dev/null
    code=$?
    step "result"
    Scripts/summarise-tests.py "$report"
    summary=$?
    [ "$code" -ne 0 ] || code=$summary
    return "$code"
}

# Nodes and browsers that have to come to something in time: eight tests at once keep two cores busy and
# starve nobody. What fails all the same runs once more, alone, and counts if it fails again. It is
# named in any case: find out why it needs the machine for itself.
run_timed_tests() {
    local width=--experimental-maximum-parallelization-width again
    run_tests "$width" 8 "$@" && return
    again=$(Scripts/summarise-tests.py --failed .build/test-report.xml) && [ -n "$again" ] || return 1
    step "once more, alone: $again"
    run_tests "$width" 1 --filter "$again"
}

# The suites below a folder that divide their long version: the first part runs all others. Each is
# named as its file; Tests/TidyTests sees to that.
divided() {
    grep -rlE '\bSoak\.(cases|takes)\(' "$1" --include='*Tests.swift' --exclude-dir=TidyTests |
        sed -E 's|^Tests/([^/]+/)?([^/]+Tests)/(.*/)?([^/]+)\.swift$|\2\\.\4|' | paste -sd '|'
}

# Builds the fuzzers behind the calculations, and fuzzes for ten minutes behind the tests with
# processes, which mostly wait: with the lowest priority it takes what they leave of two cores. A
# process group of its own, to be ended whole.
fuzz() {
    mkdir -p .build
    set -m
    nice -n 19 Tests/Fuzzing/run.sh "$1" </dev/null >.build/fuzz.out 2>&1 &
    fuzzing=$!
    set +m
    trap 'kill -- "-$fuzzing" 2>/dev/null' EXIT
    trap 'exit 130' INT TERM
}

# Waits for that, and says what came of it.
end_fuzzing() {
    local code
    step "$1"
    wait "$fuzzing"
    code=$?
    trap - EXIT
    tail -n 60 .build/fuzz.out
    return "$code"
}

# Tests with nodes in this process, or with providers or servers that must answer in time.
features=$(ls Tests/Features | paste -sd '|')
timed="^(NodeTests|GatewayTests|$features)\.(?!OrphanModel)|VaultTests\.|CairnHTTPClientTests"

step "test"
if [ -n "${TEST_FILTER:-}" ]; then
    run_tests --filter "$TEST_FILTER"
else
    # Apart, so that long calculations keep no process waiting for its test.
    failed=0
    [ -z "${CAIRN_SOAK:-}" ] || fuzz build
    if [[ ${SOAK_PART:-1/1} == 1/* ]]; then
        run_tests --skip SystemTests --skip "$timed" || failed=1
        step "test, nodes and services"
        run_timed_tests --filter "$timed" || failed=1
        processes=SystemTests
    else
        run_tests --filter "($(divided Tests))/" --skip SystemTests || failed=1
        processes="($(divided Tests/App/SystemTests))/"
    fi
    if [ -n "${CAIRN_SOAK:-}" ]; then
        end_fuzzing "build the fuzzers" || failed=1
        fuzz 600
    fi
    step "test, with processes"
    run_timed_tests --filter "$processes" || failed=1
    if [ -n "${CAIRN_SOAK:-}" ]; then
        end_fuzzing "fuzz" || failed=1
        step "end"
    fi
    exit "$failed"
fi
