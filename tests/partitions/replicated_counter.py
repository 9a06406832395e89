"""Counters with primary-backup replication, whose every decision about the ISR comes from a node's library.

The replicas' disks and the links between them are in this process, so that one implementation serves all languages.
"""
import collections
import itertools
import threading
from typing import NamedTuple

from fleet import Member


class Replica(NamedTuple):
    leader_epoch: int = -1
    value: int = 0


class ReplicatedCounters:
    """Thread-safe, with one thread for each node."""

    def __init__(self, count: int) -> None:
        self.count = count
        self.unreachable: set[int] = set()  # the brokers that receive no writes
        self._lock = threading.Lock()
        self._epochs: dict[int, int] = {}
        self._disks: dict[tuple[int, int], Replica] = collections.defaultdict(Replica)  # by broker and partition
        self._sequence = itertools.count()
        self.acknowledged: list[list[tuple[int, int]]] = [[] for _ in range(count)]  # sequence number and value

    def increment_on(self, node: Member) -> None:
        """Increments each counter that `node` believes it leads."""
        self._epochs[node.replica_id] = int(node.ask("epoch")[0])
        for partition, token in node.owned("counters", self.count).items():
            epochs = self._epochs.copy()
            with self._lock:
                write = next(self._sequence), self._disks[node.replica_id, partition].value + 1
                reached = {broker for broker in epochs if self._disks[broker, partition].leader_epoch <= token
                           and (broker == node.replica_id or broker not in self.unreachable)}
                if node.replica_id not in reached:
                    continue  # it follows a newer leader
                self._disks.update({(broker, partition): Replica(token, write[1]) for broker in reached})
            required = node.report("recovered", partition, token)  # the disks lose nothing
            if required and required <= reached:
                self.acknowledged[partition].append(write)
            for follower in reached ^ required:
                node.report("caught-up" if follower in reached else "lagging", partition, token, follower,
                            epochs.get(follower, -1))

    def lost_increments(self) -> list[tuple[int, int, int]]:
        """Returns the partition and two consecutive acknowledged values wherever the counter did not rise."""
        return [(partition, old, new) for partition, writes in enumerate(self.acknowledged)
                for (_, old), (_, new) in itertools.pairwise(sorted(writes)) if new <= old]
