"""Combines a broker's session with its copy of the metadata."""
import asyncio

from . import v1
from .broker_session import BrokerSession
from .errors import ApplyError
from .snapshot import Changes
from .watch import Watch


class Broker(Watch):
    """A Watch that runs `session`, and acknowledges each step when its reader asks for the next.

    Iteration ends when the session has shut down, and raises CallError if the broker is permanently
    refused. Leaving the `with` block shuts down gracefully, and acknowledges the last step unless
    an exception was raised.
    """

    def __init__(self, session: BrokerSession, request: v1.SubscribeRequest | None = None) -> None:
        super().__init__(session._client, request)
        self.session = session
        self.subscription._request.broker_id = session.broker_id
        self.subscription._broker_epoch = lambda: session.epoch
        self._unacknowledged: v1.Position | None = None

    def reject(self, message: str) -> None:
        """Reports that the current step cannot be applied. It is not acknowledged, and waiting
        writes receive `message`.
        """
        self._unacknowledged = None
        self.session.set_rejected(self.position.offset - 1, message)

    def _acknowledge(self) -> None:
        if self._unacknowledged is not None:
            self.session.set_applied(self._unacknowledged)
            self._unacknowledged = None

    def _take(self) -> Changes | None:
        self._acknowledge()
        try:
            changes = super()._take()
        except ApplyError as error:
            self.session.set_rejected(error.offset, str(error))
            raise
        self._unacknowledged = None if changes is None else changes.position
        return changes

    async def _started(self) -> None:
        await self.session._enter()

    async def _run(self) -> None:
        session, subscription = self.session, self.subscription
        await session._changed.until(lambda: session.epoch >= 0 or session._is_over)
        session._check()
        await subscription._enter()
        try:
            assert session._task is not None and subscription._task is not None
            await asyncio.wait([session._task, subscription._task], return_when=asyncio.FIRST_COMPLETED)
        finally:
            await subscription._exit(False)
        session._check()
        subscription._check()

    async def _finish(self, failed: bool) -> None:
        if not failed:
            self._acknowledge()
        await self.session._exit(failed)
