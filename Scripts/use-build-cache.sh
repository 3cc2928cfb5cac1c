#!/usr/bin/env bash
# Links .build to a folder outside the checkout in which the quick build's dependencies survive,
# and removes everything else from that folder, so that Cairn's own code builds from clean.
#
# The folder is $XDG_CACHE_HOME/cairn/build. It starts empty whenever the toolchain, the flags or the
# required versions change. SwiftPM itself recompiles a dependency that resolves to a newer version.
set -euo pipefail
cd "$(dirname "$0")/.."
shopt -s nullglob

# A contributor's own build folder stays as it is.
[ -L .build ] || [ ! -e .build ] || exit 0

cache=${XDG_CACHE_HOME:-$HOME/.cache}/cairn/build
mkdir -p "$cache"
cache=$(readlink -f "$cache")
ln -sfn "$cache" .build
key=$({ swift --version 2>&1; cat Scripts/{build-flags,swiftc.sh,optimised-modules}
    grep -F 'tested(' Package.swift; } | sha256sum)

if [ "$(cat "$cache/key" 2>/dev/null)" != "$key" ]; then
    find "$cache" -mindepth 1 -delete
    echo "$key" >"$cache/key"
    exit 0
fi

is_dependency() {
    if [ -e "$1/sources" ]; then
        grep -q "^$cache/quick/checkouts/" "$1/sources"
    else
        grep -rqF --include='*.d' "$cache/quick/checkouts/" "$1"
    fi
}

# A third-party tool of the tests, in a folder named after its version, that still runs.
is_tool() {
    [ -e "$1/ready" ] && { [ ! -e "$1/pyvenv.cfg" ] || "$1/bin/pip" --version &>/dev/null; }
}

for path in "$cache"/*; do
    case ${path##*/} in
    key | quick | go-cache) ;;
    *) is_tool "$path" || rm -rf "$path" ;;
    esac
done
for folder in "$cache"/quick/*-linux-gnu/release; do
    for target in "$folder"/*.build; do
        is_dependency "$target" || rm -rf "$target" "$folder/Modules/$(basename "$target" .build)".*
    done
    rm -rf "$folder"/cairn* "$folder"/*.product "$folder/ModuleCache"
done
