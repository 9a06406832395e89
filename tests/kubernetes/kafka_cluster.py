"""A Kafka cluster as a chart installs it: two StatefulSets with TCP probes, and one image for both roles."""
import base64
import json
import re
from typing import Any

import operators
from cluster import Cluster
from harness import say, wait_for

IMAGE = "localhost/kafka:test"
CONTROLLERS = [f"kafka-controller-{pod}" for pod in range(3)]
BROKERS = ["kafka-broker-100", "kafka-broker-101"]
SERVERS = "--bootstrap-server=" + ",".join(f"{pod}.kafka-broker:9092" for pod in BROKERS)
SHARED = {
    "cluster.id": "a3ZvcnVtLWthZmthLXRlcw", "log.dirs": "/var/lib/kafka/data/log",
    "controller.listener.names": "CONTROLLER", "default.replication.factor": "2", "num.partitions": "3",
    "controller.quorum.voters": ",".join(f"{node}@{pod}.kafka-controller:9093" for node, pod in enumerate(CONTROLLERS)),
    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT"}
# Strimzi's provider reads the certificates from the API server.
SECURED = {
    "listener.security.protocol.map": "CONTROLLER:SSL,PLAINTEXT:PLAINTEXT", "ssl.client.auth": "required",
    "config.providers": "secrets", "config.providers.secrets.class": "io.strimzi.kafka.KubernetesSecretConfigProvider",
    "ssl.keystore.type": "PEM", "ssl.keystore.key": "${secrets:kvorum/kafka-tls:tls.key}",
    "ssl.keystore.certificate.chain": "${secrets:kvorum/kafka-tls:tls.crt}",
    "ssl.truststore.type": "PEM", "ssl.truststore.certificates": "${secrets:kvorum/kafka-tls:ca.crt}"}


def pod_spec(image: str, **container: Any) -> dict[str, Any]:
    restricted = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
    # A container's first process ignores SIGSTOP from inside, so the pod shares its process namespace.
    return {"shareProcessNamespace": True, "enableServiceLinks": False,
            "securityContext": {"runAsNonRoot": True, "runAsUser": 1000, "fsGroup": 1000,
                                "seccompProfile": {"type": "RuntimeDefault"}},
            "containers": [{"name": "kafka", "image": image, "securityContext": restricted, **container}]}


def resources(pods: list[str], port: int, image: str, properties: dict[str, str]) -> list[Any]:
    name, _, first = pods[0].rpartition("-")
    index = {"fieldRef": {"fieldPath": "metadata.labels['apps.kubernetes.io/pod-index']"}}
    variables: list[Any] = [{"name": "KAFKA_NODE_ID", "valueFrom": index}]
    variables += [{"name": ("" if key == "cluster.id" else "KAFKA_") + key.upper().replace(".", "_"), "value": value}
                  for key, value in properties.items()]
    probe = {"tcpSocket": {"port": port}, "periodSeconds": 2}
    spec = pod_spec(image, env=variables, readinessProbe=probe, livenessProbe=probe | {"failureThreshold": 15},
                    startupProbe=probe | {"failureThreshold": 150},
                    volumeMounts=[{"name": "data", "mountPath": "/var/lib/kafka/data"}])
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    labels = {"app.kubernetes.io/name": name}
    return [{"apiVersion": "v1", "kind": "Service", "metadata": {"name": name},
             "spec": {"clusterIP": "None", "publishNotReadyAddresses": True, "selector": labels}},
            {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name},
             "spec": {"serviceName": name, "replicas": len(pods), "ordinals": {"start": int(first)},
                      "podManagementPolicy": "Parallel", "selector": {"matchLabels": labels},
                      "template": {"metadata": {"labels": labels}, "spec": spec},
                      "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}]}}]


def provide_certificates(cluster: Cluster) -> None:
    authority, key = cluster.box.folder / "kafka-ca", {"privateKey": {"encoding": "PKCS8"}}
    operators.issue({"commonName": "ca", "isCA": True, **key}, authority, authority)
    files = operators.issue({"commonName": "kafka", "usages": ["server auth", "client auth"], **key,
                             "dnsNames": [f"{pod}.kafka-controller" for pod in CONTROLLERS]},
                            cluster.box.folder / "kafka-tls", authority)
    cluster.kubectl("create", "-f-", stdin=json.dumps(
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "kafka-tls"}, "stringData": files}))
    cluster.kubectl("create", "role", "secrets", "--verb=get", "--resource=secrets")
    cluster.kubectl("create", "rolebinding", "secrets", "--role=secrets", "--serviceaccount=kvorum:default")


class Kafka:
    """Installs the cluster, and sends it records with acks=all until `finish` is called."""

    def __init__(self, cluster: Cluster, is_secured: bool, image: str = IMAGE, variable: str = "") -> None:
        self.cluster = cluster
        self.topics: set[str] = set()
        shared = SHARED | (SECURED if is_secured else {})
        if is_secured:
            provide_certificates(cluster)
        items = resources(CONTROLLERS, 9093, image, shared | {
            "process.roles": "controller", "listeners": "CONTROLLER://:9093"})
        items += resources(BROKERS, 9092, image, shared | {
            "process.roles": "broker", "listeners": "PLAINTEXT://:9092", "auto.create.topics.enable": "false",
            "advertised.listeners": "PLAINTEXT://kafka-broker-$(KAFKA_NODE_ID).kafka-broker:9092",
            "offsets.topic.replication.factor": "2", "offsets.topic.num.partitions": "1",
            "initial.broker.registration.timeout.ms": "300000"})
        for stateful_set in items[1::2] if variable else ():
            stateful_set["spec"]["template"]["spec"]["containers"][0]["env"].append({"name": variable, "value": "true"})
        items.append({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "clients"},
                      "spec": pod_spec(IMAGE, command=["sleep", "infinity"])})
        cluster.kubectl("create", "-f-", stdin=json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
        for name in ("kafka-controller", "kafka-broker"):
            cluster.kubectl("rollout", "status", f"statefulset/{name}", "--timeout=9m")
        self.create_topic("orders")
        self.producer = cluster.box.spawn(*cluster.command, *self.tool("verifiable-producer"), "--topic=orders",
                                          "--acks=-1", "--throughput=20")
        self.await_records()

    @staticmethod
    def tool(name: str) -> list[str]:
        return ["exec", "clients", "--", f"/opt/kafka/bin/kafka-{name}.sh", SERVERS]

    def create_topic(self, name: str) -> None:
        self.cluster.kubectl(*self.tool("topics"), "--create", "--if-not-exists", f"--topic={name}")
        self.topics.add(name)

    def acknowledged(self) -> set[str]:
        return set(self.producer.find(r'"producer_send_success".*"value":"(\d+)"'))

    def await_records(self) -> None:
        before = len(self.acknowledged())
        wait_for(lambda: len(self.acknowledged()) > before, "another acknowledged record", interval=0.5)

    def reach(self, stage: str) -> None:
        """Checks that the control plane and the producer work."""
        self.create_topic(stage)
        self.await_records()
        say(f"== {stage}: {len(self.acknowledged())} records are acknowledged")

    def program(self, pod: str) -> str:
        """Returns the program that listens in a pod, or an empty string."""
        if not self.cluster.succeeds("exec", pod, "--", "bash", "-c", "</dev/tcp/localhost/9093"):
            return ""
        return "kvorumd" if self.cluster.succeeds("exec", pod, "--", "pgrep", "--exact", "kvorumd") else "java"

    def await_program(self, program: str) -> None:
        for pod in CONTROLLERS:
            wait_for(lambda: self.program(pod) == program, f"{pod} runs {program}", timeout=300, interval=2)

    def check_key_is_on_no_disk(self) -> None:
        line = base64.b64decode(self.cluster.get("secret/kafka-tls")["data"]["tls.key"]).decode().splitlines()[1]
        search = 'grep -rlsF -e "$0" /tmp /dev/shm /home /opt/kafka/config /var/lib/kafka; true'
        found = self.cluster.kubectl("exec", CONTROLLERS[0], "--", "sh", "-c", search, line)
        assert not found, found

    def finish(self) -> None:
        """Checks that every acknowledged record and topic exists."""
        self.cluster.kubectl("exec", "clients", "--", "pkill", "--exact", "java")
        self.producer.wait()
        ends = self.cluster.kubectl(*self.tool("get-offsets"), "--topic=orders")
        stored: set[str] = set()
        for partition, end in re.findall(r"^orders:(\d+):([1-9]\d*)$", ends, re.MULTILINE):
            stored.update(self.cluster.kubectl(*self.tool("console-consumer"), "--topic=orders", "--offset=earliest",
                                               f"--partition={partition}", f"--max-messages={end}").split())
        failed = len(self.producer.find("producer_send_error"))
        say(f"== {len(self.acknowledged())} records are acknowledged, and {failed} sends failed")
        assert self.acknowledged() <= stored, sorted(self.acknowledged() - stored)
        assert self.topics <= set(self.cluster.kubectl(*self.tool("topics"), "--list").split())
