#!/usr/bin/env bash
# Puts wasmtime's C library into a folder, as libwasmtime.so with wasmtime-LICENSE. It comes from
# the wheel that its makers publish on PyPI, which is fetched once, below .build.
#
# usage: Scripts/wasmtime.sh FOLDER
# Without a network, set PIP_NO_INDEX=1 and PIP_FIND_LINKS to a folder that holds the wheel.
# Sources/Core/Wasm/Wasmtime.swift has the version too, and the digests of the libraries.
set -euo pipefail
version=48.0.0
x86_64=58544d539053dff7bd4cf30c40d7a540862d683013c0dfa6ba46a063f5b682f7
aarch64=26fce3613fefbe29a28e9d659dca3326e800593858e5758cad086eb802b3b766

folder=${1:?usage: Scripts/wasmtime.sh FOLDER}
environment=$("$(dirname "$0")/python-environment.sh" "wasmtime-$version" --no-deps \
    --only-binary :all: --require-hashes --requirement \
    <(echo "wasmtime==$version --hash=sha256:$x86_64 --hash=sha256:$aarch64"))
packages=("$environment"/lib/python3*/site-packages)
install -CD -m 644 "${packages[0]}"/wasmtime/linux-*/_libwasmtime.so "$folder/libwasmtime.so"
install -C -m 644 "${packages[0]}/wasmtime-$version.dist-info/licenses/LICENSE" \
    "$folder/wasmtime-LICENSE"
