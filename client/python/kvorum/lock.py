"""Locks, and elections on top of them. client/SESSIONS.md has the rules."""
import functools
import math
import time
from typing import NamedTuple

from . import v1
from .client import BaseClient
from .errors import CallError
from .loop import Feed, Scope
from .methods import Methods
from .session import Session
from .watch import Watch

MAX_PARKED_S = 5.0  # of one call; a leader that froze is left after this time
ANSWER_S = 1.0


class Lock(Scope):
    """Is held inside its `with` block, unless it is lost: guard writes by `guard` or `number`.

    Each Lock has a session of its own and is entered once, so that no late request can take or drop another's.

    value: what readers of the entry `key` see while it is held.
    timeout: seconds to wait in the queue before TimeoutError; 0: try once.
    """

    def __init__(self, client: BaseClient, key: str, *, namespace: str = "", value: bytes = b"", ttl: float = 10.0,
                 timeout: float = math.inf) -> None:
        super().__init__(client._loop)
        if not timeout >= 0:
            raise ValueError(f"timeout is {timeout}: give seconds, 0 or more")
        self._client, self._timeout = client, timeout
        self._request = v1.AcquireLockRequest(namespace=namespace, key=key, value=value)
        self._new_session = functools.partial(Session, client, ttl=ttl)
        self.session = self._new_session()
        self.number = 0  # greater than that of every holder before

    @property
    def is_held(self) -> bool:
        return self.number != 0 and self.session.is_valid

    @property
    def guard(self) -> v1.Precondition:
        """A commit with this precondition is refused with LOCK_NOT_HELD once the lock is lost."""
        return v1.Precondition(lock=v1.Precondition.LockHeld(
            namespace=self._request.namespace, key=self._request.key, lock_number=self.number))

    def set_value(self, value: bytes) -> None:
        """The number stays."""
        self._loop.run(self._set_value(value))

    async def set_value_async(self, value: bytes) -> None:
        await self._loop.run_async(self._set_value(value))

    async def _set_value(self, value: bytes) -> None:
        put = v1.PutEntryRequest(namespace=self._request.namespace, key=self._request.key, value=value,
                                 session_id=self.session.id)
        await self._client._call(Methods.commit, v1.CommitRequest(preconditions=[self.guard],
                                                                  operations=[v1.Operation(put_entry=put)]))

    async def _started(self) -> None:
        await self._changed.until(lambda: self._is_over)
        self._check()

    async def _run(self) -> None:
        deadline = time.monotonic() + self._timeout
        await self.session._enter()  # a cluster that is not there at all is an error, not a wait
        while True:
            try:
                self.number = await self._ask(deadline)
            except CallError as error:
                if error.reason == "SESSION_EXPIRED":
                    self.session._is_lost = True
                elif error.reason and error.retry == "no" or error.is_permanent or time.monotonic() >= deadline:
                    raise
            if self.is_held:
                return
            self.number = 0
            if time.monotonic() >= deadline:
                raise TimeoutError(f"the lock {self._request.key!r} was not free within {self._timeout:g} s")

    async def _ask(self, deadline: float) -> int:
        if not self.session.is_valid:  # its place in the queue went with it
            await self.session._exit(True)
            self.session = self._new_session()
            await self.session._enter()
        wait = min(max(deadline - time.monotonic(), 0), MAX_PARKED_S)
        self._request.session_id = self.session.id
        self._request.wait_timeout.FromMilliseconds(math.ceil(wait * 1000))
        timeout = wait + ANSWER_S if wait else None
        return (await self._client._call(Methods.acquire_lock, self._request, timeout=timeout)).lock_number

    async def _finish(self, failed: bool) -> None:
        assert self._task is not None
        self._task.cancel()  # or it would open another session
        await self.session._exit(failed)


class Leader(NamedTuple):
    value: bytes = b""
    number: int = 0  # of its lock; 0: nobody leads

    def __bool__(self) -> bool:
        return self.number != 0


class Election(Feed[Leader]):
    """A lock whose value says who leads. Inside its own `with` block, iteration tells who leads, then each change."""

    def __init__(self, client: BaseClient, key: str, *, namespace: str = "") -> None:
        super().__init__(client._loop)
        self._client, self._namespace, self._key = client, namespace, key
        only = v1.SubscribeFilter(kinds=["entry"], entries=[v1.EntryRange(namespace=namespace, prefix=key, exact=True)])
        self._watch = Watch(client, v1.SubscribeRequest(filter=only))
        self._changed = self._watch._changed
        self._told: Leader | None = None

    def campaign(self, value: bytes, *, ttl: float = 10.0, timeout: float = math.inf) -> Lock:
        """The caller leads inside the `with` block of the result."""
        return Lock(self._client, self._key, namespace=self._namespace, value=value, ttl=ttl, timeout=timeout)

    def leader(self) -> Leader:
        return self._loop.run(self._leader())

    async def leader_async(self) -> Leader:
        return await self._loop.run_async(self._leader())

    async def _leader(self) -> Leader:
        try:
            request = v1.GetEntryRequest(namespace=self._namespace, key=self._key)
            entry = (await self._client._call(Methods.get_entry, request)).entry
        except CallError as error:
            if error.reason == "UNKNOWN_KEY":
                return Leader()
            raise
        return Leader(entry.value, entry.lock_number) or Leader()

    async def _run(self) -> None:
        await self._watch._enter()
        try:
            await self._changed.until(lambda: self._watch._is_over)
        finally:
            await self._watch._exit(False)
        self._watch._check()

    def _has_more(self) -> bool:
        return self._watch._has_more()

    def _take(self) -> Leader | None:
        if self._watch._take() is None:
            return None
        snapshot = self._watch.snapshot()
        entry = snapshot.entries.get(self._key) or snapshot.namespace_entries.get((self._namespace, self._key))
        leader = Leader(entry.value, entry.lock_number) if entry and entry.lock_number else Leader()
        told, self._told = self._told, leader
        return None if leader == told else leader
