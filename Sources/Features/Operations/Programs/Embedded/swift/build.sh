#!/bin/sh
# Needs swiftc, clang and wasm-ld, all from Swift 6.3 or newer.
set -eu
cd "$(dirname "$0")"
trap 'rm -f program.o runtime.o' EXIT
swiftc -target wasm32-unknown-none-wasm -Osize -wmo -parse-as-library \
    -enable-experimental-feature Embedded -enable-experimental-feature Extern \
    -Xfrontend -disable-stack-protector -Xcc -mbulk-memory \
    -module-name Program -c ./*.swift -o program.o
clang --target=wasm32 -Os -mbulk-memory -c runtime.c
wasm-ld --no-entry --strip-all --stack-first -z stack-size=32768 \
    program.o runtime.o -o NAME.wasm
