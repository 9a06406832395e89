"""Decides which callback each partition of a node needs next. It uses no threads and reads no clock."""
import dataclasses
import enum
import math
import sys
from collections import OrderedDict
from typing import Callable, Container, Iterable

from .grant import Grant, LossEvent, Shard

BATCH_S = 0.1  # a node reports as many partitions ready as it can open in this time
IDLE_S = 1.0  # after this time, the durations of earlier callbacks no longer count

ShardSets = dict[tuple[str, int], set[int]]  # the partitions of each topic and its partition count


class Step(enum.IntEnum):
    """The queue in which a partition waits. The first five are for callbacks."""

    CLOSE = enum.auto()
    OPEN = enum.auto()
    CANCEL = enum.auto()
    PREPARE = enum.auto()
    PREPARE_STANDBY = enum.auto()  # its task has the step PREPARE
    PREPARED = enum.auto()  # waits until the node has the capacity to open it
    READY = enum.auto()  # waits for its grant
    STANDBY = enum.auto()  # stays prepared in case its owner fails


# Each group has its own `concurrency` slots, and its earlier steps take precedence.
SERVING_STEPS, PREPARING_STEPS = (Step.CLOSE, Step.OPEN), (Step.CANCEL, Step.PREPARE, Step.PREPARE_STANDBY)


@dataclasses.dataclass(eq=False, slots=True)
class Tenure:
    """A grant, until the application has finished with it."""

    grant: Grant
    shard: Shard
    is_open: bool = False  # on_gained has returned
    is_lost: bool = False
    revoked_at: float = math.inf  # since when the controller has asked for its release
    has_claim: bool = True  # False once the controller no longer holds it, so that no other node waits
    loss: LossEvent | None = None  # created on demand
    load: float = 0.0  # the total since the grant

    @property
    def must_close(self) -> bool:
        return self.is_lost or self.revoked_at < math.inf

    def lose(self) -> None:
        self.is_lost = True
        if self.loss is not None:
            self.loss.set()


@dataclasses.dataclass(eq=False, slots=True)
class Row:
    """One partition. At most one of its callbacks runs at a time."""

    key: tuple[str, int]
    current: Tenure | None = None  # its opening has begun
    queued: Tenure | None = None
    incoming: Shard | None = None
    is_standby: bool = False  # `incoming` is only a standby
    prepared: Shard | None = None  # on_prepare has succeeded, so on_gained or on_cancelled must follow
    step: Step | None = None


@dataclasses.dataclass(eq=False)
class Task:
    """A running callback."""

    step: Step
    row: Row
    shard: Shard
    start: float
    needs_preparing: bool = False  # an OPEN step calls on_prepare first


@dataclasses.dataclass
class Report:
    """The state for one ClaimPartitions call. The integers are tokens."""

    held: list[int]
    opening: list[int]
    closing: list[int]
    stalled: list[int]
    is_blocked: bool
    ready: list[Shard]
    standbys: list[Shard]  # the prepared ones
    declined_tokens: set[int]
    declined_shards: set[Shard]


def _in_order(tenures: Iterable[Tenure]) -> list[Tenure]:
    """Sorts by topic and partition, so that all libraries queue their callbacks in the same order."""
    return sorted(tenures, key=lambda tenure: tenure.grant)


