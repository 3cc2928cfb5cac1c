#!/usr/bin/env bash
# Opens an extract with Python's zipfile, and loads its tables into DuckDB and pandas.
#
# usage: Scripts/check-extract.sh --prepare
#        Scripts/check-extract.sh ZIP...
#   --prepare  only install them below .build, which needs pip and a network once
# Exits with 3 where they cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.." && root=$PWD && cd - >/dev/null
duckdb=2.0.1
pandas=3.1.2
environment=$(readlink -m "$root/.build/duckdb-$duckdb-pandas-$pandas")

if [ ! -e "$environment/ready" ]; then
    rm -rf "$environment"
    if ! { python3 -m venv "$environment" && "$environment/bin/pip" install --quiet --timeout 15 \
        --retries 1 --disable-pip-version-check --no-compile --only-binary :all: \
        "duckdb==$duckdb" "pandas==$pandas"; } >&2; then
        echo "error: DuckDB $duckdb and pandas $pandas cannot be installed" >&2
        echo "hint: they need python3 with venv, and a network" >&2
        exit 3
    fi
    touch "$environment/ready"
fi
[ "${1:-}" != --prepare ] || exit 0
exec "$environment/bin/python" "$root/Scripts/check-extract.py" "$@"
