"""A broker registration without a process. It hosts partitions at no cost and never joins an ISR later."""
import contextlib
import threading
from typing import Iterator

import messages
from controllers import CLUSTER_ID, kafka_uuid
from harness import Cluster
from processes import wait_for


class PlaceholderBroker:
    def __init__(self, cluster: Cluster, node: int) -> None:
        """Registers the broker, which is fenced until `unfenced` is entered."""
        self._cluster, self.id = cluster, node
        host, port = cluster.box.free_address().split(":")
        features = cluster.ask_controller(messages.api_versions())["supportedFeatures"]
        self._epoch = cluster.ask_controller(("BrokerRegistration", {
            "brokerId": node, "clusterId": CLUSTER_ID, "incarnationId": kafka_uuid(node << 32), "rack": None,
            "listeners": [{"name": "PLAINTEXT", "host": host, "port": int(port), "securityProtocol": 0}],
            "features": [{"name": feature["name"], "minSupportedVersion": feature["minVersion"],
                          "maxSupportedVersion": feature["maxVersion"]} for feature in features],
            "isMigratingZkBroker": False, "logDirs": [kafka_uuid(node)], "previousBrokerEpoch": -1}))["brokerEpoch"]

    def _heartbeat(self, want_fence: bool = False) -> bool:
        """Returns whether the broker is fenced."""
        return bool(self._cluster.ask_controller(("BrokerHeartbeat", {
            "brokerId": self.id, "brokerEpoch": self._epoch, "wantFence": want_fence, "wantShutDown": False,
            "currentMetadataOffset": self._cluster.quorum()["highWatermark"] - 1}))["isFenced"])

    @contextlib.contextmanager
    def unfenced(self) -> Iterator[None]:
        """Sends heartbeats while the block runs."""
        done = threading.Event()

        def keep_session() -> None:
            while not done.wait(1):
                self._heartbeat()
        wait_for(f"broker {self.id} to be unfenced", lambda: not self._heartbeat())
        thread = threading.Thread(target=keep_session)
        thread.start()
        try:
            yield
        finally:
            done.set()
            thread.join()

    def fence(self) -> None:
        wait_for(f"broker {self.id} to be fenced", lambda: self._heartbeat(want_fence=True))
