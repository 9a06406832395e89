"""Distributed locks, and leader election on top of them."""
import asyncio
import contextlib
import dataclasses
import functools
import math
import threading
import time
from typing import Iterator, NamedTuple

from . import v1
from .client import BaseClient
from .entries import put_request, to_bytes
from .entry_watch import watch_request
from .errors import CallError, Failure, UnavailableTimeout, classify
from .loop import Feed, Scope
from .methods import Methods
from .outage import OutageLog
from .session import RETRY_S, Session
from .session_state import StateCallback, StateListener
from .snapshot import copy_of
from .watch import Watch

MAX_PARKED_S = 2.5  # of one call, so that a frozen leader is noticed
ANSWER_S = 1.0
MIN_CALL_S = 2.0  # a short wait for the lock must still leave time to connect


class _Acquisition(Scope):
    """One wait for a lock, and the time for which it is then held.

    It has a session of its own, so that a delayed request cannot take or release the lock of another acquisition.
    """

    def __init__(self, client: BaseClient, request: v1.AcquireLockRequest, ttl: float, timeout: float,
                 on_state: StateCallback | None) -> None:
        super().__init__(client._loop)
        if not timeout >= 0:
            raise ValueError(f"timeout is {timeout}: give seconds, 0 or more")
        self._client, self._request, self._ttl, self._timeout = client, request, ttl, timeout
        self._listener = StateListener(self._loop, on_state)
        self.session = Session(client, ttl=ttl)
        self.number = 0

    async def _started(self) -> None:
        await self._changed.until(lambda: self._is_over)
        self._check()
        if not self.number:
            raise RuntimeError(f"release() was called while waiting for the lock {self._request.key!r}")

    async def _run(self) -> None:
        deadline = time.monotonic() + self._timeout
        outage = OutageLog(f"request the lock {self._request.key!r}")
        while True:
            try:
                number = await self._ask(deadline)
            except CallError as error:
                self._on_failure(error, deadline)
                outage.failed(error)
                await asyncio.sleep(RETRY_S)
                continue
            outage.succeeded()
            if number and self.session.is_valid:
                self.number = number
                self.session._attach(self._listener)
                return
            if time.monotonic() >= deadline:
                raise TimeoutError(f"the lock {self._request.key!r} was not free within {self._timeout:g} s")

    def _on_failure(self, error: CallError, deadline: float) -> None:
        """Raises unless the request should be repeated."""
        failure = classify(error)
        if failure is Failure.OUTDATED:
            self.session._lose(str(error))
        elif failure is not Failure.TRANSIENT:
            raise error
        if time.monotonic() >= deadline:
            raise UnavailableTimeout(**dataclasses.asdict(error)) from None

    async def _ask(self, deadline: float) -> int:
        least = MIN_CALL_S if self._timeout else self._client.timeout
        if not self.session.is_valid:  # a lost session has also lost its place in the queue
            self.session._begin_exit(True)
            self.session = Session(self._client, ttl=self._ttl)
            self.session._open_timeout = min(max(deadline - time.monotonic(), least), self._client.timeout)
            await self.session._enter()
        wait = min(max(deadline - time.monotonic(), 0), MAX_PARKED_S)
        request = copy_of(self._request)
        request.session_id = self.session.id
        request.wait_timeout.FromMilliseconds(math.ceil(wait * 1000))
        response = await self._client._call(Methods.acquire_lock, request, timeout=max(wait + ANSWER_S, least))
        return response.lock_number

    async def _finish(self, failed: bool) -> None:
        assert self._task is not None
        self._task.cancel()  # otherwise it would open another session
        await self.session._exit(failed, None if self.number else ANSWER_S)


