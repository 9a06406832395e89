"""A session that any client keeps. client/SESSIONS.md has the rules."""
import asyncio
import contextlib
import math
import time

from . import v1
from .client import BaseClient
from .errors import CallError
from .loop import Scope, seconds
from .methods import Methods

TRUSTED_SHARE = 0.9  # of the time to live; the rest allows for clocks that run at different rates
MIN_RENEWAL_S, MAX_RENEWAL_S = 0.3, 3.0  # for one attempt
RETRY_S = 0.05
LOOK_S = 0.2  # the loop's timers stand still while the machine sleeps


def now() -> float:
    """Runs on while the machine sleeps, where the system has CLOCK_BOOTTIME."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else time.monotonic()


class Session(Scope):
    """Is opened, renewed and closed with its `with` block. Entries put with its `id` go when it ends. Thread-safe.

    ttl: seconds for which the cluster keeps it without a renewal, 1 to 3,600.
    """

    def __init__(self, client: BaseClient, *, ttl: float = 10.0, description: str = "") -> None:
        super().__init__(client._loop)
        self._client, self._ttl = client, seconds("ttl", ttl)
        self._request = v1.OpenSessionRequest(description=description)
        self._request.ttl.FromMilliseconds(int(ttl * 1000))
        self._sent = -math.inf  # when the last renewal that was answered was sent
        self._is_lost = False
        self.id = ""

    @property
    def is_valid(self) -> bool:
        """Whether the cluster must still keep it. Reads the clock; once false, it stays so."""
        if self._sent > -math.inf and now() >= self._sent + TRUSTED_SHARE * self._ttl:
            self._is_lost = True
        return self._sent > -math.inf and not self._is_lost and not self._is_over

    def wait_lost(self, timeout: float = math.inf) -> bool:
        """Waits until `is_valid` is false. Returns False if `timeout` seconds pass first."""
        return self._loop.run(self._wait_lost(timeout))

    async def wait_lost_async(self, timeout: float = math.inf) -> bool:
        return await self._loop.run_async(self._wait_lost(timeout))

    async def _wait_lost(self, timeout: float) -> bool:
        return await self._changed.until(lambda: not self.is_valid, time.monotonic() + timeout)

    async def _started(self) -> None:
        await self._changed.until(lambda: self.is_valid or self._is_over)
        self._check()

    async def _run(self) -> None:
        await self._open()
        self._changed.notify()
        renewals = asyncio.create_task(self._keep())
        try:
            while self.is_valid and not renewals.done():
                await asyncio.wait([renewals], timeout=min(LOOK_S, self._sent + TRUSTED_SHARE * self._ttl - now()))
        finally:
            renewals.cancel()

    async def _open(self) -> None:
        sent = now()
        self.id = (await self._client._call(Methods.open_session, self._request)).session_id
        while now() - sent > self._ttl / 3:  # an election has used up much of its time
            sent = now()
            await self._renew(self._client.timeout)
        self._sent = sent

    async def _renew(self, timeout: float) -> None:
        await self._client._call(Methods.renew_session, v1.RenewSessionRequest(session_id=self.id), timeout=timeout,
                                 attempt_s=self._ttl / 3)

    async def _keep(self) -> None:
        while True:
            while (wait := self._sent + self._ttl / 3 - now()) > 0:
                await asyncio.sleep(min(wait, LOOK_S))
            sent = now()
            try:
                await self._renew(min(max(self._ttl / 10, MIN_RENEWAL_S), MAX_RENEWAL_S))
            except CallError as error:
                if error.reason == "SESSION_EXPIRED":
                    return
                await asyncio.sleep(RETRY_S)
                continue
            if not self.is_valid:
                return
            self._sent = sent

    async def _finish(self, failed: bool) -> None:
        self._is_lost = True
        self._changed.notify()
        if self.id:
            with contextlib.suppress(CallError):  # it then runs out by itself
                await self._client._call(Methods.close_session, v1.CloseSessionRequest(session_id=self.id),
                                         timeout=min(self._ttl, self._client.timeout))
