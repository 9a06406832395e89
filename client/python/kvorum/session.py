"""A session with a time to live (TTL), which owns ephemeral entries and locks."""
import asyncio
import math
import threading
import time

from . import v1
from .client import BaseClient
from .clock import now
from .errors import CallError, Failure, classify
from .loop import Scope, seconds
from .methods import Methods
from .outage import log
from .session_state import SessionState, StateCallback, StateListener

SUSPENDED_SHARE = 0.5  # of the TTL
TRUSTED_SHARE = 0.9  # of the TTL; the rest allows for clocks that run at different rates
MIN_RENEWAL_S, MAX_RENEWAL_S = 0.3, 3.0  # for one attempt
RETRY_S = 0.05
MAX_RELEASE_S = 5.0  # closing the client during an outage must not block for a long call timeout
LOOK_S = 0.2  # the loop's timers stand still while the machine sleeps


class Session(Scope):
    """Is renewed in the background while it is open. Entries put with its `id` are deleted when it ends. Thread-safe.

    ttl: seconds for which the cluster keeps the session without a renewal, 1 to 3,600.
    on_state: called on a separate thread when the session is suspended, connected again, or lost.
    """

    def __init__(self, client: BaseClient, *, ttl: float = 10.0, description: str = "",
                 on_state: StateCallback | None = None) -> None:
        super().__init__(client._loop)
        self._client, self._ttl = client, seconds("ttl", ttl)
        self._request = v1.OpenSessionRequest(description=description)
        self._request.ttl.FromMilliseconds(int(ttl * 1000))
        self._open_timeout = client.timeout
        self._listener = StateListener(self._loop, on_state)
        self._id = ""
        self._sent = -math.inf  # when the last confirmed renewal was sent
        self._final: SessionState | None = None
        self._reported = SessionState.CONNECTED
        self._problem = "no renewal was confirmed in time"

    @property
    def id(self) -> str:
        """Raises RuntimeError before the session is open, because an empty id would make an entry permanent."""
        if not self._id:
            raise RuntimeError("the session has no id yet: use it in a `with` block, or call open() first")
        return self._id

    @property
    def state(self) -> SessionState:
        """Reads the clock, so the result is correct immediately after a pause of the process."""
        if self._sent == -math.inf:
            return SessionState.CLOSED
        age = now() - self._sent
        if (age >= TRUSTED_SHARE * self._ttl or self._is_over or self._loop.is_inherited) and self._final is None:
            self._final = SessionState.LOST
        return self._final or (SessionState.SUSPENDED if age >= SUSPENDED_SHARE * self._ttl else SessionState.CONNECTED)

    @property
    def is_valid(self) -> bool:
        """Whether the session cannot have expired yet. Once false for an opened session, it stays false."""
        return self.state in (SessionState.CONNECTED, SessionState.SUSPENDED)

    def wait_lost(self, timeout: float = math.inf) -> bool:
        """Waits until `is_valid` is false. Returns False if `timeout` seconds pass first."""
        return self._loop.run_or(True, self._wait_lost(timeout))

    async def wait_lost_async(self, timeout: float = math.inf) -> bool:
        return await self._loop.run_or_async(True, self._wait_lost(timeout))

    async def _wait_lost(self, timeout: float) -> bool:
        return await self._changed.until(lambda: not self.is_valid, time.monotonic() + timeout)

    def _attach(self, listener: StateListener) -> None:
        """Reports the current state, and all later changes, to `listener`."""
        self._listener = listener
        listener.report(self.state)

    def _report(self) -> None:
        if (state := self.state) is not self._reported:
            self._reported = state
            if state in (SessionState.SUSPENDED, SessionState.LOST):
                log.warning("session %s is %s: %s", self._id, state.value, self._problem)
            self._listener.report(state)
            self._changed.notify()

    def _lose(self, problem: str) -> None:
        if self.is_valid:
            self._final, self._problem = SessionState.LOST, problem
        self._report()

    async def _started(self) -> None:
        await self._changed.until(lambda: self.is_valid or self._is_over)
        self._loop.check_open()
        self._check()

    async def _run(self) -> None:
        await self._open()
        self._changed.notify()
        renewals = asyncio.create_task(self._keep())
        try:
            while self.is_valid and not renewals.done():
                self._report()
                await asyncio.wait([renewals], timeout=min(LOOK_S, self._sent + TRUSTED_SHARE * self._ttl - now()))
            self._lose(self._problem)
        finally:
            renewals.cancel()

    async def _open(self) -> None:
        sent = now()
        deadline = sent + self._open_timeout
        opened = await self._client._call(Methods.open_session, self._request, timeout=self._open_timeout)
        self._id = opened.session_id
        while now() - sent > self._ttl / 3:  # a slow open, as during an election, has used up much of the TTL
            sent = now()
            await self._renew(max(deadline - sent, MIN_RENEWAL_S))
        self._sent = sent

    async def _renew(self, timeout: float) -> None:
        await self._client._call(Methods.renew_session, v1.RenewSessionRequest(session_id=self._id), timeout=timeout,
                                 attempt_s=self._ttl / 3)

    async def _keep(self) -> None:
        while True:
            while (wait := self._sent + self._ttl / 3 - now()) > 0:
                await asyncio.sleep(min(wait, LOOK_S))
            sent = now()
            try:
                await self._renew(min(max(self._ttl / 10, MIN_RENEWAL_S), MAX_RENEWAL_S))
            except CallError as error:
                self._problem = str(error)
                if classify(error) is Failure.OUTDATED:
                    return
                await asyncio.sleep(RETRY_S)
                continue
            if not self.is_valid:
                return
            self._sent = sent

    async def _on_client_close(self, closer: threading.Thread) -> None:
        """Tells the owner that the session is lost before its locks pass to the next holders."""
        self._lose("its client was closed")
        await self._listener.drain(closer, time.monotonic() + min(self._ttl, self._client.timeout))
        await self._exit(True, MAX_RELEASE_S)

    async def _finish(self, failed: bool) -> None:
        assert self._task is not None
        self._task.cancel()  # stops the renewals
        if self.state is not SessionState.LOST:
            self._final = SessionState.CLOSED
        self._report()
        if not self._id:
            return
        timeout = min(self._ttl, self._client.timeout) if self._sent > -math.inf else MIN_RENEWAL_S  # owns nothing yet
        try:
            await self._client._call(Methods.close_session, v1.CloseSessionRequest(session_id=self._id),
                                     timeout=timeout)
        except CallError as error:
            log.warning("cannot close session %s, so it remains until it expires: %s", self._id, error)
