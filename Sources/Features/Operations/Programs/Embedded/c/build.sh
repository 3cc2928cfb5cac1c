#!/bin/sh
# Needs clang and wasm-ld, such as those that come with Swift.
set -eu
cd "$(dirname "$0")"
clang --target=wasm32 -Os -Wall -mbulk-memory -ffreestanding -nostdlib \
    -Wl,--no-entry,--strip-all,--stack-first,-z,stack-size=32768 ./*.c -o NAME.wasm
