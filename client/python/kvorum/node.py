"""One process of a partitioned service. See docs/development/partitioned-services.md."""
import asyncio
import contextlib
import functools
import inspect
import ipaddress
import math
import os
import signal
import socket
import threading
from typing import Callable, Iterable, Mapping, TypeVar

from . import v1
from .broker_session import BrokerSession
from .callbacks import run_callback
from .client import BaseClient
from .endpoints import parse_endpoints
from .event import Event
from .grant import Grant, LossEvent
from .isr_keeper import IsrKeeper
from .lease_keeper import LeaseKeeper
from .lease_state import LeaseTerms
from .loop import seconds
from .membership import EphemeralMembership, FixedMembership, Membership
from .outage import log
from .ownership import GrantCallback, Ownership, ShardCallback
from .snapshot import Changes, Snapshot
from .witness import WitnessLink

N = TypeVar("N", bound="BasicNode")
MetadataCallback = Callable[[Snapshot], object]
_SIGNAL_CHECK_SECONDS = 0.2
MIN_CAPACITY, MAX_CAPACITY = 0.001, 1_000_000


def _registration(broker_id: int, address: str, rack: str, topics: Iterable[str]) -> v1.RegisterBrokerRequest:
    if parse_endpoints(address) != [address]:
        raise ValueError(f"the node's address {address!r} is not host:port")
    if isinstance(topics, str):
        raise TypeError(f"topics must be a list of names, such as [{topics!r}]")
    host, _, port = address.rpartition(":")
    with contextlib.suppress(ValueError):  # the host can be a name
        if ipaddress.ip_address(host.strip("[]")).is_unspecified:
            log.warning("the node's address %s is a wildcard; give it one that its callers can reach", address)
    return v1.RegisterBrokerRequest(broker_id=broker_id, rack=rack, previous_broker_epoch=-1, topics=set(topics),
                                    endpoints=[v1.Endpoint(name="SERVICE", host=host.strip("[]"), port=int(port))])


