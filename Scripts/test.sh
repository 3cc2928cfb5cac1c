#!/usr/bin/env bash
# Checks the format, builds program and tests in one configuration, and runs all tests.
#
# TEST_FILTER=REGEX runs only the tests whose names match.
set -uo pipefail
cd "$(dirname "$0")/.."
. Scripts/build-flags
step() { printf '\n== %s (%ds)\n' "$1" "$SECONDS"; }

Scripts/check-swift.sh || exit 1
Scripts/install-packages.sh || exit 1

# Fetching dependencies and installing the tests' packages leave the cores mostly idle, so they run
# beside the format check. The build repeats a fetch that failed, and says why.
step "set-up and format"
[ -e Package.resolved ] || tuned_swift package --scratch-path "$build_folder" resolve &>/dev/null &
fetching=$!
Scripts/lint.sh &
linting=$!
failed=0
Scripts/install-packages.sh --tests || failed=1
wait "$linting" || failed=1
wait "$fetching"
[ "$failed" -eq 0 ] || exit 1

# Installs the tools of the tests, beside the build. Tests whose tool cannot be installed are
# skipped; in CI none may be.
install_tools() {
    local code=0
    Scripts/verifier-python.sh >/dev/null || code=1
    Scripts/dicomweb-python.sh >/dev/null || code=1
    Scripts/icd-10-cm.sh >/dev/null || code=1
    Scripts/storage-tools.sh >/dev/null || code=1
    for tool in check-openapi check-smart check-fhirclient check-extract s3-server; do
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
# The plan that `make build` leaves behind would also compile the dependencies' tools, protoc too.
tuned_swift build "${build_flags[@]}" --build-tests --disable-xctest \
    --disable-build-manifest-caching || exit 1
wait "$installing" || [ -z "${CI:-}" ] || exit 1
Scripts/wasmtime.sh .build/release || exit 1

step "deployment files"
wait "$checking"
code=$?
cat .build/check-deploy.out
if [ "$code" -eq 3 ] && [ -z "${CI:-}" ]; then
    echo "skipped: the checks of the Helm chart and the compose file"
elif [ "$code" -ne 0 ]; then
    exit 1
fi

# Whether /dev/shm has memory to spare for the tests' files, and lets them run what they compile.
memory_suffices() {
    local needed_kib=$((8 << 20))
    [ -w /dev/shm ] && ! grep -q '^[^ ]* /dev/shm .*noexec' /proc/mounts &&
        [ "$(df --output=avail -k /dev/shm | tail -n 1)" -ge "$needed_kib" ] &&
        [ "$(awk '$1 == "MemAvailable:" { print $2 }' /proc/meminfo)" -ge $((2 * needed_kib)) ]
}

# A killed process loses nothing that it wrote, synced or not, so waiting for a disk proves nothing
# here. `make soak` and the vault's own tests use the disk all the same, and so does a set TMPDIR.
scratch=
fuzzing=
trap '[ -z "$fuzzing" ] || kill -- "-$fuzzing" 2>/dev/null; [ -z "$scratch" ] || rm -rf "$scratch"' EXIT
trap 'exit 130' INT TERM
if [ -z "${TMPDIR:-}${CAIRN_SOAK:-}" ] && memory_suffices; then
    scratch=$(mktemp -d /dev/shm/cairn.XXXXXX) && chmod 1777 "$scratch" && export TMPDIR=$scratch
fi
[ -t 1 ] || export NO_COLOR=1

# The results of all parts, so that the output ends with every failure.
results=.build/test-results.txt
: >"$results"

# Runs tests and says what came of it. Their own exit code decides; no report, or an empty one, is a
# failure as well.
run_tests() {
    local report=.build/test-report.xml code summary
    rm -f "$report"
    # `swift test` would first load the package graph again, for up to 17 seconds.
    .build/release/cairnPackageTests.xctest --testing-library swift-testing \
        --xunit-output "$report" "$@" </dev/null
    code=$?
    step "result"
    Scripts/summarise-tests.py "$report" | tee -a "$results"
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
        sed -E 's|^Tests/([^/]+/){0,2}([^/]+Tests)/(.*/)?([^/]+)\.swift$|\2\\.\4|' | paste -sd '|'
}

# Builds the fuzzers behind the calculations, and fuzzes for ten minutes behind the tests with
# processes, which mostly wait: with the lowest priority it takes what they leave of two cores. A
# process group of its own, to be ended whole.
fuzz() {
    set -m
    nice -n 19 Tests/Fuzzing/run.sh "$1" </dev/null >.build/fuzz.out 2>&1 &
    fuzzing=$!
    set +m
}

# Waits for that, and says what came of it.
end_fuzzing() {
    local code
    step "$1"
    wait "$fuzzing"
    code=$?
    fuzzing=
    tail -n 60 .build/fuzz.out
    return "$code"
}

# Tests with nodes in this process, or with providers or servers that must answer in time.
features=$(basename -a Tests/Features/*/* | paste -sd '|')
timed="^(NodeTests|GatewayTests|$features)\.(?!OrphanModel)|VaultTests\.|CairnHTTPClientTests"

step "test"
if [ -n "${TEST_FILTER:-}" ]; then
    run_tests --filter "$TEST_FILTER"
else
    # Apart, so that long calculations keep no process waiting for its test.
    [ -z "${CAIRN_SOAK:-}" ] || fuzz build
    if [[ ${SOAK_PART:-1/1} == 1/* ]]; then
        run_tests --skip SystemTests --skip "$timed" || failed=1
        step "test, nodes and services"
        run_timed_tests --filter "$timed" --skip '^PromiseTests\.' || failed=1
        # Apart: these are the longest, and their many members use a core's third even while idle.
        step "test, whole networks"
        run_timed_tests --filter 'WholePathTests|^PromiseTests\.' || failed=1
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
    run_timed_tests --filter "$processes" --skip WholePathTests || failed=1
    if [ -n "${CAIRN_SOAK:-}" ]; then
        end_fuzzing "fuzz" || failed=1
    fi
    step "all parts"
    grep -v '^slow: ' "$results"
    exit "$failed"
fi
