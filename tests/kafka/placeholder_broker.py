"""A broker registration without a process. It hosts partitions at no cost and never joins an ISR later."""
import contextlib
import threading
from typing import Iterator, Sequence

import messages
from clusters import Cluster
from controllers import CLUSTER_ID, kafka_uuid
from harness import wait_for

WIDE_PARTITIONS = 1000


def registration(cluster: Cluster, node: int, log_dirs: Sequence[str] = ()) -> messages.Request:
    """Returns the registration of a broker that supports the controller's features and listens nowhere."""
    host, port = cluster.box.free_address().split(":")
    features = cluster.ask_controller(messages.api_versions())["supportedFeatures"]
    return "BrokerRegistration", {
        "brokerId": node, "clusterId": CLUSTER_ID, "incarnationId": kafka_uuid(node << 32), "rack": None,
        "listeners": [{"name": "PLAINTEXT", "host": host, "port": int(port), "securityProtocol": 0}],
        "features": [{"name": feature["name"], "minSupportedVersion": feature["minVersion"],
                      "maxSupportedVersion": feature["maxVersion"]} for feature in features],
        "isMigratingZkBroker": False, "logDirs": log_dirs or [kafka_uuid(node)], "previousBrokerEpoch": -1}


def show_empty_log(cluster: Cluster, node: int) -> None:
    """Fetches once, because Kvorum accepts a broker's writes only after it has seen that broker's log."""
    cluster.driver.wire(cluster.controllers.kafka_addresses[cluster.leader()], "Fetch", {
        "clusterId": CLUSTER_ID, "replicaState": {"replicaId": node, "replicaEpoch": -1}, "maxWaitMs": 0, "minBytes": 0,
        "maxBytes": 1, "isolationLevel": 0, "sessionId": 0, "sessionEpoch": -1, "forgottenTopicsData": [], "rackId": "",
        "topics": [{"topicId": "AAAAAAAAAAAAAAAAAAAAAQ", "partitions": [{
            "partition": 0, "currentLeaderEpoch": 0, "fetchOffset": 0, "lastFetchedEpoch": 0, "logStartOffset": -1,
            "partitionMaxBytes": 0}]}]})


class PlaceholderBroker:
    def __init__(self, cluster: Cluster, node: int, log_dirs: Sequence[str] = ()) -> None:
        """Registers the broker, which is fenced until `unfenced` is entered."""
        self._cluster, self.id = cluster, node
        self.epoch = cluster.ask_controller(registration(cluster, node, log_dirs))["brokerEpoch"]

    def report(self, **fields: messages.Json) -> bool:
        """Sends a heartbeat with these fields, and returns whether the broker is fenced."""
        return bool(self._cluster.ask_controller(("BrokerHeartbeat", {
            "brokerId": self.id, "brokerEpoch": self.epoch, "wantFence": False, "wantShutDown": False,
            "currentMetadataOffset": self._cluster.quorum()["highWatermark"] - 1, **fields}))["isFenced"])

    @contextlib.contextmanager
    def unfenced(self) -> Iterator[None]:
        """Sends heartbeats while the block runs."""
        done = threading.Event()

        def keep_session() -> None:
            while not done.wait(1):
                self.report()
        wait_for(lambda: not self.report(), f"broker {self.id} to be unfenced")
        thread = threading.Thread(target=keep_session)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def fence(self) -> None:
        wait_for(lambda: self.report(wantFence=True), f"broker {self.id} to be fenced")


@contextlib.contextmanager
def wide_topics(cluster: Cluster, count: int) -> Iterator[list[str]]:
    """Creates topics on three placeholders, which stay unfenced while the block runs. Yields their names."""
    hosts = [PlaceholderBroker(cluster, node) for node in (11, 12, 13)]
    names = [f"wide-{number}" for number in range(count)]
    with hosts[0].unfenced(), hosts[1].unfenced(), hosts[2].unfenced():
        for name in names:
            cluster.ask_controller(messages.create_topics(messages.topic(name, WIDE_PARTITIONS, 3)))
        yield names
    for host in hosts:
        host.fence()