class BasicNode:
    """The part that both kinds of node share. Call `run`, or use it in a `with` or `async with` block. Thread-safe.

    topics: the names of the topics to serve, which need not exist yet.
    on_gained, on_lost: take a Grant. They alternate for each partition.
    on_metadata: takes the Snapshot after each commit, which is acknowledged when it returns.
    concurrency: the number of partitions whose callbacks can run at once.

    Callbacks run on the node's threads. Under `async with`, they can return coroutines, which run on its loop.
    """

    def __init__(self, client: BaseClient, membership: Membership, topics: Iterable[str], concurrency: int,
                 callbacks: Mapping[str, Callable[..., object] | None]) -> None:
        self._client, self._membership, self._topics = client, membership, frozenset(topics)
        self._has_coroutines = any(map(inspect.iscoroutinefunction, callbacks.values()))
        self._callbacks = {name: functools.partial(self._invoke, callback)
                           for name, callback in callbacks.items() if callback is not None}
        self._ownership = Ownership(self._callbacks, concurrency, self._on_progress)
        self._application_loop: asyncio.AbstractEventLoop | None = None
        self._stopping = threading.Event()
        self._ended: Event | None = None
        self.error: BaseException | None = None  # why the node has stopped, unless it was asked to

    def owns(self, topic: str, partition: int) -> bool:
        """Whether this node serves the partition. It reads the clock, so it is correct after a pause."""
        return self.grant_of(topic, partition) is not None

    def grant_of(self, topic: str, partition: int) -> Grant | None:
        """Returns the grant from the return of `on_gained` until the partition is lost."""
        return None if self._client._loop.is_inherited else self._ownership.find(topic, partition)

    def loss_of(self, grant: Grant) -> LossEvent:
        """Returns an event that is set as soon as the grant ends, even if its `on_lost` has to wait."""
        return self._ownership.loss_of(grant)

    def snapshot(self) -> Snapshot:
        """Returns the node's copy of the metadata. That of an ephemeral node has only its own partitions."""
        return self._membership.snapshot()

    @property
    def epoch(self) -> int:
        """The broker epoch, or -1."""
        return self._membership.epoch

    @property
    def is_connected(self) -> bool:
        """False if the last heartbeat failed, or no stream is open."""
        return self._membership.is_connected

    def run(self) -> None:
        """Serves until `stop`, or until SIGINT or SIGTERM on the main thread. Raises if the node fails."""
        with self, contextlib.ExitStack() as handlers:
            if threading.current_thread() is threading.main_thread():
                for number in (signal.SIGINT, signal.SIGTERM):
                    handlers.callback(signal.signal, number, signal.signal(number, lambda *_: self.stop()))
            assert self._ended is not None
            # A signal that another thread receives does not wake this one, which must run its handler.
            while not self._ended.wait(_SIGNAL_CHECK_SECONDS):
                pass

    def stop(self) -> None:
        """Begins to hand the partitions over, and returns at once. A callback may call it."""
        self._stopping.set()

    async def wait_stopped_async(self) -> None:
        """Inside `async with`, waits until the node has failed, or has handed its partitions over after `stop`."""
        if self._ended is None:
            raise RuntimeError("the node has not started; wait for it inside `async with`")
        await self._ended.wait_async()

    async def __aenter__(self: N) -> N:
        self._application_loop = asyncio.get_running_loop()
        return self.__enter__()

    async def __aexit__(self, exception: object, *_: object) -> None:
        self.stop()
        await self.wait_stopped_async()
        self.__exit__(exception)

    def __enter__(self: N) -> N:
        if self._has_coroutines and self._application_loop is None:
            raise TypeError("a node whose callbacks are coroutine functions needs `async with`")
        if self._ended is not None:
            raise RuntimeError("a node can be started only once; create a new one")
        self._membership.open()
        self._ended = self._spawn(self._supervise)
        return self

    def __exit__(self, exception: object, *_: object) -> None:
        """Hands the partitions over, and returns after the last `on_lost`."""
        if self._client._loop.is_inherited:
            return  # the partitions belong to the parent
        self.stop()
        assert self._ended is not None
        self._ended.wait()
        if self.error is not None and exception is None:
            raise self.error

    def _invoke(self, callback: Callable[..., object], argument: object) -> None:
        run_callback(callback, argument, self._application_loop)

    def _spawn(self, work: Callable[[], None]) -> Event:
        """Runs `work` on a thread. An exception stops the node."""
        ended = Event()

        def run() -> None:
            try:
                work()
            except BaseException as error:
                self._fail(error)
            ended.set()

        threading.Thread(target=run, name="kvorum-node", daemon=True).start()
        return ended

    def _fail(self, error: BaseException) -> None:
        if self.error is None:
            self.error = error
            log.error("node %d stops: %s", self._membership.broker_id, error)
        self.stop()

    def _supervise(self) -> None:
        workers, stream = [self._spawn(job) for job in self._ownership.jobs()], self._spawn(self._follow)
        self._serve_until_stopped()
        self._membership.leave()
        stream.wait()
        self._membership.close()
        self._ownership.close()
        for worker in workers:
            worker.wait()

    def _follow(self) -> None:
        for changes in self._membership.changes():
            self._on_changes(changes)
            if "on_metadata" in self._callbacks:
                self._callbacks["on_metadata"](self.snapshot())

    def _is_affected_by(self, changes: Changes) -> bool:
        topics = changes.topics & self._topics if self._topics else changes.topics
        return changes.everything or self._membership.broker_id in changes.brokers or bool(topics)

    def _serve_until_stopped(self) -> None:
        raise NotImplementedError

    def _on_changes(self, changes: Changes) -> None:
        raise NotImplementedError

    def _on_progress(self, error: BaseException | None) -> None:
        raise NotImplementedError


