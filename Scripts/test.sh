#!/usr/bin/env bash
# Checks the format, builds program and tests, and runs all tests: in the quick build, or for the soak
# in the optimised one.
#
# TEST_FILTER=REGEX runs only the tests whose names match.
set -uo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
if [ -n "${CAIRN_SOAK:-}" ]; then use_build optimised; else use_build quick; fi
step() { printf '\n== %s (%ds)\n' "$1" "$SECONDS"; }

Scripts/check-swift.sh || exit 1
Scripts/install-packages.sh || exit 1

step "set-up"
fetch_dependencies &
fetching=$!
# Its findings appear at once. The build does not wait for it, since planning leaves a core idle.
Scripts/lint.sh &
linting=$!
failed=0
Scripts/install-packages.sh --tests || failed=1
wait "$fetching"
[ "$failed" -eq 0 ] || exit 1

# Installs the tools of the tests, beside the build. Tests whose tool cannot be installed are
# skipped; in CI none may be.
install_tools() {
    local code=0
    Scripts/verifier-python.sh >/dev/null || code=1
    Scripts/dicomweb-python.sh >/dev/null || code=1
    Scripts/evm-python.sh >/dev/null || code=1
    Scripts/hl7-python.sh >/dev/null || code=1
    Scripts/axe.sh >/dev/null || code=1
    Scripts/icd-10-cm.sh >/dev/null || code=1
    Scripts/storage-tools.sh >/dev/null || code=1
    [ -z "${CAIRN_SOAK:-}" ] || Scripts/check-openapi.sh --prepare || code=1
    for tool in check-smart check-fhirclient check-extract s3-server; do
        "Scripts/$tool.sh" --prepare || code=1
    done
    return "$code"
}
install_tools &
installing=$!
mkdir -p .build
Scripts/check-deploy.sh &>.build/check-deploy.out &
checking=$!

step "build"
# The optimised build refuses an undeclared import, even of a test.
swift_build --build-tests --disable-xctest --explicit-target-dependency-import-check error || exit 1
# Once more, so that the output ends with the findings.
wait "$linting" || Scripts/lint.sh || exit 1
wait "$installing" || [ -z "${CI:-}" ] || exit 1
Scripts/wasmtime.sh "$products" || exit 1

step "deployment files"
wait "$checking"
code=$?
cat .build/check-deploy.out
if [ "$code" -eq 3 ] && [ -z "${CI:-}" ]; then
    echo "skipped: the checks of the Helm chart and the compose file"
elif [ "$code" -ne 0 ]; then
    exit 1
fi

background=
trap '[ -z "$background" ] || kill -- "-$background" 2>/dev/null; remove_test_files' EXIT
trap 'exit 130' INT TERM
use_memory_for_files
[ -t 1 ] || export NO_COLOR=1

# The results of all parts, so that the output ends with every failure.
results=.build/test-results.txt
: >"$results"
width=--experimental-maximum-parallelization-width

# Runs tests and says what came of it. Their own exit code decides; no report, or an empty one, is a
# failure as well.
run_tests() {
    local report=${xunit:-.build/test-report.xml} code summary
    local events=${report%.xml}.jsonl
    rm -f "$report" "$events"
    # `swift test` would first load the package graph again, for up to 17 seconds.
    "$products/cairnPackageTests.xctest" --testing-library swift-testing \
        --xunit-output "$report" --event-stream-version 0 --event-stream-output-path "$events" \
        "$@" </dev/null
    code=$?
    step "result"
    Scripts/summarise-tests.py "$report" "$events" | tee -a "$results"
    summary=$?
    [ "$code" -ne 0 ] || code=$summary
    return "$code"
}

# Nodes and browsers that have to come to something in time: eight tests at once keep two cores busy and
# starve nobody.
run_timed_tests() { run_tests "$width" 8 "$@"; }

# The suites below a folder that divide their long version: the first part runs all others. Each is
# named as its file; Tests/TidyTests sees to that.
divided() {
    grep -rlE '\bSoak\.(cases|takes)\(' "$1" --include='*Tests.swift' --exclude-dir=TidyTests |
        sed -E 's|^Tests/([^/]+/){0,2}([^/]+Tests)/(.*/)?([^/]+)\.swift$|\2\\.\4|' | paste -sd '|'
}

