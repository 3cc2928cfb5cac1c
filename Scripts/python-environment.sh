#!/usr/bin/env bash
# Prints the path of a virtual environment below .build, and installs it on first use.
#
# usage: Scripts/python-environment.sh NAME PIP_ARGUMENT...
# NAME must change with the versions. Exits with 3 where the packages cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.."
name=$1
shift
environment=$(readlink -m "$PWD/.build/$name")

# Two suites may ask at once.
mkdir -p .build
exec 9>"$environment.lock"
flock 9

if [ ! -e "$environment/ready" ]; then
    rm -rf "$environment"
    if ! { python3 -m venv "$environment" && "$environment/bin/pip" install --quiet --timeout 15 \
        --retries 1 --disable-pip-version-check "$@"; } >&2; then
        echo "error: $name cannot be installed" >&2
        echo "hint: it needs python3 with venv, and a network" >&2
        exit 3
    fi
    touch "$environment/ready"
fi
echo "$environment"