class Node(BasicNode):
    """Serves exclusive topics. No other node owns a partition while this one does.

    If `on_prepare` or `on_gained` raises, the node declines that partition. BasicNode explains the other arguments.

    id: a broker id. Without one, the node is ephemeral, and its registration ends with its lease.
    name: identifies the node to operators. The default is the host's name.
    address: host:port, which routers return.
    lease: seconds for which the partitions have no owner after a crash.
    capacity: the node's size relative to the others, such as its number of cores. 0 counts as their mean.
    witness: the socket of `kvorumctl node witness`, which ends the lease as soon as this process has died.
    on_prepare: takes a Shard before each `on_gained`, if possible while the previous owner still serves. If the
        topic has standbys, the next callback can follow much later.
    on_cancelled: takes a prepared Shard for which no `on_gained` follows.
    prepare_timeout: seconds after which a move is declined if its `on_prepare` has not returned.
    stop_timeout: seconds for which a stopping node waits for its successors to get ready.
    """

    def __init__(self, client: BaseClient, *, id: int | None = None, address: str, topics: Iterable[str],
                 lease: float = 9.0, on_gained: GrantCallback | None = None, on_lost: GrantCallback | None = None,
                 on_metadata: MetadataCallback | None = None, rack: str = "", name: str = "", concurrency: int = 1,
                 on_prepare: ShardCallback | None = None, on_cancelled: ShardCallback | None = None,
                 prepare_timeout: float = 300.0, stop_timeout: float = 15.0, capacity: float = 0,
                 witness: str | os.PathLike[str] | None = None) -> None:
        if capacity != 0 and not MIN_CAPACITY <= capacity <= MAX_CAPACITY:
            raise ValueError(f"capacity is {capacity!r}; use a number from {MIN_CAPACITY} to {MAX_CAPACITY:,}")
        registration = _registration(-1 if id is None else id, address, rack, topics)
        registration.name = name or socket.gethostname()
        terms = LeaseTerms(frozenset(registration.topics), seconds("lease", lease),
                           seconds("prepare_timeout", prepare_timeout), seconds("stop_timeout", stop_timeout), capacity)
        if not terms.topics:
            raise ValueError("the node has no topics; name the exclusive topics that it serves")
        self._witness = WitnessLink(witness, terms.lease) if witness else None
        if id is None:
            registration.capacity = capacity
            registration.ephemeral_lease.FromMilliseconds(round(terms.lease * 1000))
            membership: Membership = EphemeralMembership(client, registration)
        else:
            membership = FixedMembership(BrokerSession(client, registration, log_ends=list))
        super().__init__(client, membership, terms.topics, concurrency, {
            "on_prepare": on_prepare, "on_cancelled": on_cancelled, "on_gained": on_gained, "on_lost": on_lost,
            "on_metadata": on_metadata})
        self._lease = LeaseKeeper(client, membership, self._ownership, terms, self._witness)

    def grant_for(self, topic: str, key: bytes | str) -> Grant | None:
        """Returns the grant of the key's partition, if this node owns it. Unlike a router, it is never outdated."""
        return None if self._client._loop.is_inherited else self._ownership.find_for(topic, key)

    def add_load(self, grant: Grant, amount: float = 1) -> None:
        """Counts work for a partition, in units of about one request. It ignores a grant that has ended."""
        if not 0 <= amount < math.inf:
            raise ValueError(f"the load's amount is {amount!r}; use a finite number that is not negative")
        if not self._client._loop.is_inherited:
            self._ownership.add_load(grant, amount)

    @property
    def is_ready(self) -> bool:
        """Whether the node holds its lease, unless it serves nothing and its last attempt has failed."""
        return not self._client._loop.is_inherited and self._lease.is_ready

    @property
    def is_proven(self) -> bool:
        """Whether the node has opened a partition, or there is none to try. Use it for a readiness probe."""
        return not self._client._loop.is_inherited and self._lease.is_proven

    def _fail(self, error: BaseException) -> None:
        self._lease.has_failed = True
        super()._fail(error)

    def _supervise(self) -> None:
        if self._witness is None:
            return super()._supervise()
        link = self._spawn(self._witness.run)
        super()._supervise()  # if it raises, a callback may still run, so the socket must stay open
        self._witness.close()
        link.wait()

    def _serve_until_stopped(self) -> None:
        renewals = self._spawn(self._lease.run)
        self._stopping.wait()
        self._lease.leave()
        renewals.wait()
        self._ownership.close()

    def _on_changes(self, changes: Changes) -> None:
        if self._is_affected_by(changes):
            self._lease.wake()

    def _on_progress(self, error: BaseException | None) -> None:
        if error is not None and not isinstance(error, Exception):
            self._fail(error)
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
                 log_ends: Callable[[], Iterable[v1.PartitionLogEnd]] | None = None, concurrency: int = 1) -> None:
        registration = _registration(id, address, rack, topics)
        registration.previous_broker_epoch = previous_epoch
        session = BrokerSession(client, registration, log_ends=log_ends, early_fencing=True)
        super().__init__(client, FixedMembership(session), registration.topics, concurrency,
                         {"on_gained": on_gained, "on_lost": on_lost, "on_metadata": on_metadata})
        self.isr = IsrKeeper(session)

    def _serve_until_stopped(self) -> None:
        proposals = self._spawn(self.isr._run)
        self._stopping.wait()
        self.isr._close()
        proposals.wait()

    def _on_changes(self, changes: Changes) -> None:
        if not (self._is_affected_by(changes) or changes.settings or changes.brokers):
            return
        snapshot = self.snapshot()
        topics = [snapshot.topics[name] for name in self._topics or snapshot.topics if name in snapshot.topics]
        for topic in topics:
            if topic.exclusive and self._topics:
                raise ValueError(f"topic '{topic.name}' is exclusive; serve it with a Node")
        gained, lost = self.isr._update(snapshot, topics)
        self._ownership.update(lost, gained)

    def _on_progress(self, error: BaseException | None) -> None:
        if error is not None:
            self._fail(error)
