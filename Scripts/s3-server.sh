#!/usr/bin/env bash
# A real S3 service for tests and for trying things: OpenStack Swift, which checks signatures.
#
# usage: Scripts/s3-server.sh --prepare
#        Scripts/s3-server.sh serve FOLDER              prints `ready PORT`; ends with its standard input
#        Scripts/s3-server.sh put PORT KEY FILE         by boto3, which knows nothing of Cairn
#        Scripts/s3-server.sh get PORT KEY FILE
#        Scripts/s3-server.sh list PORT PREFIX
#   --prepare  only install it below .build, which needs pip and a network once
# With CAIRN_S3_SERVICE=ceph it is Ceph's gateway instead, from Debian's packages.
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.." && root=$PWD && cd - >/dev/null
version=2.38.3
environment=$("$root/Scripts/python-environment.sh" "swift-s3-$version" \
    "swift==$version" boto3==1.45.3)
if [ "${CAIRN_S3_SERVICE:-}" = ceph ]; then
    "$root/Scripts/install-packages.sh" --ceph >&2 || exit 3
fi
[ "${1:-}" != --prepare ] || exit 0
export PYTHONDONTWRITEBYTECODE=1 PYTHONWARNINGS=ignore
exec "$environment/bin/python" "$root/Tests/Interop/s3.py" "$@"
