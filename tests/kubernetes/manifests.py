"""Scenarios that start from the Kustomize manifests."""
import subprocess

from cluster import KUSTOMIZE, MANUAL, Cluster
from disasters import has, put
from harness import TOP
from routine import GROW, await_rollout, drain_beside_removed_voters, drain_in_turn
from traffic import Traffic

RELEASE = "26a62a8"


def install_release(cluster: Cluster) -> Traffic:
    """Installs the last release with its own manifests and image, and then switches to today's files."""
    tree = cluster.box.folder / "release"
    tree.mkdir()
    archive = subprocess.check_output(["git", "-C", TOP, "archive", RELEASE, "deploy"])
    subprocess.run(["tar", "-xC", tree], input=archive, check=True)
    cluster.use_manifests(tree, "released")
    cluster.follow(KUSTOMIZE["Secure the cluster"] + KUSTOMIZE["Install"])
    cluster.shell.type_command("kubectl apply -k deploy/kubernetes/backup")
    cluster.await_voters(3)
    put(cluster, "released")
    cluster.use_manifests(TOP, "test")
    return Traffic(cluster, has_service=False)


def expect_hosts(cluster: Cluster, domain: str) -> None:
    hosts = {voter["controller_endpoint"]["host"] for voter in cluster.await_voters(3)}
    assert hosts == {f"kvorum-{pod}.{domain}.svc.cluster.local" for pod in range(3)}, hosts


def adoption(cluster: Cluster) -> None:
    traffic = install_release(cluster)
    with traffic.during("adopt the release"):
        old_pods = cluster.pod_ids()
        cluster.follow(MANUAL["Move from the Kustomize manifests"], {"tls: {": "backup: {enabled: true}, tls: {"})
        await_rollout(cluster, old_pods)
    expect_hosts(cluster, "kvorum")
    with traffic.during("operate the adopted cluster"):
        cluster.follow(MANUAL["Replace a lost disk"] + GROW + MANUAL["Monitor and back up"])
    assert has(cluster, "released")


def kustomize(cluster: Cluster) -> None:
    traffic = install_release(cluster)
    cluster.shell.type_command("sed -i 's|#- ../tls$|- ../tls|' deploy/kubernetes/base/kustomization.yaml")
    cluster.follow(KUSTOMIZE["Roll out a change"])
    expect_hosts(cluster, "kvorum-controllers.kvorum")
    assert "Add kvorum-0.kvorum.svc.cluster.local to the certificate" in cluster.kubectl("logs", "kvorum-0")
    with traffic.during("move to the pods' Services"):
        cluster.follow(KUSTOMIZE["Secure the cluster"])
        cluster.shell.type_command("deploy/kubernetes/rollout.sh --all")
    expect_hosts(cluster, "kvorum")
    with traffic.during("evict in turn"):
        drain_in_turn(cluster)
    with traffic.during("replace a disk, grow and drain beside removed voters"):
        cluster.follow(KUSTOMIZE["Replace a lost disk"] + KUSTOMIZE["Scale"])
        cluster.await_voters(5)
        drain_beside_removed_voters(cluster)
    assert has(cluster, "released")


def kafka(cluster: Cluster) -> None:
    cluster.follow(KUSTOMIZE["Secure the cluster"] + KUSTOMIZE["Install"] + KUSTOMIZE["Run Kafka brokers"])

    def run_tool(name: str, *flags: str, stdin: str = "") -> str:
        return cluster.kubectl("exec", "-i", "kafka-101", "--", f"/opt/kafka/bin/kafka-{name}.sh", "--topic=orders",
                               "--bootstrap-server=kafka:9092", "--command-config=/etc/kafka-client/client.properties",
                               *flags, stdin=stdin)

    run_tool("topics", "--create", "--replication-factor=3")
    run_tool("console-producer", "--sync", stdin="hello\n")
    assert "hello" in run_tool("console-consumer", "--partition=0", "--offset=earliest", "--max-messages=1")
    assert "User:CN=kafka" in cluster.kubectl("exec", "kvorum-0", "--", "kvorumctl", "history")
