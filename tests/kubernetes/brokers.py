"""The example brokers, under producers, while they and the controllers are rolled."""
import contextlib
import json
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from cluster import MANUAL, Cluster
from harness import say, wait_for
from routine import await_rollout
from traffic import OUTAGE_S

INSTALL, SEND, ROLL = ([block] for block in MANUAL["Run the example broker"])
TOPIC = "orders"
PARTITIONS = range(3)  # so that each broker leads one
BROKERS = "--selector=app.kubernetes.io/name=example-broker"
# The image has no other program, so a producer that waits for input keeps the pod running.
CLIENTS = """
apiVersion: v1
kind: Pod
metadata: {name: clients}
spec:
  automountServiceAccountToken: false
  securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
  containers:
    - name: clients
      image: localhost/kvorum-example-broker:test
      args: [produce, unused]
      stdin: true
      env: [{name: BROKER_ADDRESSES, value: "broker-1:9000,broker-2:9000,broker-3:9000"}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
"""


class Messages:
    """Writes to every partition of a topic, and remembers each acknowledged message by its offset."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.acknowledged: list[dict[int, str]] = [{} for _ in PARTITIONS]
        self.consumed: list[list[str]] = [[] for _ in PARTITIONS]
        cluster.ctl("topic", "create", TOPIC, f"--partitions={len(PARTITIONS)}", "--replication-factor=3",
                    "--min-insync-replicas=2", "--wait=applied")
        cluster.kubectl("create", "-f-", stdin=CLIENTS)
        cluster.kubectl("wait", "--for=condition=Ready", "pod/clients", "--timeout=5m")

    def produce(self, partition: int, stopping: Event) -> float:
        """Returns the longest wait for an acknowledgement, apart from the first, which includes starting kubectl."""
        producer = self.cluster.box.spawn(*self.cluster.command, "exec", "-i", "clients", "--",
                                          "broker", "produce", f"--partition={partition}", TOPIC)
        assert producer.popen.stdin
        acknowledged = self.acknowledged[partition]
        waits: list[float] = []
        while not stopping.wait(0.1):
            text, start = f"message-{len(acknowledged)}", time.monotonic()
            print(text, file=producer.popen.stdin, flush=True)
            offset = int(producer.expect(r"^stored at offset (\d+)$", len(waits) + 1))
            assert offset not in acknowledged, f"offset {offset} of partition {partition} was acknowledged twice"
            acknowledged[offset] = text
            waits.append(time.monotonic() - start)
        producer.popen.stdin.close()
        assert producer.wait() == 0, producer
        return max(waits[1:])

    def consume(self, partition: int, group: str) -> list[str]:
        return self.cluster.kubectl("exec", "clients", "--", "broker", "consume", f"--partition={partition}",
                                    f"--group={group}", TOPIC).splitlines()

    def check(self) -> None:
        """A new group must read every acknowledged message, and the old group must continue where it has stopped."""
        for partition, acknowledged in enumerate(self.acknowledged):
            log = self.consume(partition, f"new-{len(acknowledged)}")
            lost = {offset: text for offset, text in acknowledged.items() if log[offset:offset + 1] != [text]}
            assert not lost, f"partition {partition} has lost {lost}"
            self.consumed[partition] += self.consume(partition, "old")
            assert self.consumed[partition] == log, f"the group's offset in partition {partition} has moved"

    def await_acknowledgements(self) -> None:
        before = [len(each) for each in self.acknowledged]
        wait_for(lambda: all(len(each) > count + 1 for each, count in zip(self.acknowledged, before, strict=True)),
                 "every partition accepts messages")

    @contextlib.contextmanager
    def during(self, operation: str) -> Iterator[None]:
        say(f"== {operation}")
        stopping = Event()
        with ThreadPoolExecutor() as pool:
            producers = [pool.submit(self.produce, partition, stopping) for partition in PARTITIONS]
            try:
                self.await_acknowledgements()
                yield
                self.await_acknowledgements()
            finally:
                stopping.set()
                longest = max(producer.result() for producer in producers)
        self.check()
        say(f"== {operation}: {sum(map(len, self.acknowledged))} messages so far, longest wait {longest:.2f} s")
        assert longest < OUTAGE_S, f"a message waited {longest:.2f} s"


def broker_pods(cluster: Cluster) -> set[str]:
    return {pod["metadata"]["uid"] for pod in cluster.get("pods", BROKERS)["items"]}


def await_brokers(cluster: Cluster, old_pods: set[str]) -> None:
    wait_for(lambda: not broker_pods(cluster) & old_pods, "all brokers are replaced", interval=1)
    cluster.kubectl("wait", "--for=jsonpath={.status.readyReplicas}=3", "statefulset/broker", "--timeout=5m")
    partitions = cluster.ctl("topic", "get", TOPIC)["partitions"]
    assert all(len(each["isr"]) == 3 for each in partitions), f"a ready broker is not in sync: {partitions}"


def crash_a_leader(cluster: Cluster) -> None:
    """Early fencing shows that HoldSession has reached the active controller, although the brokers know one address."""
    topic = cluster.ctl("topic", "get", TOPIC)
    broker, controller = topic["partitions"][0]["leader"], topic["header"]["leader_id"]
    # A container's first process ignores SIGKILL from inside, but SIGQUIT crashes a Go program.
    cluster.kubectl("debug", f"broker-{broker}", "--target=broker", "--profile=restricted",
                    "--image=localhost/kvorum:test", "--", "kill", "-QUIT", "1")
    wait_for(lambda: f"fenced broker {broker} early" in cluster.kubectl("logs", f"kvorum-{controller - 1}"),
             "the broker is fenced early", interval=1)
    cluster.kubectl("wait", "--for=jsonpath={.status.containerStatuses[0].restartCount}=1", f"pod/broker-{broker}",
                    "--timeout=2m")
    await_brokers(cluster, set())


def brokers(cluster: Cluster) -> None:
    assert cluster.follow(MANUAL["Install"] + INSTALL + SEND).endswith("stored at offset 0\nhello\n")
    assert "User:broker-" in json.dumps(cluster.ctl("history")), "no broker's certificate has stored the offset"
    messages = Messages(cluster)
    with messages.during("roll the brokers"):
        old_brokers = broker_pods(cluster)
        cluster.follow(ROLL)
        await_brokers(cluster, old_brokers)
    with messages.during("roll the controllers"):
        old_controllers = cluster.pod_ids()
        cluster.follow(MANUAL["Roll out a change"], {"VERSION": "next"})
        await_rollout(cluster, old_controllers)
    with messages.during("crash a leader"):
        crash_a_leader(cluster)
    with messages.during("roll both at once"):
        old_brokers, old_controllers = broker_pods(cluster), cluster.pod_ids()
        cluster.kubectl("rollout", "restart", "statefulset/kvorum")

        def roll_brokers() -> bool:  # they roll faster, so this is repeated until the last controller is replaced
            cluster.follow(ROLL)
            return not cluster.pod_ids() & old_controllers
        wait_for(roll_brokers, "all controllers are replaced", timeout=600, interval=1)
        await_brokers(cluster, old_brokers)
        await_rollout(cluster, old_controllers)
