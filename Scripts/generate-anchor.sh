#!/usr/bin/env bash
# Compiles Deploy/evm/anchor.vy into hexadecimal files, so that building Cairn needs no Vyper.
set -euo pipefail
cd "$(dirname "$0")/.."
python=$(Scripts/evm-python.sh)
code=$("$python" -m vyper --no-bytecode-metadata -f bytecode,bytecode_runtime Deploy/evm/anchor.vy)
out=Sources/Features/Operations/PublicAnchor/Embedded/Generated
{ read -r creation && read -r runtime; } <<<"$code"
# Without a newline: the files are decoded as they are.
printf %s "${creation#0x}" >"$out/creation.hex"
printf %s "${runtime#0x}" >"$out/runtime.hex"
sha256sum Deploy/evm/anchor.vy >"$out/source.sha256"
