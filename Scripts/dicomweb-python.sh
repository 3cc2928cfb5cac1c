#!/usr/bin/env bash
# Prints the path of a Python with dicomweb-client, pydicom and pynetdicom, for Tests/Interop. They are
# installed below .build, which needs python3 with venv, and a network once.
#
# usage: Scripts/dicomweb-python.sh
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
version=0.61.2
pynetdicom=3.0.4
environment=$(readlink -m "$PWD/.build/dicomweb-client-$version-$pynetdicom")

# Two suites may ask at once.
mkdir -p .build
exec 9>"$environment.lock"
flock 9

if [ ! -e "$environment/ready" ]; then
    rm -rf "$environment"
    if ! { python3 -m venv "$environment" && "$environment/bin/pip" install --quiet --timeout 15 \
        --retries 1 --disable-pip-version-check "dicomweb-client==$version" "pydicom==3.0.2" \
        "pynetdicom==$pynetdicom"; } >&2; then
        echo "error: dicomweb-client $version and pynetdicom $pynetdicom cannot be installed" >&2
        echo "hint: it needs python3 with venv, and a network" >&2
        exit 3
    fi
    touch "$environment/ready"
fi
echo "$environment/bin/python"
