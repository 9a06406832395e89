"""Tracks the partitions that a node serves, and runs its callbacks."""
import dataclasses
import math
import threading
from collections import deque
from typing import Callable, Iterable, NamedTuple

from . import v1
from .outage import log
from .session import LOOK_S, now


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


GrantCallback = Callable[[Grant], object]


@dataclasses.dataclass
class _Slot:
    grant: Grant
    is_started: bool = False  # on_gained was called
    is_open: bool = False  # it has returned
    revoked_at: float = math.inf


class Ownership:
    """Calls `on_gained` and `on_lost` on the thread that calls `run`. Thread-safe.

    on_finished: called when the application has finished with a grant, with the exception of a failed `on_gained`.
    """

    def __init__(self, on_gained: GrantCallback | None, on_lost: GrantCallback | None,
                 on_finished: Callable[[Grant, Exception | None], None]) -> None:
        self._on_gained, self._on_lost, self._on_finished = on_gained, on_lost, on_finished
        self._changed = threading.Condition()  # guards all below
        self._current: dict[tuple[str, int], _Slot] = {}
        self._opening: deque[_Slot] = deque()
        self._closing: deque[_Slot] = deque()
        self._valid_until = math.inf
        self._is_closed = False
        self._task_start = -math.inf

    def update(self, is_revoked: Callable[[Grant], bool], granted: Iterable[Grant],
               valid_until: float = math.inf) -> None:
        """Revokes the matching grants and adds new ones. All of them are lost at `valid_until`."""
        with self._changed:
            self._revoke_if_expired()  # a late renewal must not revive a grant
            self._revoke_if(is_revoked)
            for grant in granted:
                self._current[grant.topic, grant.partition] = slot = _Slot(grant)
                self._opening.append(slot)
            self._valid_until = valid_until
            self._changed.notify()

    def close(self) -> None:
        """Revokes everything. `run` returns after the last callback."""
        with self._changed:
            self._is_closed = True
            self._revoke_if_expired()
            self._changed.notify()

    def find(self, topic: str, partition: int) -> Grant | None:
        with self._changed:
            slot = self._current.get((topic, partition))
            return slot.grant if slot and slot.is_open and now() < self._valid_until else None

    def held_tokens(self) -> set[int]:
        """Returns the tokens of all grants that the application may still be using."""
        with self._changed:
            return {slot.grant.token for slot in (*self._current.values(), *self._closing)}

    def is_stuck(self, limit: float) -> bool:
        """Whether one callback has delayed a revocation for longer than `limit` seconds."""
        with self._changed:
            return bool(self._closing) and max(self._closing[0].revoked_at, self._task_start) < now() - limit

    def run(self) -> None:
        while task := self._next_task():
            self._task_start = now()
            task()

    def _next_task(self) -> Callable[[], None] | None:
        with self._changed:
            while True:
                self._revoke_if_expired()
                if self._closing:
                    return lambda: self._close(self._closing[0])
                if self._is_closed:
                    return None
                if not self._opening:
                    self._changed.wait(min(self._valid_until - now(), LOOK_S))
                elif (slot := self._opening.popleft()).revoked_at == math.inf:
                    slot.is_started = True
                    return lambda: self._open(slot)

    def _revoke_if(self, is_revoked: Callable[[Grant], bool]) -> None:
        for key in [key for key, slot in self._current.items() if is_revoked(slot.grant)]:
            slot = self._current.pop(key)
            slot.revoked_at = now()
            if slot.is_started:
                self._closing.append(slot)

    def _revoke_if_expired(self) -> None:
        if self._is_closed or now() >= self._valid_until:
            self._revoke_if(lambda _: True)
            self._valid_until = math.inf

    def _open(self, slot: _Slot) -> None:
        error = _run_callback("on_gained", self._on_gained, slot.grant)
        if error is not None:
            self._on_finished(slot.grant, error)
        with self._changed:
            slot.is_open = error is None
            if not slot.is_open and slot.revoked_at == math.inf:
                del self._current[slot.grant.topic, slot.grant.partition]

    def _close(self, slot: _Slot) -> None:
        if slot.is_open:
            _run_callback("on_lost", self._on_lost, slot.grant)
        with self._changed:
            self._closing.popleft()
        self._on_finished(slot.grant, None)


def _run_callback(name: str, callback: GrantCallback | None, grant: Grant) -> Exception | None:
    try:
        if callback is not None:
            callback(grant)
    except Exception as error:
        log.exception("%s failed for partition %d of topic %s", name, grant.partition, grant.topic)
        return error
    return None
