"""Tracks the partitions that a node serves, and runs its callbacks."""
import dataclasses
import functools
import math
import threading
from typing import Callable, Iterable, Mapping

from .clock import now
from .grant import Grant, LossEvent, Shard
from .outage import log
from .partition_table import PREPARING_STEPS, SERVING_STEPS, PartitionTable, Report, ShardSets, Step, Task, Tenure
from .router import partition_for
from .session import LOOK_S

GrantCallback = Callable[[Grant], object]
ShardCallback = Callable[[Shard], object]
MAX_CONCURRENCY = 1024
CALLBACK_NAMES = {Step.PREPARE: "on_prepare", Step.CANCEL: "on_cancelled", Step.OPEN: "on_gained",
                  Step.CLOSE: "on_lost"}


@dataclasses.dataclass
class Renewal:
    """The result of a ClaimPartitions call."""

    report: Report  # that was sent
    valid_until: float
    is_lost: Callable[[int], bool] | None  # takes a token; None if no grant can be lost
    revoked: set[int]
    granted: list[tuple[Grant, int]]  # with the topic's number of partitions
    incoming: ShardSets


class Ownership:
    """Runs the callbacks on the threads that execute `jobs`. Thread-safe.

    callbacks: the application's functions, by names such as "on_gained".
    on_progress: called after each callback, with the exception of a failed opening, or one such as SystemExit.
    """

    def __init__(self, callbacks: Mapping[str, Callable[..., object]], concurrency: int,
                 on_progress: Callable[[BaseException | None], None]) -> None:
        if not isinstance(concurrency, int) or not 1 <= concurrency <= MAX_CONCURRENCY:
            raise ValueError(f"concurrency is {concurrency!r}; use a whole number from 1 to {MAX_CONCURRENCY}")
        self._callbacks, self._concurrency, self._on_progress = callbacks, concurrency, on_progress
        self._lock = threading.RLock()  # guards all below
        groups = [SERVING_STEPS, PREPARING_STEPS] if "on_prepare" in callbacks else [SERVING_STEPS]
        self._has_work = {steps: threading.Condition(self._lock) for steps in groups}
        self._table = PartitionTable(concurrency, "on_prepare" in callbacks)
        # From each topic's newest grant. A resized topic is granted only after all claims on the old one have ended.
        self._partition_counts: dict[str, int] = {}
        self._valid_until = math.inf
        self._closed = threading.Event()

    def jobs(self) -> list[Callable[[], None]]:
        """Returns functions that each need a thread. After `close`, they return when the callbacks have ended."""
        workers = [functools.partial(self._work, steps) for steps in self._has_work]
        return [self._watch_expiry, *workers * self._concurrency]

    def update(self, lost: set[Grant], gained: Iterable[Grant]) -> None:
        """Applies a change of leaderships, which have no lease."""
        with self._lock:
            self._table.lose(each for each in self._table.tenures() if each.grant in lost)
            for grant in gained:
                self._table.add(grant, 0)
            self._dispatch()

    def renew(self, renewal: Renewal) -> bool:
        """Applies a renewal. Returns True if there is already something new to report."""
        with self._lock:
            table = self._table
            self._lose_if_expired()  # a late renewal must not revive a grant
            table.acknowledge(renewal.report)
            if renewal.is_lost:
                table.lose(each for each in table.tenures() if renewal.is_lost(each.grant.token))
            for grant, partition_count in renewal.granted:
                table.add(grant, partition_count)
                self._partition_counts[grant.topic] = partition_count
            table.set_revoked(renewal.revoked, now())
            table.set_incoming(renewal.incoming)
            self._valid_until = renewal.valid_until
            self._dispatch()
            released = renewal.revoked and renewal.revoked.difference([each.grant.token for each in table.tenures()])
            return bool(released) or table.can_promote(now())

    def report(self, lease: float, prepare_timeout: float) -> Report:
        with self._lock:
            self._lose_if_expired()
            report = self._table.report(lease, prepare_timeout, now())
            self._dispatch()
            return report

    def close(self) -> None:
        """Ends all grants and preparations."""
        with self._lock:
            self._closed.set()
            self._dispatch()

    def find(self, topic: str, partition: int) -> Grant | None:
        with self._lock:
            tenure = self._find_valid(topic, partition)
            return tenure.grant if tenure and tenure.is_open else None

    def find_for(self, topic: str, key: bytes | str) -> Grant | None:
        with self._lock:
            count = self._partition_counts.get(topic, 0)
            return self.find(topic, partition_for(key, count)) if count else None

    def loss_of(self, grant: Grant) -> LossEvent:
        with self._lock:
            tenure = self._find_valid(grant.topic, grant.partition)
            if tenure and tenure.grant == grant:
                tenure.loss = tenure.loss or LossEvent()
                return tenure.loss
        past = LossEvent()
        past.set()
        return past

    def _find_valid(self, topic: str, partition: int) -> Tenure | None:
        return self._table.find(topic, partition) if now() < self._valid_until else None

    def _lose_if_expired(self) -> None:
        if now() >= self._valid_until:
            self._valid_until = math.inf
            self._lose_all()

    def _lose_all(self) -> None:
        self._table.lose(self._table.tenures())
        self._table.set_incoming({})

    def _dispatch(self) -> None:
        """Call it after a change from outside. It ends the grants that are no longer valid, and wakes the workers."""
        if self._closed.is_set():
            self._lose_all()
        self._lose_if_expired()
        self._wake_workers()

    def _wake_workers(self) -> None:
        for steps, has_work in self._has_work.items():
            if self._table.has_work(steps) or self._closed.is_set():
                has_work.notify_all()

    def _watch_expiry(self) -> None:
        """Sets the loss events on time, even if all workers are busy."""
        while not self._closed.wait(min(self._valid_until - now(), LOOK_S)):
            with self._lock:
                self._dispatch()

    def _work(self, steps: tuple[Step, Step]) -> None:
        while task := self._next_task(steps):
            self._on_progress(self._run(task))

    def _next_task(self, steps: tuple[Step, Step]) -> Task | None:
        with self._lock:
            while True:
                self._lose_if_expired()
                task = self._table.start(steps, now())
                if task or (self._closed.is_set() and self._table.is_empty):
                    return task
                self._has_work[steps].wait()

    def _run(self, task: Task) -> BaseException | None:
        """Runs the callbacks of a task, and finishes it. Returns the argument for `on_progress`."""
        error, tenure = None, task.row.current
        if task.step is Step.OPEN and task.needs_preparing:
            error = self._call("on_prepare", task.shard)
            with self._lock:
                self._lose_if_expired()
                if error is None and self._table.abandon_if_ended(task):
                    self._wake_workers()
                    return None
        if error is None:
            error = self._call(CALLBACK_NAMES[task.step], tenure.grant if tenure else task.shard)
        with self._lock:
            self._table.finish(task, error is None, now())
            self._wake_workers()
        return error if task.step is Step.OPEN or not isinstance(error, Exception) else None

    def _call(self, name: str, argument: Grant | Shard) -> BaseException | None:
        try:
            if name in self._callbacks:
                self._callbacks[name](argument)
        except BaseException as error:
            log.exception("%s failed for partition %d of topic %s", name, argument.partition, argument.topic)
            return error
        return None
