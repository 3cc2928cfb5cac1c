#!/usr/bin/env bash
# Puts wasmtime's C library into a folder, as libwasmtime.so with wasmtime-LICENSE. It comes from
# the wheel that its makers publish on PyPI, which is fetched once, below .build.
#
# usage: Scripts/wasmtime.sh FOLDER
# Without a network, set PIP_NO_INDEX=1 and PIP_FIND_LINKS to a folder that holds the wheel.
# Sources/Core/Wasm/Wasmtime.swift has the version too, and the digests of the libraries.
set -euo pipefail
version=51.0.0
x86_64=cb4a48bae3de3c0ca99a67e05debbe4bfe48bea7f25ac71ee42fb3fd681ef93c
aarch64=4c1ea115c98b1b0fe6dca5f7feb72691ec570fd153a6f9402920233118cacadb

folder=${1:?usage: Scripts/wasmtime.sh FOLDER}
environment=$("$(dirname "$0")/python-environment.sh" "wasmtime-$version" --no-deps \
    --only-binary :all: --require-hashes --requirement \
    <(echo "wasmtime==$version --hash=sha256:$x86_64 --hash=sha256:$aarch64"))
packages=("$environment"/lib/python3*/site-packages)
install -CD -m 644 "${packages[0]}"/wasmtime/linux-*/_libwasmtime.so "$folder/libwasmtime.so"
install -C -m 644 "${packages[0]}/wasmtime-$version.dist-info/licenses/LICENSE" \
    "$folder/wasmtime-LICENSE"
