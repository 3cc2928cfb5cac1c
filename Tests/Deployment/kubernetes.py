"""Installs and upgrades the chart at a Kubernetes API server of its own, and has that admit the pods
under the `restricted` security standard. There is no kubelet, so no pod runs.

usage: Scripts/check-deploy.sh CAIRN kubernetes
"""

import json
import secrets
import subprocess

from containers import ROOT, Machine, output

VERSION = "1.34"
TOOLS = ROOT / f".build/kubernetes-{VERSION}"
HELM = ROOT / "Deploy/helm"


def install() -> None:
    if not (TOOLS / "ready").exists():
        output("micromamba", "create", "--quiet", "--yes", "--prefix", TOOLS, "--override-channels",
               "--channel", "conda-forge", f"kubernetes-server={VERSION}", f"kubernetes-client={VERSION}")
        (TOOLS / "ready").touch()


def start(machine: Machine) -> dict[str, str]:
    """Returns an environment in which helm and kubectl know this server, and no other."""
    machine.container("etcd").start([
        "etcd", "--data-dir=/var/lib/cairn/etcd", "--listen-client-urls=http://etcd:2379",
        "--advertise-client-urls=http://etcd:2379", "--listen-peer-urls=http://etcd:2380",
        "--initial-advertise-peer-urls=http://etcd:2380", "--initial-cluster=default=http://etcd:2380"])
    machine.issue("server", "api")
    token = secrets.token_hex()
    (machine.volume("certificates") / "tokens").write_text(f"{token},test,1,system:masters\n")
    api = machine.container("api")
    api.scheme = "https"
    api.start([
        str(TOOLS / "bin/kube-apiserver"), "--etcd-servers=http://etcd:2379", "--bind-address=127.0.0.1",
        "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
        f"--secure-port={machine.address('api', 8080).split(':')[1]}",
        "--tls-cert-file=/pki/api.pem", "--tls-private-key-file=/pki/api.key",
        "--token-auth-file=/pki/tokens", "--service-cluster-ip-range=192.0.2.0/24",
        "--service-account-issuer=https://api:8080", "--service-account-key-file=/pki/api.pem",
        "--service-account-signing-key-file=/pki/api.key"])
    machine.eventually("the API server is ready", lambda: api.get("/readyz", token))
    cluster = {"server": "https://api:8080", "certificate-authority": "/pki/ca.pem"}
    path = machine.folder / "kubeconfig"
    path.write_text(api.localise(json.dumps({
        "apiVersion": "v1", "kind": "Config", "current-context": "test",
        "clusters": [{"name": "test", "cluster": cluster}],
        "users": [{"name": "test", "user": {"token": token}}],
        "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": "cairn"}}],
    })))
    return {"PATH": f"{TOOLS}/bin:{api.variables()['PATH']}", "HOME": str(machine.folder), "KUBECONFIG": str(path)}


def main(machine: Machine) -> None:
    environment = start(machine)

    def run(*command: object, **options) -> str:
        return output(*command, env=environment, **options)

    def admit(name: str, *options: str) -> None:
        """Creates the pod that the StatefulSet's controller would."""
        chart = [name, HELM / "cairn", "--values", HELM / f"{name}.yaml", *options]
        run("helm", "upgrade", "--install", *chart)
        spec = json.loads(run("kubectl", "get", "statefulset", name, "--output=json"))["spec"]
        pod = spec["template"] | {"apiVersion": "v1", "kind": "Pod"}
        pod["metadata"]["name"] = f"{name}-0"
        for claim in (template["metadata"]["name"] for template in spec["volumeClaimTemplates"]):
            pod["spec"]["volumes"].append({"name": claim, "persistentVolumeClaim": {"claimName": claim}})
        run("kubectl", "create", "--dry-run=server", "--filename=-", input=json.dumps(pod))

    run("kubectl", "create", "namespace", "cairn")
    run("kubectl", "label", "namespace", "cairn", "pod-security.kubernetes.io/enforce=restricted")
    run("kubectl", "create", "serviceaccount", "default")
    for example in ("founder", "joiner"):
        admit(example)
        admit(example, "--set", "settings.logLevel=notice")
    try:
        admit("joiner", "--set", "extraVolumes=null")
    except subprocess.CalledProcessError:
        print("The API server accepts both examples, and refuses a mount without its volume.")
    else:
        raise AssertionError("the API server accepts a mount without its volume")


if __name__ == "__main__":
    install()
    with Machine.temporary() as temporary:
        main(temporary)
