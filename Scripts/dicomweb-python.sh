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
environment=$(Scripts/python-environment.sh "dicomweb-client-$version-$pynetdicom" \
    "dicomweb-client==$version" "pydicom==3.0.2" "pynetdicom==$pynetdicom")
echo "$environment/bin/python"
