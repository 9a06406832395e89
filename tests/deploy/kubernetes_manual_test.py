#!/usr/bin/env python3
"""Runs the runbooks of docs/operations/kubernetes.md on the manifests, with TLS.

Usage: kubernetes_manual_test.py BIN_DIR (disasters | kafka)
It needs root, Podman, etcd, kubectl, kube-apiserver and kube-controller-manager, and exits with 77 without them.
local_kubernetes.py says which parts of the cluster are real.
"""

import contextlib
import os
import shutil
import sys
import tempfile
from pathlib import Path

import containers
from harness import enter_network
import local_kubernetes

sys.path.insert(0, str(containers.ROOT / "tests/integration"))
import typed_manual  # noqa: E402

IMAGE = "localhost/kvorum-test:latest"
KAFKA = "docker.io/apache/kafka"
CTL = "kubectl exec kvorum-0 -- kvorumctl --timeout 1m"
RETRY_S = 120
typed_manual.LONGEST_COMMAND_S = 400  # one block rolls the controllers and starts the brokers
RUNBOOKS = typed_manual.read_runbooks("kubernetes")
FIRST = ("Secure the cluster", "Install")
DISASTERS = ("Monitor", "Replace a lost disk", "Recover from a lost majority", "Restore a backup")


def follow(shell, title):
    print(f"\n== {title}", flush=True)
    for block in RUNBOOKS[title]:
        shell.type_block(block)


def expect_entry(shell, key):
    assert shell.type_command(f"{CTL} entry get {key} --raw").strip() == "kept"
    assert shell.type_command(f"{CTL} status --until-tolerates 1").count("tls, acls") == 3


def run_disasters(shell):
    shell.type_command(f"{CTL} entry put first kept")
    follow(shell, "Monitor")
    shell.type_command("kubectl get prometheusrule kvorum -o yaml | grep 'alert: KvorumNoLeader'")
    follow(shell, "Replace a lost disk")
    expect_entry(shell, "first")
    follow(shell, "Recover from a lost majority")
    expect_entry(shell, "first")
    shell.type_command(f"{CTL} entry put second kept")
    shell.type_command("kubectl apply -k deploy/kubernetes/backup")
    shell.type_command("kubectl create job backup --from cronjob/kvorum-backup")
    shell.type_command("kubectl wait --for=condition=Complete job/backup --timeout 2m")
    shell.type_command(f"{CTL} entry put third lost")
    follow(shell, "Restore a backup")
    expect_entry(shell, "second")
    shell.type_command(f"{CTL} entry get third  # exit code 3")


def run_kafka(shell):
    follow(shell, "Run Kafka brokers")
    tool = "kubectl exec -i kafka-101 -- /opt/kafka/bin/kafka-{}.sh --bootstrap-server kafka:9092 --topic orders {}"
    config = "--command-config /etc/kafka-client/client.properties"
    shell.type_command(tool.format("topics", f"{config} --create --replication-factor 3 </dev/null"))
    shell.type_command("echo hello | " + tool.format("console-producer", f"{config} --sync"))
    options = f"{config} --partition 0 --offset earliest --max-messages 1 </dev/null"
    assert "hello" in shell.type_command(tool.format("console-consumer", options))
    assert "User:CN=kafka" in shell.type_command(f"{CTL} history")


def main():
    if len(sys.argv) != 3 or sys.argv[2] not in ("disasters", "kafka"):
        sys.exit(__doc__)
    assert set(RUNBOOKS) == {*FIRST, *DISASTERS, "Run Kafka brokers"}, "every sh block needs a test"
    containers.require("etcd", "kubectl", "kube-apiserver", "kube-controller-manager")
    programs, with_kafka = Path(sys.argv[1]).resolve(), sys.argv[2] == "kafka"
    containers.build_kvorum(programs, IMAGE)
    images = {"kvorum": IMAGE, KAFKA: containers.kafka_image() if with_kafka else ""}
    enter_network()
    with contextlib.ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kvorum-kubernetes-")))
        shutil.copytree(containers.ROOT / "deploy", work / "deploy")
        api = local_kubernetes.ControlPlane(work, stack)
        local_kubernetes.add_resource_types(api, "cert-manager.io", "Certificate", "Issuer")
        local_kubernetes.add_resource_types(api, "monitoring.coreos.com", "PodMonitor", "PrometheusRule")
        node = local_kubernetes.Node(api, images, stack)
        node.write_kubectl(work)
        shell = typed_manual.Shell(str(work), f"{work}:{programs}:{os.environ['PATH']}")
        stack.callback(containers.end_group, shell.bash.pid)
        try:
            shell.type_command("kubectl wait --for=condition=Established crd --all")
            shell.type_command("kubectl label namespace default pod-security.kubernetes.io/enforce=restricted")
            shell.type_command("kubectl get serviceaccount default", RETRY_S)
            containers.repeat(lambda: local_kubernetes.issue_certificates(api), stack)
            for title in FIRST:
                follow(shell, title)
            (run_kafka if with_kafka else run_disasters)(shell)
        except BaseException:
            print(node.logs())
            raise


if __name__ == "__main__":
    main()
