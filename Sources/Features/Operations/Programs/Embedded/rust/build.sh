#!/bin/sh
# Needs Rust 1.63 or newer, and `rustup target add wasm32-unknown-unknown`.
# On Debian 12 without rustup: apt-get install rustc libstd-rust-dev-wasm32 lld-14
set -eu
cd "$(dirname "$0")"
"${RUSTC:-rustc}" --edition 2021 --target wasm32-unknown-unknown --crate-type cdylib \
    -C opt-level=s -C lto -C overflow-checks -C strip=symbols \
    -C link-arg=-zstack-size=32768 program.rs -o NAME.wasm
