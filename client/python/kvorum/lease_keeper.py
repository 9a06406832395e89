"""Renews a node's lease, and keeps its claims in step with the controller."""
import math
import threading
import time

from . import v1
from .broker_session import BrokerSession
from .errors import CallError
from .methods import Methods
from .outage import OutageLog
from .ownership import Grant, Ownership
from .retry import backoff
from .session import TRUSTED_SHARE, now

FIRST_PAUSE_S, LONGEST_PAUSE_S = 0.004, 0.1  # between calls during a hand-over or an outage
MIN_CALL_S = 0.5


class LeaseKeeper:
    """Calls ClaimPartitions on the thread that calls `run`, and passes the results to `ownership`. Thread-safe."""

    def __init__(self, session: BrokerSession, ownership: Ownership, topics: frozenset[str], lease: float) -> None:
        self._session, self._ownership, self._topics, self._lease = session, ownership, topics, lease
        self._is_due = threading.Event()
        self._declined: set[int] = set()
        self._leave_by = math.inf
        self._highest_token = 0
        self._pauses = backoff(FIRST_PAUSE_S, LONGEST_PAUSE_S)
        self._outage = OutageLog("renew the lease")

    def wake(self) -> None:
        """Makes the next call start immediately."""
        self._is_due.set()

    def decline(self, token: int) -> None:
        self._declined.add(token)

    def leave(self) -> None:
        """Makes `run` return once all claims are released, or the lease has ended."""
        self._topics, self._leave_by = frozenset(), time.monotonic() + self._lease
        self.wake()

    def run(self) -> None:
        while (pause := self._synchronize()) is not None:
            self._is_due.wait(pause)
            self._is_due.clear()
            if not self._topics and (time.monotonic() >= self._leave_by or self._session.epoch < 0):
                return

    def _next_request(self) -> v1.ClaimPartitionsRequest:
        held, declined = self._ownership.held_tokens(), self._declined.copy()
        request = v1.ClaimPartitionsRequest(
            broker_id=self._session.broker_id, broker_epoch=self._session.epoch, topics=self._topics,
            held_tokens=held - declined, declined_tokens=declined, highest_token=self._highest_token)
        request.lease.FromMilliseconds(round(self._lease * 1000))
        return request

    def _synchronize(self) -> float | None:
        """Makes one call. Returns the time until the next, or None if there is none."""
        client, request = self._session._client, self._next_request()
        # A stuck node lets its lease expire, so that other nodes can take over.
        if request.broker_epoch < 0 or self._ownership.is_stuck(self._lease):
            return next(self._pauses)
        sent = now()
        try:
            # The timeout is short, so that a frozen leader leaves time to find its successor.
            response = client._loop.run(client._call(Methods.claim_partitions, request,
                                                     timeout=max(self._lease / 6, MIN_CALL_S)))
        except CallError as error:
            if error.is_permanent:
                raise
            self._outage.failed(error)
            return next(self._pauses)
        self._outage.succeeded()
        self._apply(response, sent)
        self._declined.difference_update(request.declined_tokens)
        if response.is_waiting or response.revoked_tokens:
            return next(self._pauses)
        self._pauses = backoff(FIRST_PAUSE_S, LONGEST_PAUSE_S)
        return self._lease / 3 if request.topics else None

    def _apply(self, response: v1.ClaimPartitionsResponse, sent: float) -> None:
        revoked = set(response.revoked_tokens)
        if response.granted:
            self._highest_token = response.granted[-1].token
        granted = [Grant(claim.topic, claim.partition_index, claim.token)
                   for claim in response.granted if claim.token not in revoked]
        self._ownership.update(lambda grant: grant.token in revoked, granted, sent + TRUSTED_SHARE * self._lease)
