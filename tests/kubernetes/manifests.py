"""Scenarios with plain manifests: the move from those of 0.6.0 to the chart, and the example's Kafka brokers."""
import subprocess

from cluster import MANUAL, Cluster, read_runbooks
from disasters import has, put
from harness import TOP
from routine import GROW, await_rollout
from traffic import Traffic

RELEASE = "f7fd6d8"


def install_release(cluster: Cluster) -> Traffic:
    """Installs the release with its own Kustomize manifests, runbook and image."""
    archive = subprocess.check_output(["git", "-C", TOP, "archive", RELEASE, "deploy/kubernetes"])
    subprocess.run(["tar", "-xC", cluster.box.folder], input=archive, check=True)
    manifests = cluster.box.folder / "deploy/kubernetes"
    for path in manifests.glob("*/*.yaml"):
        text = path.read_text().replace(".default.svc", ".kvorum.svc").replace("newTag: latest", "newTag: released")
        path.write_text(text.replace("newName: kvorum", "newName: localhost/kvorum"))
    runbooks = read_runbooks("README", str(manifests))
    cluster.follow(runbooks["Secure the cluster"] + runbooks["Install"])
    cluster.shell.type_command("kubectl apply -k deploy/kubernetes/backup")
    cluster.await_voters(3)
    put(cluster, "released")
    return Traffic(cluster, has_service=False)


def adoption(cluster: Cluster) -> None:
    traffic = install_release(cluster)
    with traffic.during("adopt the release"):
        old_pods = cluster.pod_ids()
        cluster.follow(MANUAL["Move from the Kustomize manifests"], {"tls: {": "backup: {enabled: true}, tls: {"})
        await_rollout(cluster, old_pods)
    hosts = {voter["controller_endpoint"]["host"] for voter in cluster.await_voters(3)}
    assert hosts == {f"kvorum-{pod}.kvorum.svc.cluster.local" for pod in range(3)}, hosts
    with traffic.during("operate the adopted cluster"):
        cluster.follow(MANUAL["Replace a lost disk"] + GROW + MANUAL["Monitor and back up"])
    assert has(cluster, "released")


def kafka(cluster: Cluster) -> None:
    cluster.follow(MANUAL["Install"] + MANUAL["Run Kafka brokers"])

    def run_tool(name: str, *flags: str, stdin: str = "") -> str:
        return cluster.kubectl("exec", "-i", "kafka-101", "--", f"/opt/kafka/bin/kafka-{name}.sh", "--topic=orders",
                               "--bootstrap-server=kafka:9092", "--command-config=/etc/kafka-client/client.properties",
                               *flags, stdin=stdin)

    run_tool("topics", "--create", "--replication-factor=3")
    run_tool("console-producer", "--sync", stdin="hello\n")
    assert "hello" in run_tool("console-consumer", "--partition=0", "--offset=earliest", "--max-messages=1")
    assert "User:CN=kafka" in cluster.kubectl("exec", "kvorum-0", "--", "kvorumctl", "history")
