#!/usr/bin/env bash
# Stands between SwiftPM and the Swift compiler (SWIFT_EXEC in Scripts/build-flags), so that a quick
# build can choose the optimisation of each module, those of dependencies too.
set -euo pipefail
[[ ${1:-} == -module-name && " $* " == *" -emit-module-path "* ]] || exec swiftc "$@"
name=$2
for ((index = 1; index < $#; index++)); do
    [ "${!index}" != -emit-module-path ] || { next=$((index + 1)) && module=${!next}; }
done

modules=$(dirname "$module")

# Sets `arguments` to this call's, without these options. One that ends in -path takes a value.
arguments_without() {
    local omitted=" $* " argument skip=
    arguments=()
    for argument in "${all[@]}"; do
        if [ -n "$skip" ]; then
            skip=
        elif [[ $omitted != *" $argument "* ]]; then
            arguments+=("$argument")
        elif [[ $argument == *-path ]]; then
            skip=1
        fi
    done
}

# A quick build compiles one LLVM module, without the compiler's checks of its own output.
all=("$@")
quick=(-Xfrontend -enable-single-module-llvm-emission -Xfrontend -disable-llvm-verify -Xfrontend -sil-verify-none)
unoptimised=(-Onone -assert-config Release)
if [[ " $* " != *" -DQUICK_BUILD "* ]]; then
    swiftc "$@"
elif ! grep -qx "$name" "$(dirname "$(readlink -f "$0")")/optimised-modules"; then
    swiftc "$@" "${quick[@]}" "${unoptimised[@]}" -no-emit-module-separately-wmo
elif [[ " $* " != *" -enable-testing "* || $name == *Tests ]]; then
    swiftc "$@" "${quick[@]}" -O -no-emit-module-separately-wmo
else
    # Optimising one of Cairn's own modules takes up to 100 seconds, so `make check` leaves that to
    # the next `make run` or `make test`, which finds the mark. The interface is written apart and
    # always alike, so that the modules above are not compiled again either time.
    level=(-O)
    if [ -n "${CAIRN_TEST_TARGETS:-}" ]; then
        level=("${unoptimised[@]}")
        touch "$modules/../$name.build/unoptimised"
    fi
    arguments_without -emit-module -emit-module-path -emit-objc-header -emit-objc-header-path
    swiftc "${arguments[@]}" "${quick[@]}" "${level[@]}"
    arguments_without -c -parseable-output
    swiftc "${arguments[@]}" "${quick[@]}" -O -emit-module-separately-wmo
fi
