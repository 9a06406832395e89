"""Runs clients.py in a pod during an operation, and checks that the operation did not disturb it."""
import contextlib
import json
from collections.abc import Iterator
from pathlib import Path

from cluster import Cluster
from harness import say, wait_for

# A longer wait means that the quorum had stopped. An outdated DNS answer stops it for up to 30 s.
OUTAGE_S = 5
SHARDS = 60
SERVICE = ("--namespace=visits", "--selector=app.kubernetes.io/name=visits")
POD = """
apiVersion: v1
kind: Pod
metadata: {name: clients, labels: {kvorum-client: "true"}}
spec:
  terminationGracePeriodSeconds: 1
  automountServiceAccountToken: false
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: clients
      image: localhost/visits:test
      command: [sleep, infinity]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: tls, mountPath: /tls}]
  volumes: [{name: tls, secret: {secretName: visits-tls}}]
"""


class Traffic:
    """The clients run in the example service's namespace, and with its certificate."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.namespace = cluster, "--namespace=visits"
        self.arguments = ["kvorum.kvorum:7400", "http://visits.visits"]
        cluster.kubectl("create", self.namespace, "-f-", stdin=POD)
        cluster.kubectl("wait", self.namespace, "--for=condition=Ready", "pod/clients", "--timeout=5m")

    def python(self, program: str, *arguments: str) -> list[str]:
        """Returns the arguments with which kubectl runs a program in the clients' pod."""
        return ["exec", "-i", self.namespace, "clients", "--", "python3", "-c", program, *arguments]

    def shard_events(self) -> list[str]:
        """Returns the lines that the service's pods have logged when they gained or lost a shard."""
        log = self.cluster.kubectl("logs", *SERVICE, "--prefix", "--tail=-1")
        return sorted(line for line in log.splitlines() if "serving shard" in line or "closed shard" in line)

    def await_even_shares(self, nodes: int) -> None:
        def is_even() -> bool:
            shares: dict[str, int] = {}
            for line in self.shard_events():
                pod = line.split()[0]
                shares[pod] = shares.get(pod, 0) + (1 if "serving" in line else -1)
            return list(shares.values()) == [SHARDS // nodes] * nodes

        def is_healthy() -> bool:
            report = self.cluster.ctl("status")["health_report"]
            return bool(report["quorum"]["state"] == report["data_plane"]["state"] == "healthy")

        wait_for(lambda: len(self.cluster.get("pods", *SERVICE)["items"]) == nodes, "old pods are gone", interval=2)
        wait_for(is_even, f"{nodes} nodes have equal shares", timeout=300, interval=3)
        wait_for(is_healthy, "status is healthy", interval=2)

    @contextlib.contextmanager
    def during(self, operation: str, moves_shards: bool = False) -> Iterator[None]:
        say(f"== {operation}")
        events = self.shard_events()
        program = Path(__file__).with_name("clients.py").read_text(encoding="utf-8")
        clients = self.cluster.box.spawn(*self.cluster.command, *self.python(program, *self.arguments))
        clients.expect("^started$")
        yield
        assert clients.popen.stdin
        clients.popen.stdin.close()
        report = json.loads(clients.expect(r"^\{.*"))
        say(f"== {operation}: {report}")
        assert report["writes"] and not report["lost_writes"] and report["longest_write_s"] < OUTAGE_S, report
        assert report["visits"] and not report["failed_visits"] and not report["lost_visits"], report
        assert moves_shards or self.shard_events() == events, "a node lost a shard"
