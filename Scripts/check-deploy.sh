#!/usr/bin/env bash
# Checks the files in Deploy and the GitHub workflows, without a Docker daemon or a cluster.
#
# usage: Scripts/check-deploy.sh            promtool, helm lint, helm template, docker compose config,
#                                           actionlint
#        Scripts/check-deploy.sh --prepare  only install Helm, Compose and actionlint below .build,
#                                           which needs micromamba and a network once
#        Scripts/check-deploy.sh CAIRN [CHECK]
#                                           run Tests/Deployment/CHECK.py with this program: start
#                                           (the default), etcd, kubernetes, image, archive or openid
# Exits with 3 where those tools cannot be installed.
set -euo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
helm_version=4.2.0
compose_version=5.5.1
actionlint_version=1.7.12
tools=$root/.build/helm-$helm_version-compose-$compose_version-actionlint-$actionlint_version
export PATH=$tools/bin:$PATH

prepare() {
    [ ! -e "$tools/ready" ] || return 0
    rm -rf "$tools"
    if ! command -v micromamba >/dev/null || ! micromamba create --quiet --yes --prefix "$tools" \
        --channel conda-forge "kubernetes-helm=$helm_version" "docker-compose=$compose_version" \
        "actionlint=$actionlint_version" >&2
    then
        echo "error: Helm, Docker Compose and actionlint cannot be installed" >&2
        echo "hint: it needs micromamba, and a network" >&2
        exit 3
    fi
    touch "$tools/ready"
}

if [ $# -gt 0 ]; then
    prepare
    [ "$1" != --prepare ] || exit 0
    # Debian's Python, for python3-yaml.
    exec /usr/bin/python3 -B "$root/Tests/Deployment/${2:-start}.py" "$1"
fi

cd "$root/Deploy"
promtool check config --syntax-only prometheus/prometheus.yml
promtool check rules prometheus/alerts.yml
promtool test rules prometheus/alerts.test.yml

prepare
docker-compose --file compose/compose.yaml config --quiet
for values in helm/founder.yaml helm/joiner.yaml; do
    helm lint --strict --quiet helm/cairn --values "$values"
    helm template cairn helm/cairn --values "$values" >/dev/null
done
# Values with which a node would found a network by accident, lack its backup, or not start.
for wrong in found=false invitationSecret=both etcd.endpoints=null etcd.tlsSecret= member= peerURL= \
    etcd.user=alone publicURL= backup.keySecret= backup.claim= backup.s3=both keysSecret=; do
    if helm template cairn helm/cairn --values helm/founder.yaml --set "$wrong" &>/dev/null; then
        echo "error: the chart accepts the founder's values with $wrong" >&2
        exit 1
    fi
done
cd "$root"
actionlint .github/workflows/*.yml
echo "The compose file, the chart and the workflows are valid."