# Runs a command or function with a niceness, so that it takes what the tests leave of the cores. A
# process group of its own, to be ended whole.
start_background() {
    set -m
    { renice -n "$1" -p "$BASHPID" >/dev/null; "${@:2}"; } </dev/null &>.build/background.out &
    background=$!
    set +m
}

# Waits for that, and prints a heading and the lines of its output that `tail -n` selects.
end_background() {
    local code
    step "$1"
    wait "$background"
    code=$?
    background=
    tail -n "$2" .build/background.out
    return "$code"
}

# Calculations that wait for nothing, and so may be slowed down at will.
untimed='^(ClientKit|CommandLine|Contracts|FHIR(|Path|Search|XML)|Fuzzing|Identity|LedgerCore|SampleData|Tidy)Tests\.'

run_untimed_tests() {
    xunit=.build/untimed-report.xml run_tests "$@" --filter "$untimed" --skip "$timed"
}

# Tests with nodes in this process, or with providers or servers that must answer in time.
features=$(basename -a Tests/Features/*/* | paste -sd '|')
timed="^(NodeTests|GatewayTests|$features)\.(?!OrphanModel)|VaultTests\.|CairnHTTPClientTests"

run_service_tests() { run_tests "$width" "$1" --filter "$timed" --skip '^PromiseTests\.'; }

# What contributors and their editors run without make: SwiftPM's own commands, on a debug build.
check_debug_build() {
    step "debug build"
    swift build --build-tests && Scripts/wasmtime.sh .build/debug &&
        swift test --filter 'ContractsTests|NodeTests\.OutboxTests|SystemTests\.DemoTests' </dev/null
}

# Last, since the counts need an idle machine. No micro-benchmark has that name, so each is set up and
# none is measured.
check_benchmarks() {
    step "benchmarks"
    "$products/cairn-micro" no-such-case >/dev/null && Scripts/install-packages.sh --valgrind &&
        Benchmarks/instructions.py --check "$products/cairn" 2>&1 | tee -a "$results"
}

step "test"
if [ -n "${TEST_FILTER:-}" ]; then
    run_tests --filter "$TEST_FILTER"
else
    # Apart, so that long calculations keep no process waiting for its test.
    [ -z "${CAIRN_SOAK:-}" ] || start_background 19 Tests/Fuzzing/run.sh build
    if [[ ${SOAK_PART:-1/1} == 1/* ]]; then
        run_tests --skip SystemTests --skip "$timed" --skip "$untimed" || failed=1
        if [ -n "${CAIRN_SOAK:-}" ]; then
            run_untimed_tests || failed=1
            step "test, nodes and services"
            run_service_tests 8 || failed=1
        else
            start_background 10 run_untimed_tests "$width" 2
        fi
        # Apart: these are the longest, and their many members use a core's third even while idle.
        step "test, whole networks"
        run_timed_tests --filter 'WholePathTests|^PromiseTests\.' || failed=1
        processes=SystemTests
    else
        run_tests --filter "($(divided Tests))/" --skip SystemTests || failed=1
        processes="($(divided Tests/App/SystemTests))/"
    fi
    if [ -n "${CAIRN_SOAK:-}" ]; then
        end_background "build the fuzzers" 60 || failed=1
        start_background 19 Tests/Fuzzing/run.sh 600
        step "test, with processes"
        run_timed_tests --filter "$processes" --skip WholePathTests || failed=1
        end_background "fuzz" 60 || failed=1
        [[ ${SOAK_PART:-1/1} != 1/* ]] || check_debug_build || failed=1
        [[ ${SOAK_PART:-1/1} != 1/* ]] || check_benchmarks || failed=1
    else
        [ -z "$background" ] || end_background "test, calculations" +1 || failed=1
        # Side by side, since each of these two parts alone leaves a quarter of the cores idle.
        [[ ${SOAK_PART:-1/1} != 1/* ]] ||
            xunit=.build/services-report.xml start_background 0 run_service_tests 5
        step "test, with processes"
        run_tests "$width" 4 --filter "$processes" --skip WholePathTests || failed=1
        [ -z "$background" ] || end_background "test, nodes and services" +1 || failed=1
    fi
    step "all parts"
    grep -v '^slow: ' "$results"
    exit "$failed"
fi
