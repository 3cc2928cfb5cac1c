#!/usr/bin/env bash
# Prints the path of a Python with eth-tester, py-evm and Vyper, for Tests/Interop. They are installed
# below .build, which needs python3 with venv, and a network once.
#
# usage: Scripts/evm-python.sh
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
tester=0.14.0b1
evm=0.12.1b1
vyper=0.4.3
environment=$(Scripts/python-environment.sh "eth-tester-$tester-$evm-$vyper" --no-compile \
    "eth-tester==$tester" "py-evm==$evm" "vyper==$vyper")
echo "$environment/bin/python"
