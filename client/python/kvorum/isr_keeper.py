"""Maintains the in-sync replicas (ISR) of the partitions that one broker leads."""
import dataclasses
import threading
import uuid
from typing import Iterable, Mapping

from . import v1
from .broker_session import CALL_S, BrokerSession
from .errors import CallError
from .grant import Grant, LeaderGrant
from .methods import Methods
from .outage import OutageLog
from .snapshot import Partition, Snapshot, Topic

MAX_BATCH = 1000
PAUSE_S = 0.02  # limits retries, and lets reports share a call
MIN_ISR = "min.insync.replicas"


@dataclasses.dataclass
class _Proposal:
    """It can take effect for as long as the partition epoch stays the same."""

    item: v1.AlterPartitionRequest.Item
    is_answered: bool = False


@dataclasses.dataclass
class _Leadership:
    generation: int
    topic_id: bytes
    partition: Partition
    min_isr: int
    proposal: _Proposal | None = None

    @property
    def is_recovering(self) -> bool:
        return bool(self.partition.leader_recovery_state == v1.LEADER_RECOVERY_STATE_RECOVERING)


def _effective_min_isr(snapshot: Snapshot, topic: Topic) -> int:
    value = snapshot.configs.get((v1.CONFIG_RESOURCE_TYPE_TOPIC, topic.name), {}).get(MIN_ISR)
    if value is None and topic.min_insync_replicas <= 1:
        value = snapshot.configs.get((v1.CONFIG_RESOURCE_TYPE_BROKER, ""), {}).get(MIN_ISR)
    return int(value or topic.min_insync_replicas)


class IsrKeeper:
    """The `isr` of a ReplicatedNode. No method blocks. Thread-safe.

    A report is ignored while another change of the partition is pending, so repeat it for as long as it is true.
    """

    def __init__(self, session: BrokerSession) -> None:
        self._session = session
        self._changed = threading.Condition()  # guards all below
        self._leaderships: dict[Grant, _Leadership] = {}
        self._active: dict[int, int] = {}  # broker epochs by id
        self._is_closed = False

    def required_replicas(self, grant: Grant) -> set[int] | None:
        """Returns the brokers that must have a write before it is acknowledged, including this one.

        Returns None if the grant has ended, the leader is recovering, or the ISR is below its minimum.
        """
        with self._changed:
            led = self._leaderships.get(grant)
            if led is None or led.is_recovering or len(led.partition.isr) < led.min_isr:
                return None
            proposed = [member.broker_id for member in led.proposal.item.new_isr] if led.proposal else []
            return {*led.partition.isr, *proposed}

    def caught_up(self, grant: Grant, follower: int, follower_epoch: int) -> None:
        """Reports that the follower's process with this broker epoch has every write so far.

        That includes each write for which `required_replicas` was called, even if it is not acknowledged yet.
        """
        if self._active.get(follower) == follower_epoch:
            self._propose(grant, {follower: follower_epoch})

    def lagging(self, grant: Grant, follower: int) -> None:
        """Reports that writes should no longer wait for the follower."""
        if follower != self._session.broker_id:
            self._propose(grant, {}, leaving=follower)

    def recovered(self, grant: Grant) -> None:
        """Reports that the leader has repaired its data after an unclean election."""
        self._propose(grant, {}, has_recovered=True)

    def admit_active_replicas(self) -> None:
        """Reports all leaders as recovered and all active replicas as caught up. Only for a broker without data."""
        with self._changed:
            for grant in self._leaderships:
                self._propose(grant, self._active, has_recovered=True)

    def _propose(self, grant: Grant, joining: Mapping[int, int], leaving: int | None = None,
                 has_recovered: bool = False) -> None:
        with self._changed:
            led = self._leaderships.get(grant)
            if led is None or led.proposal is not None:
                return
            partition = led.partition
            isr = tuple(each for each in partition.replicas
                        if each != leaving and (each in joining or each in partition.isr))
            if has_recovered if led.is_recovering else isr != partition.isr:
                led.proposal = _Proposal(v1.AlterPartitionRequest.Item(
                    topic_id=str(uuid.UUID(bytes=led.topic_id)), partition_index=grant.partition,
                    leader_epoch=partition.leader_epoch, partition_epoch=partition.partition_epoch,
                    new_isr=[v1.IsrMember(broker_id=each, broker_epoch=joining.get(each, -1)) for each in isr]))
                self._changed.notify()

    def _find_leaderships(self, snapshot: Snapshot, topics: Iterable[Topic]) -> dict[Grant, _Leadership]:
        own = snapshot.brokers.get(self._session.broker_id)
        if own is None or own.epoch != self._session.epoch:
            return {}  # any leaderships are those of another process
        return {LeaderGrant.of(topic.name, topic.id, index, partition.leader_epoch):
                _Leadership(snapshot.position.generation, topic.id, partition,
                            min(_effective_min_isr(snapshot, topic), len(partition.replicas)))
                for topic in topics for index, partition in topic.partitions.items()
                if partition.leader == self._session.broker_id}

    def _update(self, snapshot: Snapshot, topics: Iterable[Topic]) -> tuple[list[Grant], set[Grant]]:
        """Takes newer metadata. Returns the gained and the lost leaderships."""
        leaderships = self._find_leaderships(snapshot, topics)
        with self._changed:
            gained, lost = [], set(self._leaderships)
            for grant, led in leaderships.items():
                before = self._leaderships.get(grant)
                if before is None or (before.generation, before.topic_id) != (led.generation, led.topic_id):
                    gained.append(grant)
                    continue
                lost.remove(grant)
                if before.partition.partition_epoch == led.partition.partition_epoch:
                    led.proposal = before.proposal
            self._leaderships = leaderships
            self._active = {broker_id: broker.epoch for broker_id, broker in snapshot.brokers.items()
                            if not broker.fenced and not broker.in_controlled_shutdown}
        return gained, lost

    def _close(self) -> None:
        with self._changed:
            self._is_closed = True
            self._changed.notify()

    def _next_batch(self) -> list[tuple[Grant, _Proposal]]:
        """Waits for unanswered proposals. Returns none after `_close`."""
        with self._changed:
            self._changed.wait_for(lambda: self._is_closed, PAUSE_S)
            while not self._is_closed:
                if batch := [(grant, led.proposal) for grant, led in self._leaderships.items()
                             if led.proposal and not led.proposal.is_answered]:
                    return batch[:MAX_BATCH]
                self._changed.wait()
        return []

    def _run(self) -> None:
        client, outage = self._session._client, OutageLog("change the in-sync replicas")
        while batch := self._next_batch():
            request = v1.AlterPartitionRequest(broker_id=self._session.broker_id, broker_epoch=self._session.epoch,
                                               partitions=[proposal.item for _, proposal in batch])
            try:
                response = client._loop.run(client._call(Methods.alter_partition, request, timeout=CALL_S))
            except CallError as error:
                outage.failed(error)
                continue
            outage.succeeded()
            with self._changed:
                for (grant, proposal), result in zip(batch, response.results):
                    proposal.is_answered = result.status.reason != "NOT_CONTROLLER"
                    led = self._leaderships.get(grant)
                    # After any other result, the stream delivers a new partition epoch.
                    if result.status.reason == "INELIGIBLE_REPLICA" and led and led.proposal is proposal:
                        led.proposal = None
