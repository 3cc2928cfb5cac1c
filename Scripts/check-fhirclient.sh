#!/usr/bin/env bash
# Reads every resource of a folder of bundles with the strict models of fhirclient, SMART's Python
# library for FHIR R4: an independent opinion about what Cairn writes.
#
# usage: Scripts/check-fhirclient.sh --prepare
#        Scripts/check-fhirclient.sh FOLDER
#   --prepare  only install it below .build, which needs pip and a network once
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.." && root=$PWD && cd - >/dev/null
version=4.4.0
environment=$("$root/Scripts/python-environment.sh" "fhirclient-$version" \
    "fhirclient==$version")
[ "${1:-}" != --prepare ] || exit 0
if [ $# -ne 1 ] || [ ! -d "$1" ]; then
    echo "error: name a folder of bundles" >&2
    echo "hint: Scripts/check-fhirclient.sh FOLDER" >&2
    exit 2
fi
exec "$environment/bin/python" "$root/Scripts/check-fhirclient.py" "$1"
