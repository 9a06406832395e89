"""Renews a node's lease, and keeps its claims in step with the controller."""
import asyncio
import time
from typing import Iterator

from . import v1
from .client import BaseClient
from .clock import now
from .errors import CallError
from .lease_state import LeaseState, LeaseTerms, Renewal
from .loop import Signal
from .membership import Membership
from .methods import Methods
from .outage import OutageLog
from .ownership import Ownership
from .retry import backoff
from .witness import WitnessLink

FIRST_PAUSE_S, LONGEST_PAUSE_S = 0.004, 0.1  # between calls while the node waits for a claim
LONGEST_RETRY_S = 3.0  # after a failure; at most a third of the lease


class LeaseKeeper:
    """Sends the calls of a LeaseState on the client's loop. Thread-safe."""

    def __init__(self, client: BaseClient, membership: Membership, ownership: Ownership, terms: LeaseTerms,
                 witness: WitnessLink | None) -> None:
        self._client, self._membership, self._ownership, self._terms = client, membership, ownership, terms
        self._witness = witness
        self._changed = Signal(client._loop)
        self._is_due = False
        self.has_failed = False  # the controller then counts the stop as a crash
        self._state = LeaseState(terms)
        # Loop only.
        self._calls: set[asyncio.Task[float]] = set()
        self._pauses = backoff(FIRST_PAUSE_S, LONGEST_PAUSE_S)
        self._retries = self._first_retries()
        self._outage = OutageLog("renew the lease")

    @property
    def is_ready(self) -> bool:
        return self._ownership.check(self._state.is_ready)

    @property
    def is_proven(self) -> bool:
        return self._ownership.check(self._state.is_proven)

    def wake(self) -> None:
        """Makes the next call start as soon as possible."""
        if not self._is_due:
            self._is_due = True
            self._changed.notify()

    def leave(self) -> None:
        """Makes `run` return once all claims are released, or the lease has ended."""
        with self._ownership.change():
            self._state.leave(now())
        self.wake()

    def run(self) -> None:
        self._client._loop.run(self._run())

    async def _run(self) -> None:
        try:
            while not self._is_over():
                self._is_due = False
                pause = await self._step()
                await self._changed.until(lambda: self._is_due, time.monotonic() + pause)
        finally:
            for call in self._calls:
                call.cancel()

    def _is_over(self) -> bool:
        return self._state.has_left(now()) or (self._state.is_stopping and self._membership.epoch < 0)

    async def _step(self) -> float:
        """Starts a call, and waits a short time for it. Returns the pause before the next one."""
        for call in [call for call in self._calls if call.done()]:
            self._calls.remove(call)
            call.result()  # raises a permanent error that arrived late
        with self._ownership.change() as table:
            renewal = self._state.begin(table, now())
            loads = table.loads()
        if renewal is None:
            self._outage.failed("a callback has blocked the release of a partition for longer than the lease")
            return LONGEST_PAUSE_S
        if (epoch := self._membership.epoch) < 0:
            return await self._register()
        request = renewal.request
        request.broker_id, request.broker_epoch = self._membership.broker_id, epoch
        request.capacity = self._terms.capacity
        request.progress.has_failed = self.has_failed
        request.load.CopyFrom(v1.LoadReport(clock_ms=round(renewal.sent * 1000), tokens=loads, totals=loads.values()))
        call = asyncio.create_task(self._renew(renewal))
        self._calls.add(call)
        await asyncio.wait([call], timeout=self._state.patience(now()))
        if call.done():
            return call.result()
        # The leader may be frozen or only slow, so this call stays open while the next asks another controller.
        self._client._endpoints.avoid(self._client._endpoints.preferred())
        return 0

    async def _register(self) -> float:
        try:
            await self._membership.register()
        except CallError as error:
            return self._on_failure(error)
        return next(self._pauses)

    def _on_failure(self, error: CallError) -> float:
        if error.is_permanent:
            raise error
        self._outage.failed(error)
        return next(self._retries)

    def _first_retries(self) -> Iterator[float]:
        return backoff(FIRST_PAUSE_S, min(self._terms.lease / 3, LONGEST_RETRY_S))

    async def _renew(self, renewal: Renewal) -> float:
        request, lease = renewal.request, self._terms.lease
        timeout = min(max(lease, 1.0), 30.0)  # lets an invalid lease get its error, and limits the open calls
        try:
            response = await self._client._call(Methods.claim_partitions, request, timeout=timeout, attempt_s=timeout)
        except CallError as error:
            self._membership.note_renewal(request.broker_epoch, error)
            return self._on_failure(error)
        self._membership.note_renewal(request.broker_epoch, None)
        self._outage.succeeded()
        if self._witness is not None:
            self._witness.announce(response.header.cluster_id, request.broker_id, request.broker_epoch)
        self._retries = self._first_retries()
        with self._ownership.change() as table:
            if self._state.apply(renewal, response, table, now()):
                self.wake()
        if response.is_waiting or self._state.is_stopping:
            return next(self._pauses)
        self._pauses = backoff(FIRST_PAUSE_S, LONGEST_PAUSE_S)
        return renewal.sent + lease / 3 - now()
