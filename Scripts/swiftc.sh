#!/usr/bin/env bash
# Stands between SwiftPM and the Swift compiler (SWIFT_EXEC in Scripts/build-flags), for two things
# that a manifest cannot say.
set -euo pipefail
[[ ${1:-} == -module-name && " $* " == *" -emit-module-path "* ]] || exec swiftc "$@"
name=$2
for ((index = 1; index < $#; index++)); do
    [ "${!index}" != -emit-module-path ] || { next=$((index + 1)) && module=${!next}; }
done

# 1. A quick build chooses the optimisation of each module, those of dependencies too.
flags=()
if [[ " $* " == *" -DQUICK_BUILD "* ]]; then
    if grep -qx "$name" "$(dirname "$(readlink -f "$0")")/optimised-modules"; then
        flags=(-O)
    else
        flags=(-Onone -assert-config Release)
    fi
    # One job and one LLVM module, without the compiler's checks of its own output.
    flags+=(
        -no-emit-module-separately-wmo -Xfrontend -enable-single-module-llvm-emission
        -Xfrontend -disable-llvm-verify -Xfrontend -sil-verify-none
    )
fi
swiftc "$@" "${flags[@]}"

# 2. SwiftPM recompiles a target only when the module of a direct dependency changes. If a struct
# grows further down, the code above would keep the old layout, and the program crash. So a module
# counts as changed whenever one that it imports has.
modules=$(dirname "$module")
for imported in $(tr ' ' '\n' <"$modules/../$name.build/$name.d" | grep '\.swiftmodule$' | sort -u); do
    [ ! "$modules/${imported##*/}" -nt "$module" ] || exec touch "$module"
done
