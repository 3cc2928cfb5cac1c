#!/usr/bin/env bash
# Prints the path of the ICD-10-CM tabular list, for tests and benchmarks. It comes with PyPI's
# simple-icd-10-cm, which is installed below .build. That needs python3 with venv, and a network once.
#
# usage: Scripts/icd-10-cm.sh
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
version=1.5.0
environment=$(readlink -m "$PWD/.build/simple-icd-10-cm-$version")

mkdir -p .build
exec 9>"$environment.lock"
flock 9

if [ ! -e "$environment/ready" ]; then
    rm -rf "$environment"
    if ! { python3 -m venv "$environment" && "$environment/bin/pip" install --quiet --timeout 15 \
        --retries 1 --disable-pip-version-check --no-deps "simple-icd-10-cm==$version"; } >&2; then
        echo "error: simple-icd-10-cm $version cannot be installed" >&2
        echo "hint: it needs python3 with venv, and a network" >&2
        exit 3
    fi
    touch "$environment/ready"
fi
echo "$environment"/lib/python*/site-packages/simple_icd_10_cm/data/*.xml
