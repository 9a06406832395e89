"""The values that a node passes to its callbacks."""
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
        """A precondition for writes to Kvorum that holds while this grant of an exclusive topic lasts."""
        return v1.Precondition(claim=v1.PartitionClaim(topic=self.topic, partition_index=self.partition,
                                                       token=self.token))


class Shard(NamedTuple):
    """A partition that a node is about to own. It gives no permission to serve or change the partition."""

    topic: str
    partition: int
    partition_count: int  # of the topic


class LossEvent(Event):
    """Is set when a node stops owning a partition. Threads and tasks can both wait for it."""
