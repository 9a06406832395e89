"""One process of a partitioned service. See docs/development/partitioned-services.md."""
import concurrent.futures
import contextlib
import inspect
import signal
import threading
from typing import Callable, Iterable, TypeVar

from . import v1
from .broker import Broker
from .broker_session import BrokerSession
from .client import BaseClient
from .endpoints import parse_endpoints
from .isr_keeper import IsrKeeper
from .lease_keeper import LeaseKeeper
from .loop import seconds
from .outage import log
from .ownership import Grant, GrantCallback, Ownership
from .snapshot import Changes, Snapshot

N = TypeVar("N", bound="BasicNode")
MetadataCallback = Callable[[Snapshot], object]


def _registration(broker_id: int, address: str, rack: str, previous_epoch: int = -1) -> v1.RegisterBrokerRequest:
    if parse_endpoints(address) != [address]:
        raise ValueError(f"the node's address {address!r} is not host:port")
    host, _, port = address.rpartition(":")
    return v1.RegisterBrokerRequest(broker_id=broker_id, rack=rack, previous_broker_epoch=previous_epoch,
                                    endpoints=[v1.Endpoint(name="SERVICE", host=host.strip("[]"), port=int(port))])


class BasicNode:
    """The part that both kinds of node share. Call `run`, or use it in a `with` block. Thread-safe.

    topics: the names of the topics to serve, which need not exist yet.
    on_gained, on_lost: take a Grant. They alternate for each partition, and run on one thread.
    on_metadata: takes the Snapshot after each commit, which is acknowledged when it returns.
    """

    def __init__(self, session: BrokerSession, topics: Iterable[str], on_gained: GrantCallback | None,
                 on_lost: GrantCallback | None, on_metadata: MetadataCallback | None) -> None:
        if isinstance(topics, str):
            raise TypeError(f"topics must be a list of names, such as [{topics!r}]")
        if any(map(inspect.iscoroutinefunction, (on_gained, on_lost, on_metadata))):
            raise TypeError("a node's callbacks run on threads, so they cannot be coroutine functions")
        self._session, self._topics, self._on_metadata = session, frozenset(topics), on_metadata
        self._broker = Broker(session, v1.SubscribeRequest(subscriber_id=f"node {session.broker_id}"))
        self._ownership = Ownership(on_gained, on_lost, self._on_finished)
        self._stopping = threading.Event()
        self._ended: concurrent.futures.Future[None] | None = None
        self.error: BaseException | None = None  # why the node has stopped, unless it was asked to

    def owns(self, topic: str, partition: int) -> bool:
        """Whether this node serves the partition. It reads the clock, so it is correct after a pause."""
        return self.grant_of(topic, partition) is not None

    def grant_of(self, topic: str, partition: int) -> Grant | None:
        """Returns the grant from the return of `on_gained` until the partition is lost."""
        return None if self._session._loop.is_inherited else self._ownership.find(topic, partition)

    def snapshot(self) -> Snapshot:
        return self._broker.snapshot()

    @property
    def epoch(self) -> int:
        """The broker epoch, or -1."""
        return self._session.epoch

    @property
    def is_connected(self) -> bool:
        """False if the last heartbeat failed, or no stream is open."""
        return not self._session.last_error and self._broker.subscription.is_live

    def run(self) -> None:
        """Serves until `stop`, or until SIGINT or SIGTERM on the main thread. Raises if the node fails."""
        with self, contextlib.ExitStack() as handlers:
            if threading.current_thread() is threading.main_thread():
                for number in (signal.SIGINT, signal.SIGTERM):
                    handlers.callback(signal.signal, number, signal.signal(number, lambda *_: self.stop()))
            assert self._ended is not None
            self._ended.result()

    def stop(self) -> None:
        """Begins to hand the partitions over, and returns at once. A callback may call it."""
        self._stopping.set()

    def __enter__(self: N) -> N:
        self._broker.open()
        self._ended = self._spawn(self._supervise)
        return self

    def __exit__(self, exception: object, *_: object) -> None:
        """Hands the partitions over, and returns after the last `on_lost`."""
        self.stop()
        assert self._ended is not None
        self._ended.result()
        if self.error is not None and exception is None:
            raise self.error

    def _spawn(self, work: Callable[[], None]) -> concurrent.futures.Future[None]:
        """Runs `work` on a thread. An exception stops the node."""
        ended: concurrent.futures.Future[None] = concurrent.futures.Future()

        def run() -> None:
            try:
                work()
            except BaseException as error:
                self._fail(error)
            ended.set_result(None)

        threading.Thread(target=run, name="kvorum-node", daemon=True).start()
        return ended

    def _fail(self, error: BaseException) -> None:
        log.error("node %d stops: %s", self._session.broker_id, error)
        self.error = self.error or error
        self.stop()

    def _supervise(self) -> None:
        callbacks, stream = self._spawn(self._ownership.run), self._spawn(self._follow)
        self._serve_until_stopped()
        self._session.leave()
        stream.result()
        self._broker.close()
        self._ownership.close()
        callbacks.result()

    def _follow(self) -> None:
        for changes in self._broker:
            self._on_changes(changes)
            if self._on_metadata is not None:
                self._on_metadata(self.snapshot())

    def _is_affected_by(self, changes: Changes) -> bool:
        topics = changes.topics & self._topics if self._topics else changes.topics
        return changes.everything or self._session.broker_id in changes.brokers or bool(topics)

    def _serve_until_stopped(self) -> None:
        raise NotImplementedError

    def _on_changes(self, changes: Changes) -> None:
        raise NotImplementedError

    def _on_finished(self, grant: Grant, error: Exception | None) -> None:
        raise NotImplementedError


