#!/usr/bin/env bash
# Prints the path of a Python for the second verifier of proofs (Tests/SecondVerifier): one whose
# `cryptography` knows ML-DSA-65. Distributions have older ones; then it is installed below .build, which
# needs python3 with venv, and a network once.
#
# usage: Scripts/verifier-python.sh
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
version=48.0.0
environment=$(readlink -m "$PWD/.build/cryptography-$version")

if [ ! -e "$environment/ready" ]; then
    rm -rf "$environment"
    if ! { python3 -m venv "$environment" && "$environment/bin/pip" install --quiet --timeout 15 \
        --retries 1 --disable-pip-version-check "cryptography==$version"; } >&2; then
        echo "error: cryptography $version cannot be installed" >&2
        echo "hint: it needs python3 with venv, and a network" >&2
        exit 3
    fi
    touch "$environment/ready"
fi
echo "$environment/bin/python"
