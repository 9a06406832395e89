"""Renews a node's lease, and keeps its claims in step with the controller."""
import asyncio
import dataclasses
import itertools
import math
import time
from typing import Iterable

from . import v1
from .client import BaseClient
from .clock import now
from .errors import CallError
from .grant import Grant, Shard
from .loop import Signal
from .membership import Membership
from .methods import Methods
from .outage import OutageLog
from .ownership import Ownership, Renewal
from .partition_table import Report
from .retry import backoff
from .session import TRUSTED_SHARE

FIRST_PAUSE_S, LONGEST_PAUSE_S = 0.004, 0.1  # between calls while the node waits for a claim or a controller
MIN_CALL_S, MAX_CALL_S = 0.5, 3.0  # the wait for an answer before another call starts


@dataclasses.dataclass(frozen=True)
class LeaseTerms:
    """The arguments of Node with these names. Times are in seconds."""

    topics: frozenset[str]
    lease: float
    prepare_timeout: float
    stop_timeout: float


def _partition_sets(shards: Iterable[Shard]) -> list[v1.PartitionSet]:
    groups = itertools.groupby(sorted(shards), lambda shard: (shard.topic, shard.partition_count))
    return [v1.PartitionSet(topic=topic, partition_count=count, partition_indexes=[each.partition for each in group])
            for (topic, count), group in groups]


class LeaseKeeper:
    """Calls ClaimPartitions on the client's loop, and passes the results to `ownership`. Thread-safe."""

    def __init__(self, client: BaseClient, membership: Membership, ownership: Ownership, terms: LeaseTerms) -> None:
        self._client, self._membership, self._ownership, self._terms = client, membership, ownership, terms
        self._changed = Signal(client._loop)
        self._is_due = self._is_stopping = False
        self._release_at = math.inf  # when a stopping node no longer waits for its successors
        self._ready_until = -math.inf
        # Loop only.
        self._calls: set[asyncio.Task[float]] = set()
        self._sent_count = self._applied_number = self._highest_token = 0
        self._lease_end: float | None = None  # by the last answer, or else by the first call
        self._has_left = False
        self._pauses = backoff(FIRST_PAUSE_S, LONGEST_PAUSE_S)
        self._outage = OutageLog("renew the lease")

    @property
    def is_ready(self) -> bool:
        return now() < self._ready_until and not self._is_stopping

    def wake(self) -> None:
        """Makes the next call start as soon as possible."""
        if not self._is_due:
            self._is_due = True
            self._changed.notify()

    def leave(self) -> None:
        """Makes `run` return once all claims are released, or the lease has ended."""
        self._is_stopping, self._release_at = True, now() + self._terms.stop_timeout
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
        has_expired = self._lease_end is not None and now() >= self._lease_end
        return self._is_stopping and (self._has_left or has_expired or self._membership.epoch < 0)

    async def _step(self) -> float:
        """Starts a call, and waits a short time for it. Returns the pause before the next one."""
        for call in [call for call in self._calls if call.done()]:
            self._calls.remove(call)
            call.result()  # raises a permanent error that arrived late
        report = self._ownership.report(self._terms.lease, self._terms.prepare_timeout)
        if report.is_stuck:
            self._outage.failed("a callback has blocked the release of a partition for longer than the lease")
            return LONGEST_PAUSE_S
        if self._membership.epoch < 0:
            return await self._register()
        call = asyncio.create_task(self._renew(self._request_for(report), report))
        self._calls.add(call)
        await asyncio.wait([call], timeout=min(max(self._terms.lease / 6, MIN_CALL_S), MAX_CALL_S))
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
        return next(self._pauses)

    def _request_for(self, report: Report) -> v1.ClaimPartitionsRequest:
        progress = v1.NodeProgress(
            opening_tokens=report.opening, closing_tokens=report.closing, stalled_tokens=report.stalled,
            is_blocked=report.is_blocked, ready=_partition_sets(report.ready),
            declined=_partition_sets(report.declined_shards), is_stopping=self._is_stopping)
        request = v1.ClaimPartitionsRequest(
            broker_id=self._membership.broker_id, broker_epoch=self._membership.epoch,
            topics=self._terms.topics if now() < self._release_at else (), held_tokens=report.held,
            declined_tokens=report.declined_tokens, highest_token=self._highest_token, progress=progress)
        request.lease.FromMilliseconds(round(self._terms.lease * 1000))
        return request

    async def _renew(self, request: v1.ClaimPartitionsRequest, report: Report) -> float:
        self._sent_count += 1
        number, sent, lease = self._sent_count, now(), self._terms.lease
        self._lease_end = self._lease_end or sent + lease
        timeout = min(max(lease, 1.0), 30.0)  # lets an invalid lease get its error, and limits the open calls
        try:
            response = await self._client._call(Methods.claim_partitions, request, timeout=timeout, attempt_s=timeout)
        except CallError as error:
            self._membership.note_renewal(request.broker_epoch, error)
            return self._on_failure(error)
        if number < self._applied_number:
            return 0
        self._applied_number, self._lease_end = number, sent + lease
        self._membership.note_renewal(request.broker_epoch, None)
        self._outage.succeeded()
        self._apply(request, response, report, sent + TRUSTED_SHARE * lease)
        if response.is_waiting or self._is_stopping:
            return next(self._pauses)
        self._pauses = backoff(FIRST_PAUSE_S, LONGEST_PAUSE_S)
        return sent + lease / 3 - now()

    def _apply(self, request: v1.ClaimPartitionsRequest, response: v1.ClaimPartitionsResponse, report: Report,
               valid_until: float) -> None:
        revoked, listed = set(response.revoked_tokens), {claim.token for claim in response.granted}
        ended, highest_sent = revoked.difference(response.releasing_tokens), request.highest_token
        granted = [(Grant(claim.topic, claim.partition_index, claim.token), claim.partition_count)
                   for claim in response.granted if claim.token > self._highest_token and claim.token not in revoked]
        may_lose = bool(ended) or self._highest_token > highest_sent
        self._highest_token = max([self._highest_token, *listed])
        incoming = {(each.topic, each.partition_count): set(each.partition_indexes) for each in response.incoming}

        def is_lost(token: int) -> bool:
            # If a grant arrived after the request was sent, the response covers it only by listing it again.
            return token in ended or (token > highest_sent and token not in listed)

        has_news = self._ownership.renew(
            Renewal(report, valid_until, is_lost if may_lose else None, revoked, granted, incoming))
        self._ready_until = -math.inf if response.is_fenced else valid_until
        if request.progress.is_stopping and not response.is_handing_over:
            self._release_at = -math.inf
        self._has_left = not request.topics and not revoked
        if has_news or self._has_left:
            self.wake()