class Node(BasicNode):
    """Serves exclusive topics. No other node owns a partition while this one does.

    If `on_gained` raises, the node declines that partition. BasicNode explains the other arguments.

    address: host:port, which routers return.
    lease: seconds for which the partitions have no owner after a crash.
    """

    def __init__(self, client: BaseClient, *, id: int, address: str, topics: Iterable[str], lease: float = 9.0,
                 on_gained: GrantCallback | None = None, on_lost: GrantCallback | None = None,
                 on_metadata: MetadataCallback | None = None, rack: str = "") -> None:
        session = BrokerSession(client, _registration(id, address, rack), log_ends=list)
        super().__init__(session, topics, on_gained, on_lost, on_metadata)
        if not self._topics:
            raise ValueError("the node has no topics; name the exclusive topics that it serves")
        self._lease = LeaseKeeper(session, self._ownership, self._topics, seconds("lease", lease))

    def _serve_until_stopped(self) -> None:
        renewals = self._spawn(self._lease.run)
        self._stopping.wait()
        self._lease.leave()
        renewals.result()

    def _on_changes(self, changes: Changes) -> None:
        if self._is_affected_by(changes):
            self._lease.wake()

    def _on_finished(self, grant: Grant, error: Exception | None) -> None:
        if error is not None:
            self._lease.decline(grant.token)
        self._lease.wake()


class ReplicatedNode(BasicNode):
    """Serves replicated topics, or all of them if `topics` is empty. It fails if `on_gained` raises.

    It owns the partitions that it leads according to its copy of the metadata, so it must replicate each write to
    `isr.required_replicas`. BasicNode explains the other arguments.

    previous_epoch: the `epoch` of the last process, if that stopped with all its data on disk.
    log_ends: returns the end of each replica's log, by which leaders are chosen after a restore.
    """

    def __init__(self, client: BaseClient, *, id: int, address: str, topics: Iterable[str] = (),
                 on_gained: GrantCallback | None = None, on_lost: GrantCallback | None = None,
                 on_metadata: MetadataCallback | None = None, rack: str = "", previous_epoch: int = -1,
                 log_ends: Callable[[], Iterable[v1.PartitionLogEnd]] | None = None) -> None:
        session = BrokerSession(client, _registration(id, address, rack, previous_epoch), log_ends=log_ends,
                                early_fencing=True)
        super().__init__(session, topics, on_gained, on_lost, on_metadata)
        self.isr = IsrKeeper(session)

    def _serve_until_stopped(self) -> None:
        proposals = self._spawn(self.isr._run)
        self._stopping.wait()
        self.isr._close()
        proposals.result()

    def _on_changes(self, changes: Changes) -> None:
        if not (self._is_affected_by(changes) or changes.settings or changes.brokers):
            return
        snapshot = self.snapshot()
        topics = [snapshot.topics[name] for name in self._topics or snapshot.topics if name in snapshot.topics]
        for topic in topics:
            if topic.exclusive and self._topics:
                raise ValueError(f"topic '{topic.name}' is exclusive; serve it with a Node")
        gained, lost = self.isr._update(snapshot, topics)
        self._ownership.update(lambda grant: grant in lost, gained)

    def _on_finished(self, grant: Grant, error: Exception | None) -> None:
        if error is not None:
            self._fail(error)
