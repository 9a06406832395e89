"""Maps keys to the nodes that serve them."""
import zlib

from . import v1
from .client import BaseClient
from .entries import to_bytes
from .watch import Cache


def partition_for(key: bytes | str, partition_count: int) -> int:
    """Returns the CRC-32 of `key` modulo `partition_count`, as the routers of all languages do."""
    return zlib.crc32(to_bytes(key)) % partition_count


class Router(Cache):
    """A copy of one topic's metadata, for use in a `with` block or after `open`. The topic need not exist yet.

    The copy can be behind, so a node must check that it owns the partition, and its clients must retry.
    """

    def __init__(self, client: BaseClient, topic: str) -> None:
        selection = v1.SubscribeFilter(kinds=["broker", "topic", "partition"], topic_names=[topic])
        super().__init__(client, v1.SubscribeRequest(subscriber_id="router", filter=selection))
        self._topic = topic

    def partition_for(self, key: bytes | str) -> int | None:
        """Returns None if the topic does not exist."""
        topic = self.snapshot().topics.get(self._topic)
        return None if topic is None else partition_for(key, len(topic.partitions))

    def address_for(self, key: bytes | str) -> str | None:
        """Returns host:port, or None if the key's partition has no leader."""
        snapshot = self.snapshot()
        topic = snapshot.topics.get(self._topic)
        leader = -1 if topic is None else topic.partitions[partition_for(key, len(topic.partitions))].leader
        if leader not in snapshot.brokers:
            return None
        endpoint = snapshot.brokers[leader].endpoints[0]
        host = f"[{endpoint.host.strip('[]')}]" if ":" in endpoint.host else endpoint.host
        return f"{host}:{endpoint.port}"
