"""An entry that exists while its process is running, as a service registry needs."""
import asyncio
import contextlib

from .client import BaseClient
from .entries import put_request
from .errors import CallError
from .loop import Scope, seconds
from .methods import Methods
from .outage import OutageLog
from .retry import backoff
from .session import Session
from .session_state import SessionState, StateCallback, StateListener
from .snapshot import copy_of


class EphemeralEntry(Scope):
    """Exists while this object is open. If its session is lost, it is written again with a new one. Thread-safe.

    Opening raises CallError if the first write fails. Use a key that no other process writes.

    ttl: seconds for which the entry outlives a process that has crashed or is unreachable.
    on_state: called on a separate thread with SUSPENDED, LOST, and CONNECTED once the entry exists again.
    """

    def __init__(self, client: BaseClient, key: str, value: bytes | str = b"", *, namespace: str = "",
                 ttl: float = 10.0, on_state: StateCallback | None = None) -> None:
        super().__init__(client._loop)
        self._client, self._ttl = client, seconds("ttl", ttl)
        self._request = put_request(namespace, key, value)
        self._listener = StateListener(self._loop, on_state)
        self._writing = asyncio.Lock()  # keeps a registration from overwriting a newer value
        self._session = Session(client, ttl=ttl)  # the latest, in which the entry may not be written yet
        self._owner: Session | None = None  # the latest in which it was written

    @property
    def state(self) -> SessionState:
        return SessionState.CLOSED if self._owner is None or self._is_over else self._owner.state

    def set_value(self, value: bytes | str) -> None:
        """Changes the value, also for later registrations. Raises CallError while the state is LOST."""
        self._loop.run(self._set_value(value))

    async def set_value_async(self, value: bytes | str) -> None:
        await self._loop.run_async(self._set_value(value))

    async def _set_value(self, value: bytes | str) -> None:
        self._check()
        request = put_request(self._request.namespace, self._request.key, value)
        async with self._writing:
            request.session_id = (self._owner or self._session).id
            await self._client._call(Methods.put_entry, request)
            self._request = request

    async def _started(self) -> None:
        await self._changed.until(lambda: self._owner or self._is_over)
        self._check()

    async def _run(self) -> None:
        await self._register()
        outage = OutageLog(f"register the entry {self._request.key!r}")
        while True:
            while not await self._session._wait_lost(self._ttl / 3):
                await self._restore_if_deleted()
            for pause in backoff(0.05, 1.0):
                await self._session._exit(True)
                self._session = Session(self._client, ttl=self._ttl)
                try:
                    await self._register()
                    break
                except CallError as error:
                    outage.failed(error)
                await asyncio.sleep(pause)
            outage.succeeded()

    async def _restore_if_deleted(self) -> None:
        """A conditional write needs no permission to read. It fails, and appends nothing, if the key exists."""
        async with self._writing:
            request = copy_of(self._request)
            request.expected_version = 0
            with contextlib.suppress(CallError):
                await self._client._call(Methods.put_entry, request, timeout=1.0)

    async def _register(self) -> None:
        await self._session._enter()
        async with self._writing:
            self._request.session_id = self._session.id
            await self._client._call(Methods.put_entry, self._request)
            self._owner = self._session
        self._session._attach(self._listener)
        self._changed.notify()

    async def _finish(self, failed: bool) -> None:
        assert self._task is not None
        self._task.cancel()  # otherwise it would register again
        await self._session._exit(failed)
