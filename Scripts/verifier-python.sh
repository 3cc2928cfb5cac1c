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
environment=$(Scripts/python-environment.sh "cryptography-$version" \
    "cryptography==$version")
echo "$environment/bin/python"