class PartitionTable:
    """Owned by Ownership. Not thread-safe."""

    def __init__(self, concurrency: int, has_on_prepare: bool) -> None:
        self._concurrency, self._has_on_prepare = concurrency, has_on_prepare
        self._rows: dict[tuple[str, int], Row] = {}
        self._queues: dict[Step, OrderedDict[Row, None]] = {step: OrderedDict() for step in Step}
        self._running: dict[Row, Task] = {}
        self._incoming: ShardSets = {}  # including the standbys
        self._standbys: ShardSets = {}
        self._declined_tokens: set[int] = set()
        self._declined_shards: set[Shard] = set()
        # From each topic's newest grant. A resized topic is granted only after all claims on the old one have ended.
        self.partition_counts: dict[str, int] = {}
        self.valid_until = math.inf  # all grants are lost at this time
        # The openings since the last slow one or idle period.
        self._fast_count, self._fast_seconds, self._last_opened = 0, 0.0, -math.inf

    @property
    def is_empty(self) -> bool:
        return not self._rows

    @property
    def has_open_grant(self) -> bool:
        return any(row.current and row.current.is_open and not row.current.is_lost for row in self._rows.values())

    def find(self, topic: str, partition: int, now: float) -> Grant | None:
        """Returns the grant if it is open and valid."""
        tenure = self.find_tenure(topic, partition, now)
        return tenure.grant if tenure and tenure.is_open else None

    def find_tenure(self, topic: str, partition: int, now: float) -> Tenure | None:
        """Returns the valid grant that is open or being opened."""
        row = self._rows.get((topic, partition))
        return row.current if row and row.current and not row.current.is_lost and now < self.valid_until else None

    def add(self, grant: Grant, partition_count: int) -> None:
        shard = Shard(grant.topic, grant.partition, partition_count)
        row = self._row_of(shard)
        row.queued = Tenure(grant, shard)
        self.partition_counts[grant.topic] = partition_count
        self._schedule(row)

    def add_load(self, grant: Grant, amount: float) -> None:
        row = self._rows.get((grant.topic, grant.partition))
        if row and row.current and row.current.grant.token == grant.token:
            row.current.load += amount

    def loads(self) -> dict[int, float]:
        """Returns the totals that are not 0, by token."""
        return {each.grant.token: min(each.load, sys.float_info.max) for each in self._tenures() if each.load}

    def lose_if(self, is_lost: Callable[[Grant], bool]) -> None:
        for tenure in _in_order(each for each in self._tenures() if is_lost(each.grant)):
            row = self._row_of(tenure.shard)
            tenure.lose()
            if row.queued is tenure:
                row.queued = None
            self._schedule(row)

    def lose_all(self) -> None:
        self.lose_if(lambda _: True)
        self.set_incoming({}, {})

    def lose_if_expired(self, now: float) -> None:
        if now >= self.valid_until:
            self.valid_until = math.inf
            self.lose_all()

    def set_revoked(self, tokens: set[int], now: float) -> int:
        """Sets the grants to release, and returns how many of them the node still holds.

        An open one is served until its on_lost begins.
        """
        for tenure in _in_order(each for each in self._tenures()
                                if (each.grant.token in tokens) != (each.revoked_at < math.inf)):
            row = self._row_of(tenure.shard)
            tenure.revoked_at = now if tenure.grant.token in tokens else math.inf
            if row.queued is tenure:
                row.queued = None
            self._schedule(row)
        return sum(each.grant.token in tokens for each in self._tenures()) if tokens else 0

    def end_claims(self, tokens: set[int]) -> None:
        """Notes the claims that the controller no longer holds."""
        for tenure in self._tenures() if tokens else ():
            if tenure.grant.token in tokens:
                tenure.has_claim = False

    def set_incoming(self, shards: ShardSets, standbys: ShardSets) -> None:
        """Sets the partitions to prepare. One that changes between the two arguments stays prepared.

        It takes ownership of both, and creates objects only for the partitions that have changed.
        """
        for key, partitions in standbys.items():
            partitions -= shards.setdefault(key, set())
            shards[key] |= partitions
        for shard in self._declined_shards:
            shards.get((shard.topic, shard.partition_count), set()).discard(shard.partition)
        before, self._incoming = self._incoming, shards
        standbys_before, self._standbys = self._standbys, standbys
        for these, others in ((before, shards), (shards, before)):
            for key, partitions in sorted(these.items()):
                changed, lasting = partitions.difference(others.get(key, ())), standbys.get(key, set())
                if these is shards:
                    changed |= partitions & lasting.symmetric_difference(standbys_before.get(key, ()))
                for partition in sorted(changed):
                    row = self._row_of(shard := Shard(key[0], partition, key[1]))
                    row.incoming, row.is_standby = shard if these is shards else None, partition in lasting
                    self._schedule(row)

    def has_work(self, steps: Iterable[Step]) -> bool:
        return any(self._queues[step] for step in steps)

    def start(self, steps: Iterable[Step], now: float) -> Task | None:
        """Returns the next task of these steps, if there is one. Pass it to `finish` afterwards."""
        self.lose_if_expired(now)
        if (step := next((step for step in steps if self._queues[step]), None)) is None:
            return None
        row = next(iter(self._queues[step]))
        if step is Step.OPEN:
            row.current, row.queued = row.queued, None
        elif row.current:
            row.current.lose()
        shard = row.current.shard if row.current else row.prepared or row.incoming
        assert shard is not None
        needs_preparing = step is Step.OPEN and self._has_on_prepare and row.prepared is None
        step = Step.PREPARE if step is Step.PREPARE_STANDBY else step
        self._running[row] = task = Task(step, row, shard, now, needs_preparing)
        row.prepared = None
        self._enqueue(row, None)
        return task

    def finish(self, task: Task, has_succeeded: bool, now: float) -> None:
        row = task.row
        del self._running[row]
        if task.step is Step.PREPARE and has_succeeded:
            row.prepared = task.shard
        elif task.step is Step.PREPARE:
            self._decline(row)
        elif task.step is Step.OPEN and row.current:
            row.current.is_open = has_succeeded
            if has_succeeded:
                self._note_opening(task.start, now)
            else:
                self._declined_tokens.add(row.current.grant.token)
                row.current.lose()
                row.current = None
        else:
            row.current = None
        self._schedule(row)

    def abandon_if_ended(self, task: Task, now: float) -> bool:
        """Ends an OPEN task after its on_prepare, if the grant was lost or revoked meanwhile. Returns True if so."""
        self.lose_if_expired(now)
        row = task.row
        if row.current is None or not row.current.must_close:
            return False
        del self._running[row]
        row.current.lose()
        row.current, row.prepared = None, task.shard
        self._schedule(row)
        return True

    def report(self, lease: float, prepare_timeout: float, now: float) -> Report:
        self._decline_late_preparations(now - prepare_timeout)
        self._promote_prepared(now)
        tenures, stalled = self._tenures(), self._started_before([Step.OPEN], now - lease)
        unserved = [each for each in tenures if each.is_lost or not each.is_open]
        return Report(
            held=[each.grant.token for each in tenures],
            opening=[each.grant.token for each in unserved if not each.is_lost],
            closing=[each.grant.token for each in unserved if each.is_lost],
            stalled=[row.current.grant.token for row in stalled if row.current],
            is_blocked=len(self._started_before(SERVING_STEPS, now - lease)) == self._concurrency,
            ready=[row.incoming for row in self._queues[Step.READY] if row.incoming],
            standbys=[row.incoming for row in self._queues[Step.STANDBY] if row.incoming],
            declined_tokens=set(self._declined_tokens), declined_shards=set(self._declined_shards))

    def acknowledge(self, report: Report) -> None:
        """Forgets the declines that the controller has received."""
        self._declined_tokens -= report.declined_tokens
        self._declined_shards -= report.declined_shards

    def can_promote(self, now: float) -> bool:
        """Whether the next report has another ready partition."""
        return bool(self._queues[Step.PREPARED]) and self._spare_capacity(now) > 0

    def is_stuck(self, lease: float, now: float) -> bool:
        """Whether an on_lost has exceeded the lease, or the controller insists on a release that an on_gained blocks.

        An on_gained is reported as stalled after one lease, and the controller has another to cancel the move.
        Only the claims that the controller still holds count.
        """
        stalled = self._started_before(SERVING_STEPS, now - 2 * lease)
        blocked = self._rows.values() if len(stalled) == self._concurrency else stalled
        overdue = [*self._started_before([Step.CLOSE], now - lease),
                   *(row for row in blocked if row.current and row.current.revoked_at < now - lease)]
        return any(row.current and row.current.has_claim for row in overdue)

    def _tenures(self) -> list[Tenure]:
        rows = self._rows.values()
        return [row.current for row in rows if row.current] + [row.queued for row in rows if row.queued]

    def _started_before(self, steps: Container[Step], time: float) -> list[Row]:
        return [row for row, task in self._running.items() if task.step in steps and task.start < time]

    def _decline_late_preparations(self, latest_start: float) -> None:
        late = self._started_before(PREPARING_STEPS, latest_start)
        if len(late) == self._concurrency:
            late += [*self._queues[Step.CANCEL], *self._queues[Step.PREPARE]]  # a queued standby has no timeout
        for row in late:
            self._decline(row)
            self._schedule(row)

    def _decline(self, row: Row) -> None:
        if row.incoming:
            self._declined_shards.add(row.incoming)
            self._incoming[row.incoming.topic, row.incoming.partition_count].remove(row.incoming.partition)
        if row.queued:
            self._declined_tokens.add(row.queued.grant.token)
        row.incoming = row.queued = None

    def _note_opening(self, start: float, now: float) -> None:
        if now - start > BATCH_S or now - self._last_opened > IDLE_S:
            self._fast_count, self._fast_seconds = 0, 0.0
        self._fast_count += 1
        self._fast_seconds += now - start
        self._last_opened = now

    def _spare_capacity(self, now: float) -> int:
        """Returns how many more partitions could open at once. It quadruples with each round of fast openings."""
        window = self._concurrency
        if now - self._last_opened <= IDLE_S:
            per_slot = int(BATCH_S * self._fast_count / max(self._fast_seconds, 1e-9))
            window = min(window + 3 * self._fast_count, window * max(per_slot, 1))
        return (window - sum(task.step in SERVING_STEPS for task in self._running.values())
                - sum(len(self._queues[step]) for step in (*SERVING_STEPS, Step.READY)))

    def _promote_prepared(self, now: float) -> None:
        prepared = self._queues[Step.PREPARED]
        for _ in range(min(len(prepared), self._spare_capacity(now))):
            self._enqueue(next(iter(prepared)), Step.READY)

    def _row_of(self, shard: Shard) -> Row:
        key = shard.topic, shard.partition
        return self._rows.get(key) or self._rows.setdefault(key, Row(key))

    def _schedule(self, row: Row) -> None:
        if row not in self._running:
            self._enqueue(row, self._next_step(row))
            if row.step is None and row.current is None:
                del self._rows[row.key]

    def _next_step(self, row: Row) -> Step | None:
        if row.current:
            return Step.CLOSE if row.current.must_close else None
        if row.prepared and row.prepared != (row.queued.shard if row.queued else row.incoming):
            return Step.CANCEL
        if row.queued:
            return Step.OPEN
        if row.incoming is None:
            return None
        if self._has_on_prepare and row.prepared is None:
            return Step.PREPARE_STANDBY if row.is_standby else Step.PREPARE
        if row.is_standby:
            return Step.STANDBY
        return Step.READY if row.step is Step.READY else Step.PREPARED

    def _enqueue(self, row: Row, step: Step | None) -> None:
        if row.step is not None and row.step is not step:
            del self._queues[row.step][row]
        if step is not None:
            self._queues[step][row] = None
        row.step = step
