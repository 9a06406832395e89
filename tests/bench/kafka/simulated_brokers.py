"""Measures the rows with many partitions, on ten brokers that only register and send heartbeats."""
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import messages
from messages import TOPIC_ALREADY_EXISTS, UNKNOWN_TOPIC_OR_PARTITION
from placeholder_broker import registration
from testbed import Testbed, milliseconds_since

ROWS = ("create", "fence", "restart", "memory")
BROKERS = range(1, 11)
REPLICAS = 3
PARTITIONS_PER_TOPIC = 1000
TOPICS_PER_REQUEST = 5  # KRaft refuses a request that writes more than 10,000 records
WARM_UP_TOPICS = 20


class SimulatedBrokers:
    def __init__(self, bed: Testbed) -> None:
        self._bed, self._java = bed, bed.java
        self._topics: list[str] = []
        self._java.execute("connect_to_controllers", addresses=bed.addresses)
        for node in BROKERS:
            self._java.execute("simulate_broker", id=node, addresses=bed.addresses,
                               registration=registration(bed.cluster, node)[1])

    def _call(self, request: tuple[str, Any], error_of_retry: int) -> Any:
        """Accepts `error_of_retry` from a repeated request, because its first attempt can have succeeded."""
        answer = self._java.execute("call_controller", api=request[0], body=request[1])
        assert messages.error_codes(answer) <= {error_of_retry}, f"{request[0]} failed: {str(answer)[:500]}"
        return answer

    def _committed_records(self) -> int:
        return int(self._bed.cluster.quorum()["highWatermark"])

    def _requests(self) -> list[list[str]]:
        return [self._topics[at:at + TOPICS_PER_REQUEST] for at in range(0, len(self._topics), TOPICS_PER_REQUEST)]

    def create(self, prefix: str, topics: int) -> float:
        """Replaces all topics, and returns the time that the creation took."""
        for names in self._requests():
            self._call(messages.delete_topics(*names), UNKNOWN_TOPIC_OR_PARTITION)
        self._topics = [f"{prefix}-{number}" for number in range(topics)]
        self._bed.settle()
        before, start = self._committed_records(), time.monotonic()
        for names in self._requests():
            batch = (messages.topic(name, PARTITIONS_PER_TOPIC, REPLICAS) for name in names)
            self._call(messages.create_topics(*batch), TOPIC_ALREADY_EXISTS)
        elapsed = milliseconds_since(start)
        assert self._committed_records() - before >= topics * PARTITIONS_PER_TOPIC, "partitions are uncommitted"
        self._bed.settle()
        return elapsed

    def fence(self) -> float:
        """Returns the time that fencing a broker took, and unfences it."""
        before, start = self._committed_records(), time.monotonic()
        self._java.execute("set_fenced", id=BROKERS[0], fenced=True)
        elapsed = milliseconds_since(start)
        changes = self._committed_records() - before
        share = len(self._topics) * PARTITIONS_PER_TOPIC * REPLICAS / len(BROKERS)
        assert changes > 0.9 * share, f"only {changes} of about {share:.0f} partition changes are committed"
        self._java.execute("set_fenced", id=BROKERS[0], fenced=False)
        return elapsed

    def restart(self, new_topic: str) -> float:
        """Kills all controllers, and returns the time from their start until one has created a topic."""
        nodes = self._bed.controllers.nodes
        self._bed.settle()
        for process in nodes.values():
            process.popen.kill()
        for process in nodes.values():
            process.wait()
        with ThreadPoolExecutor(len(nodes)) as pool:
            start = time.monotonic()
            starts = pool.map(self._bed.controllers.start, list(nodes))
            answer = self._bed.call_each_controller(
                self._bed.addresses, messages.create_topics(messages.topic(new_topic, 1, REPLICAS)))
            elapsed = milliseconds_since(start)
            list(starts)
        assert messages.error_codes(answer) <= {TOPIC_ALREADY_EXISTS}, answer
        same_names = (messages.topic(name, 1, 1) for name in self._topics)
        again = self._call(messages.create_topics(*same_names, validate=True), TOPIC_ALREADY_EXISTS)
        assert all(topic["errorCode"] for topic in again["topics"]), "the restart lost topics"
        return elapsed


def measure(bed: Testbed) -> None:
    rows, topics = bed.options.rows, bed.options.partitions // PARTITIONS_PER_TOPIC
    brokers = SimulatedBrokers(bed)
    brokers.create("warm-up", min(topics, WARM_UP_TOPICS))
    brokers.fence()
    for number in bed.rounds(3) if "create" in rows or "fence" in rows else range(1):
        with bed.noting_elections(f"round {number + 1} of creating and fencing"):
            elapsed = brokers.create(f"round-{number}", topics)
            if "create" in rows:
                bed.record("create", elapsed)
            # Later rounds would also count the garbage of deleted topics.
            if "memory" in rows and number == 0:
                bed.record("memory", bed.largest_resident_mib())
            if "fence" in rows:
                bed.record("fence", brokers.fence())
    for number in bed.rounds(3) if "restart" in rows else ():
        bed.record("restart", brokers.restart(f"restart-{number}"))
        bed.settle()
        bed.record("restart.memory", bed.largest_resident_mib())
    if fencings := bed.java.execute("unwanted_fencings"):
        bed.note(f"simulated brokers were fenced {fencings} times although they sent heartbeats.")
