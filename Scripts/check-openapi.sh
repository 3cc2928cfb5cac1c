#!/usr/bin/env bash
# Tries a running node's API against its own OpenAPI document with schemathesis, which makes requests of
# its own, good ones and bad ones: no answer may be a server's fault, and each must be as described.
#
# usage: Scripts/check-openapi.sh --prepare | --python
#        Scripts/check-openapi.sh URL TOKEN SEED EXAMPLES [OPTION OF SCHEMATHESIS...]
#   --prepare  only install it below .build, which needs pip and a network once
#   --python   also print the path of its Python, which has jsonschema_rs
# Exits with 3 where it cannot be installed.
set -euo pipefail
cd "$(dirname "$0")/.." && root=$PWD && cd - >/dev/null
version=4.32.5
environment=$("$root/Scripts/python-environment.sh" "schemathesis-$version" \
    "schemathesis==$version")
[ "${1:-}" != --prepare ] || exit 0
[ "${1:-}" != --python ] || exec echo "$environment/bin/python"
if [ $# -lt 4 ]; then
    echo "error: name a node, a token, a seed and a number of examples" >&2
    echo "hint: Scripts/check-openapi.sh http://localhost:8080 TOKEN 1 20" >&2
    exit 2
fi
export SCHEMATHESIS_HOOKS=openapi_hooks PYTHONPATH=$root/Scripts PYTHONDONTWRITEBYTECODE=1
# Where it leaves what it remembers of a run.
cd "$environment"
# Trying every boundary value of every route takes minutes, so a short run leaves it out.
phases=examples,fuzzing
[ "$4" -lt 20 ] || phases+=,coverage
# Fetched here, because schemathesis waits only ten seconds for it, which a busy machine exceeds.
curl --silent --show-error --fail --max-time 300 --header "Authorization: Bearer $2" \
    --output openapi.json "$1/api/v1/openapi.json"
# The live stream does not end by itself; it has tests of its own.
exec "$environment/bin/schemathesis" run openapi.json --url "$1" \
    --header "Authorization: Bearer $2" --seed "$3" --max-examples "$4" \
    --checks not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance \
    --exclude-path-regex '/events$' --phases "$phases" --continue-on-failure \
    --request-timeout 20 --max-redirects 0 --suppress-health-check all --warnings off --no-color \
    --no-shrink "${@:5}"
