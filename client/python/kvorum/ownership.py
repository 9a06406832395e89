"""Tracks the partitions that a node serves, and runs its callbacks."""
import contextlib
import functools
import threading
from typing import Callable, Iterable, Iterator, Mapping

from .clock import now
from .grant import Grant, LossEvent, Shard
from .outage import log
from .partition_table import PREPARING_STEPS, SERVING_STEPS, PartitionTable, Step, Task
from .router import partition_for
from .session import LOOK_S

GrantCallback = Callable[[Grant], object]
ShardCallback = Callable[[Shard], object]
MAX_CONCURRENCY = 1024
CALLBACK_NAMES = {Step.PREPARE: "on_prepare", Step.CANCEL: "on_cancelled", Step.OPEN: "on_gained",
                  Step.CLOSE: "on_lost"}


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
        self._closed = threading.Event()

    def jobs(self) -> list[Callable[[], None]]:
        """Returns functions that each need a thread. After `close`, they return when the callbacks have ended."""
        workers = [functools.partial(self._work, steps) for steps in self._has_work]
        return [self._watch_expiry, *workers * self._concurrency]

    @contextlib.contextmanager
    def change(self) -> Iterator[PartitionTable]:
        """Holds the lock while the block changes the table, and then wakes the workers."""
        with self._lock:
            yield self._table
            if self._closed.is_set():
                self._table.lose_all()
            self._wake_workers()

    def check(self, condition: Callable[[PartitionTable, float], bool]) -> bool:
        """Calls `condition` with the table and the time, under the lock."""
        with self._lock:
            return condition(self._table, now())

    def update(self, lost: set[Grant], gained: Iterable[Grant]) -> None:
        """Applies a change of leaderships, which have no lease."""
        with self.change() as table:
            table.lose_if(lost.__contains__)
            for grant in gained:
                table.add(grant, 0)

    def close(self) -> None:
        """Ends all grants and preparations."""
        with self.change():
            self._closed.set()

    def find(self, topic: str, partition: int) -> Grant | None:
        with self._lock:
            return self._table.find(topic, partition, now())

    def find_for(self, topic: str, key: bytes | str) -> Grant | None:
        with self._lock:
            count = self._table.partition_counts.get(topic, 0)
            return self.find(topic, partition_for(key, count)) if count else None

    def add_load(self, grant: Grant, amount: float) -> None:
        with self._lock:
            self._table.add_load(grant, amount)

    def loss_of(self, grant: Grant) -> LossEvent:
        with self._lock:
            tenure = self._table.find_tenure(grant.topic, grant.partition, now())
            if tenure and tenure.grant == grant:
                tenure.loss = tenure.loss or LossEvent()
                return tenure.loss
        past = LossEvent()
        past.set()
        return past

    def _wake_workers(self) -> None:
        for steps, has_work in self._has_work.items():
            if self._table.has_work(steps) or self._closed.is_set():
                has_work.notify_all()

    def _watch_expiry(self) -> None:
        """Sets the loss events on time, even if all workers are busy."""
        while not self._closed.wait(min(self._table.valid_until - now(), LOOK_S)):
            with self.change() as table:
                table.lose_if_expired(now())

    def _work(self, steps: tuple[Step, ...]) -> None:
        while task := self._next_task(steps):
            self._on_progress(self._run(task))

    def _next_task(self, steps: tuple[Step, ...]) -> Task | None:
        with self._lock:
            while True:
                task = self._table.start(steps, now())
                if task or (self._closed.is_set() and self._table.is_empty):
                    return task
                self._has_work[steps].wait()

    def _run(self, task: Task) -> BaseException | None:
        """Runs the callbacks of a task, and finishes it. Returns the argument for `on_progress`."""
        error, tenure = None, task.row.current
        if task.needs_preparing:
            error = self._call("on_prepare", task.shard)
            with self._lock:
                if error is None and self._table.abandon_if_ended(task, now()):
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
