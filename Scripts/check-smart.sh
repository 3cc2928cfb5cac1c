#!/usr/bin/env bash
# Lets real applications sign in at a running node of this machine: SMART's Python client (fhirclient) by
# a browser and by its own key, and fhirpy. They must read what they were let, and nothing else.
# Then both page, sort, chain and include, and fhirpy patches.
#
# usage: Scripts/check-smart.sh --prepare
#        Scripts/check-smart.sh CAIRN DATA URL
#   --prepare  only install them below .build, which needs pip and a network once
#   CAIRN      the program; DATA and URL are the node's
# Exits with 3 where they cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.." && root=$PWD && cd - >/dev/null
environment=$("$root/Scripts/python-environment.sh" "smart-1" \
    "fhirclient==4.4.0" "fhirpy==2.3.1" "pyjwt[crypto]==2.15.1")
[ "${1:-}" != --prepare ] || exit 0
if [ $# -ne 3 ]; then
    echo "error: name the program, the node's data directory and its address" >&2
    echo "hint: Scripts/check-smart.sh .build/release/cairn ./data http://127.0.0.1:8080" >&2
    exit 2
fi
export PYTHONDONTWRITEBYTECODE=1
exec "$environment/bin/python" "$root/Scripts/check-smart.py" "$@"