class Lock:
    """A lock that is granted in request order. Use `with`, or `acquire` and `release`. It is not reentrant.

    A lock can be lost while it is held, so guard writes with `guard` or `number`.

    value: the value of the entry `key` while the lock is held.
    timeout: seconds to wait, also through an outage, before `with` raises TimeoutError; 0 tries once.
    on_state: called on a separate thread when the held lock is suspended, connected again, or lost.
    """

    def __init__(self, client: BaseClient, key: str, *, namespace: str = "", value: bytes | str = b"",
                 ttl: float = 10.0, timeout: float = math.inf, on_state: StateCallback | None = None) -> None:
        self._client, self._timeout = client, timeout
        self._request = v1.AcquireLockRequest(namespace=namespace, key=key, value=to_bytes(value))
        self._create = functools.partial(_Acquisition, client, self._request, ttl, on_state=on_state)
        self._current = self._create(timeout)
        self._mutex = threading.Lock()
        self._is_in_use = False  # from the start of an acquisition to its release

    @property
    def session(self) -> Session:
        return self._current.session

    @property
    def number(self) -> int:
        """The fencing token, which is greater than that of every earlier holder; 0 until the lock is acquired."""
        return self._current.number

    @property
    def error(self) -> Exception | None:
        """Why the last acquisition failed."""
        return self._current.error

    @property
    def is_held(self) -> bool:
        return self.number != 0 and self.session.is_valid

    @property
    def guard(self) -> v1.Precondition:
        """A write with this precondition fails with LOCK_NOT_HELD once the lock is lost."""
        if not self.number:
            raise RuntimeError("the lock has no guard yet: use it in a `with` block, or call acquire() first")
        return v1.Precondition(lock=v1.Precondition.LockHeld(
            namespace=self._request.namespace, key=self._request.key, lock_number=self.number))

    def acquire(self, timeout: float | None = None) -> bool:
        """Returns False if another holder still has the lock after `timeout`, which defaults to the constructor's.

        Raises UnavailableTimeout if no leader answers by then.
        """
        with _unless_busy(), self._acquiring(timeout) as acquisition:
            acquisition.open()
            return True
        return False

    async def acquire_async(self, timeout: float | None = None) -> bool:
        with _unless_busy(), self._acquiring(timeout) as acquisition:
            await acquisition.open_async()
            return True
        return False

    def release(self) -> None:
        """Releases the lock, if it is held. It can then be acquired again."""
        self._detach().close()

    async def release_async(self) -> None:
        await self._detach().close_async()

    def set_value(self, value: bytes | str) -> None:
        """Changes the value of the lock's entry, and keeps the fencing token."""
        self._client._loop.run(self._set_value(value))

    async def set_value_async(self, value: bytes | str) -> None:
        await self._client._loop.run_async(self._set_value(value))

    async def _set_value(self, value: bytes | str) -> None:
        put = put_request(self._request.namespace, self._request.key, value)
        guard, put.session_id = self.guard, self.session.id
        await self._client._call(Methods.commit, v1.CommitRequest(preconditions=[guard],
                                                                  operations=[v1.Operation(put_entry=put)]))

    @contextlib.contextmanager
    def _acquiring(self, timeout: float | None) -> Iterator[_Acquisition]:
        self._client._loop.check_process()
        acquisition = self._create(self._timeout if timeout is None else timeout)
        with self._mutex:
            if self._is_in_use:
                raise RuntimeError("this Lock is already in use: release it first, or create one for each thread")
            self._current, self._is_in_use = acquisition, True
        try:
            yield acquisition
        except BaseException:
            with self._mutex:
                self._is_in_use &= self._current is not acquisition
            raise

    def _detach(self) -> _Acquisition:
        acquisition, self._is_in_use = self._current, False
        return acquisition

    def __enter__(self) -> "Lock":
        with self._acquiring(None) as acquisition:
            acquisition.open()
        return self

    def __exit__(self, *_: object) -> None:
        self.release()

    async def __aenter__(self) -> "Lock":
        with self._acquiring(None) as acquisition:
            await acquisition.open_async()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.release_async()


@contextlib.contextmanager
def _unless_busy() -> Iterator[None]:
    """Suppresses the TimeoutError which means that another holder has the lock."""
    try:
        yield
    except TimeoutError as error:
        if isinstance(error, CallError):
            raise


class Leader(NamedTuple):
    value: bytes = b""
    number: int = 0  # the fencing token; 0 if there is no leader

    def __bool__(self) -> bool:
        return self.number != 0


class Election(Feed[Leader]):
    """A lock whose value identifies the leader. Inside its own `with` block, iteration yields the
    current leader and then each change.
    """

    def __init__(self, client: BaseClient, key: str, *, namespace: str = "") -> None:
        super().__init__(client._loop)
        self._client, self._namespace, self._key = client, namespace, key
        self._watch = Watch(client, watch_request(v1.EntryRange(namespace=namespace, prefix=key, exact=True)))
        self._changed = self._watch._changed
        self._told: Leader | None = None

    def campaign(self, value: bytes | str, *, ttl: float = 10.0, timeout: float = math.inf,
                 on_state: StateCallback | None = None) -> Lock:
        """Returns the election's lock. The caller is the leader while it holds that lock."""
        return Lock(self._client, self._key, namespace=self._namespace, value=value, ttl=ttl, timeout=timeout,
                    on_state=on_state)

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
