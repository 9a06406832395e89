"""Keeps a node registered and subscribed, either with a fixed broker id or as an ephemeral node."""
import queue
import uuid
from typing import Iterator

from . import v1
from .broker import Broker
from .broker_session import BrokerSession
from .client import BaseClient
from .errors import CallError, Failure, classify
from .methods import Methods
from .snapshot import Changes, Snapshot
from .watch import Watch


class FixedMembership:
    """A broker session with a complete copy of the metadata. Thread-safe."""

    def __init__(self, session: BrokerSession) -> None:
        self._session, self.broker_id = session, session.broker_id
        self._broker = Broker(session, v1.SubscribeRequest(subscriber_id=f"node {session.broker_id}"))

    @property
    def epoch(self) -> int:
        return self._session.epoch

    @property
    def is_connected(self) -> bool:
        return not self._session.last_error and self._broker.subscription.is_live

    def snapshot(self) -> Snapshot:
        return self._broker.snapshot()

    def open(self) -> None:
        self._broker.open()

    async def register(self) -> None:
        """Does nothing, because the session registers automatically."""

    def note_renewal(self, epoch: int, error: CallError | None) -> None:
        """Does nothing, because the session's heartbeats get the same errors."""

    def changes(self) -> Iterator[Changes]:
        """Ends after `leave`."""
        yield from self._broker

    def leave(self) -> None:
        self._session.leave()

    def close(self) -> None:
        self._broker.close()


class EphemeralMembership:
    """A registration that ends with the node's lease, and a stream of only its partitions.

    LeaseKeeper calls `register` and `note_renewal` on the client's loop. The other methods are thread-safe.
    """

    def __init__(self, client: BaseClient, registration: v1.RegisterBrokerRequest) -> None:
        self._client, self._registration = client, registration
        self._registration.incarnation_id = uuid.uuid4().bytes
        self._watch: Watch | None = None
        self._watches: queue.SimpleQueue[Watch | None] = queue.SimpleQueue()  # one for each registration
        self._was_renewed = False
        self.broker_id = self.epoch = -1

    @property
    def is_connected(self) -> bool:
        return self._was_renewed and self._watch is not None and self._watch.subscription.is_live

    def snapshot(self) -> Snapshot:
        return Snapshot(v1.Position()) if self._watch is None else self._watch.snapshot()

    def open(self) -> None:
        self._client._loop.check_process()
        self._client._loop.check_open()

    async def register(self) -> None:
        """Raises CallError. A repeated attempt finds a registration whose response was lost."""
        response = await self._client._call(Methods.register_broker, self._registration)
        self._registration.incarnation_id = uuid.uuid4().bytes
        selection = v1.SubscribeFilter(topic_names=self._registration.topics, hosted_by_node=response.ephemeral_id)
        watch = Watch(self._client, v1.SubscribeRequest(subscriber_id=self._registration.name, filter=selection))
        await watch._enter()
        self._end_watch()
        self._watch, self.broker_id, self.epoch = watch, response.ephemeral_id, response.broker_epoch
        self._watches.put(watch)

    def note_renewal(self, epoch: int, error: CallError | None) -> None:
        self._was_renewed = error is None
        if error is not None and classify(error) is Failure.OUTDATED and epoch == self.epoch:
            self.epoch = -1

    def changes(self) -> Iterator[Changes]:
        """Ends after `leave`."""
        for watch in iter(self._watches.get, None):
            yield from watch

    def leave(self) -> None:
        self._end_watch()
        self._watches.put(None)

    def close(self) -> None:
        self.epoch = -1

    def _end_watch(self) -> None:
        if self._watch is not None:
            self._watch._exit_soon(False)


Membership = FixedMembership | EphemeralMembership
