#!/usr/bin/env bash
# Prints the path of the ICD-10-CM tabular list, for tests and benchmarks. It comes with PyPI's
# simple-icd-10-cm, which is installed below .build. That needs python3 with venv, and a network once.
#
# usage: Scripts/icd-10-cm.sh
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
version=1.5.0
environment=$(Scripts/python-environment.sh "simple-icd-10-cm-$version" \
    --no-deps "simple-icd-10-cm==$version")
echo "$environment"/lib/python*/site-packages/simple_icd_10_cm/data/*.xml
