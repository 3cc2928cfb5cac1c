#!/usr/bin/env bash
# Runs MinIO for the soak, with a bucket under Object Lock and an account that may not delete.
# OpenStack Swift (Scripts/s3-server.sh) has neither.
#
# usage: Scripts/locked-s3-server.sh FOLDER PORT
# Prints `ready` once FOLDER has the credentials `locked` and `append-only`, for the buckets of those
# names. The first may do everything.
set -euo pipefail
cd "$(dirname "$0")/.."
version=2025.01.20.14.49.07
tools=$(readlink -m ".build/minio-$version")
python=$(Scripts/python-environment.sh boto3-1.45.3 boto3==1.45.3)/bin/python
(
    flock 9
    [ -x "$tools/bin/minio" ] ||
        micromamba create --quiet --yes --prefix "$tools" --channel conda-forge "minio-server=$version" >&2
) 9>"$tools.lock"

export MINIO_ROOT_USER=tester MINIO_ROOT_PASSWORD=for-tests-only MINIO_BROWSER=off MINIO_UPDATE=off
"$python" Tests/Interop/locked_buckets.py "$1" "$2" &
exec "$tools/bin/minio" server --quiet --address "127.0.0.1:$2" --certs-dir "$1/certs" "$1/minio" >&2
