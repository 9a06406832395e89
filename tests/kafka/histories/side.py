"""One of the two clusters of a comparison, with brokers that consist only of requests."""
import dataclasses
import threading
from typing import Sequence

import messages
from clusters import Cluster
from controllers import kafka_uuid
from harness import wait_for
from messages import Json, Request, error_codes
from placeholder_broker import registration, show_empty_log

INVALID_UPDATE_VERSION, DUPLICATE_BROKER_REGISTRATION = 95, 101


@dataclasses.dataclass(frozen=True)
class Partition:
    """The only partition of a topic, as a stock broker has read it from the log."""

    leader: int
    leader_epoch: int
    replicas: list[int]
    isr: set[int]
    elr: set[int]
    last_known: set[int]
    adding: set[int]
    removing: set[int]


class Side:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self._controller = cluster.controllers.kafka_addresses[cluster.leader()]
        self._registration = registration(cluster, 0)[1]
        self._epochs: dict[int, int] = {}
        self._topic_ids: dict[str, str] = {}
        self._partition_epochs: dict[str, int] = {}  # lower bounds, because brokers do not report them
        self._heartbeats: dict[int, Json] = {}  # of the running brokers
        self._lock, self._is_done = threading.Lock(), threading.Event()
        thread = threading.Thread(target=self._keep_sessions)
        thread.start()
        cluster.box.callback(thread.join)
        cluster.box.callback(self._is_done.set)

    def _keep_sessions(self) -> None:
        while not self._is_done.wait(1):
            with self._lock:
                # Kvorum gives no leaderships to a broker whose offset does not advance.
                offset = self.cluster.quorum()["highWatermark"] - 1
                for heartbeat in self._heartbeats.values():
                    self.ask(("BrokerHeartbeat", {**heartbeat, "currentMetadataOffset": offset}))

    def ask(self, request: Request) -> Json:
        return self.cluster.driver.wire(self._controller, *request)

    def register(self, broker: int, incarnation: int, directories: Sequence[str], was_clean: bool) -> None:
        """Waits for the end of the previous session."""
        def attempt() -> Json:
            answer = self.ask(("BrokerRegistration", {
                **self._registration, "brokerId": broker, "incarnationId": kafka_uuid(incarnation),
                "logDirs": directories, "previousBrokerEpoch": self._epochs[broker] if was_clean else -1}))
            assert answer["errorCode"] in (0, DUPLICATE_BROKER_REGISTRATION), answer
            return answer["errorCode"] == 0 and answer
        accepted: Json = wait_for(attempt, f"broker {broker} to register", interval=0.2)
        self._epochs[broker] = accepted["brokerEpoch"]
        show_empty_log(self.cluster, broker)

    def report(self, broker: int, keeps_running: bool = True, **fields: Json) -> Json:
        """Sends a heartbeat, which is then repeated if the broker keeps running."""
        heartbeat = {"brokerId": broker, "brokerEpoch": self._epochs[broker], "wantFence": False, "wantShutDown": False,
                     "currentMetadataOffset": self.cluster.quorum()["highWatermark"] - 1, **fields}
        with self._lock:
            self._heartbeats[broker] = heartbeat
            if not keeps_running:
                del self._heartbeats[broker]
            return self.ask(("BrokerHeartbeat", heartbeat))

    def create(self, topic: str, replicas: Sequence[int]) -> None:
        answer = self.cluster.ask_controller(messages.create_topics(messages.topic(topic, on=[replicas])))
        self._topic_ids[topic], self._partition_epochs[topic] = answer["topics"][0]["topicId"], 0

    def assign(self, broker: int, topic: str, directory: str) -> Json:
        return self.ask(("AssignReplicasToDirs", {
            "brokerId": broker, "brokerEpoch": self._epochs[broker], "directories": [{"id": directory, "topics": [
                {"topicId": self._topic_ids[topic], "partitions": [{"partitionIndex": 0}]}]}]}))

    def set_isr(self, topic: str, partition: Partition, isr: Sequence[int]) -> Json:
        while True:
            answer = self.ask(("AlterPartition", {
                "brokerId": partition.leader, "brokerEpoch": self._epochs[partition.leader],
                "topics": [{"topicId": self._topic_ids[topic], "partitions": [{
                    "partitionIndex": 0, "leaderEpoch": partition.leader_epoch, "leaderRecoveryState": 0,
                    "partitionEpoch": self._partition_epochs[topic],
                    "newIsrWithEpochs": [{"brokerId": one, "brokerEpoch": self._epochs[one]} for one in isr]}]}]}))
            if INVALID_UPDATE_VERSION not in error_codes(answer):
                return answer
            self._partition_epochs[topic] += 1

    def read(self, topics: Sequence[str]) -> dict[str, Partition]:
        self.cluster.sync()
        moves = {topic["name"]: topic["partitions"][0]
                 for topic in self.ask(messages.list_reassignments([(name, [0]) for name in topics]))["topics"]}
        answer = self.cluster.driver.wire(self.cluster.servers(), "DescribeTopicPartitions", {
            "topics": [{"name": name} for name in topics], "responsePartitionLimit": 1000, "cursor": None})
        partitions = {}
        for topic in answer["topics"] if topics else ():
            one, move = topic["partitions"][0], moves.get(topic["name"], {})
            partitions[topic["name"]] = Partition(
                one["leaderId"], one["leaderEpoch"], one["replicaNodes"], set(one["isrNodes"]),
                set(one["eligibleLeaderReplicas"] or ()), set(one["lastKnownElr"] or ()),
                set(move.get("addingReplicas", ())), set(move.get("removingReplicas", ())))
        return partitions
