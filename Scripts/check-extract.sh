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
environment=$("$root/Scripts/python-environment.sh" "duckdb-$duckdb-pandas-$pandas" \
    --no-compile --only-binary :all: "duckdb==$duckdb" "pandas==$pandas")
[ "${1:-}" != --prepare ] || exit 0
exec "$environment/bin/python" "$root/Scripts/check-extract.py" "$@"
