"""The values that a node passes to its callbacks."""
import uuid
from typing import NamedTuple

from . import v1
from .event import Event


class Grant(NamedTuple):
    """One period in which a node serves a partition."""

    topic: str
    partition: int
    token: int  # the fencing token, which is higher for each later grant; the leader epoch on a replicated topic

    @property
    def guard(self) -> v1.Precondition:
        """A precondition for writes to Kvorum that holds while this grant lasts."""
        return v1.Precondition(claim=v1.PartitionClaim(topic=self.topic, partition_index=self.partition,
                                                       token=self.token))


class LeaderGrant(Grant):
    """A grant of a replicated topic. It equals the Grant with the same fields."""

    _topic_id: bytes

    @classmethod
    def of(cls, topic: str, topic_id: bytes, partition: int, leader_epoch: int) -> Grant:
        grant = cls(topic, partition, leader_epoch)
        grant._topic_id = topic_id
        return grant

    @property
    def guard(self) -> v1.Precondition:
        return v1.Precondition(partition_leader=v1.Precondition.PartitionLeaderIs(
            topic_id=str(uuid.UUID(bytes=self._topic_id)), partition_index=self.partition, leader_epoch=self.token))


class Shard(NamedTuple):
    """A partition that a node is about to own. It gives no permission to serve or change the partition."""

    topic: str
    partition: int
    partition_count: int  # of the topic


class LossEvent(Event):
    """Is set when a node stops owning a partition. Threads and tasks can both wait for it."""
