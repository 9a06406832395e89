"""The node's side of ClaimPartitions. It uses no threads and reads no clock, so tests can replay transcripts on it."""
import dataclasses
import itertools
import math
from typing import Iterable

from . import v1
from .grant import Grant, Shard
from .partition_table import PartitionTable, Report, ShardSets
from .session import TRUSTED_SHARE

MIN_PATIENCE_S, MAX_PATIENCE_S = 0.5, 3.0  # for a controller that usually answers at once


@dataclasses.dataclass(frozen=True)
class LeaseTerms:
    """The arguments of Node with these names. Times are in seconds."""

    topics: frozenset[str]
    lease: float
    prepare_timeout: float
    stop_timeout: float
    capacity: float = 0


@dataclasses.dataclass
class Renewal:
    """One call. The caller sets the request's broker id, epoch, capacity and load."""

    number: int
    sent: float
    report: Report
    request: v1.ClaimPartitionsRequest


def _partition_sets(shards: Iterable[Shard]) -> list[v1.PartitionSet]:
    groups = itertools.groupby(sorted(shards), lambda shard: (shard.topic, shard.partition_count))
    return [v1.PartitionSet(topic=topic, partition_count=count, partition_indexes=[each.partition for each in group])
            for (topic, count), group in groups]


def _shard_sets(sets: Iterable[v1.PartitionSet]) -> ShardSets:
    return {(each.topic, each.partition_count): set(each.partition_indexes) for each in sets}


class LeaseState:
    """Builds the requests, and applies the responses to a PartitionTable. Several calls can be open at once.

    Owned by LeaseKeeper, which changes it only under the lock of the node's Ownership.
    """

    def __init__(self, terms: LeaseTerms) -> None:
        self._terms = terms
        self._sent_count = self._applied_number = self._highest_token = 0
        self._lease_end: float | None = None  # by the last answer, or else by the first call
        self._ready_until = -math.inf
        self._is_proven = self._is_failing = False  # by the last answer
        self._waiting_since = math.inf  # the first call since the last answer
        self._last_wait = 0.0
        self._release_at = math.inf  # when a stopping node no longer waits for its successors
        self._has_released_all = False

    @property
    def is_stopping(self) -> bool:
        return self._release_at < math.inf

    def is_ready(self, table: PartitionTable, now: float) -> bool:
        return self._is_active(now) and (not self._is_failing or table.has_open_grant)

    def is_proven(self, table: PartitionTable, now: float) -> bool:
        return self._is_active(now) and (self._is_proven or table.has_open_grant)

    def patience(self, now: float) -> float:
        """Returns how long a call can be unanswered before the node looks for another leader.

        A leader that has answered slowly is given more time, because a second call would only add to its queue.
        """
        lease = self._terms.lease
        usual = min(max(lease / 6, MIN_PATIENCE_S), MAX_PATIENCE_S)
        is_outage = now - self._waiting_since >= lease  # it is too late to save the lease
        return max(usual, min(2 * self._last_wait, lease / 2), lease / 3 if is_outage else 0)

    def has_left(self, now: float) -> bool:
        """Whether a stopping node has released all claims, or its lease has ended."""
        return self.is_stopping and (self._has_released_all or self._lease_end is None or now >= self._lease_end)

    def leave(self, now: float) -> None:
        """Begins to hand the partitions over."""
        self._release_at = min(self._release_at, now + self._terms.stop_timeout)

    def begin(self, table: PartitionTable, now: float) -> Renewal | None:
        """Returns None if the node is stuck. It then lets its lease expire, so that others take over."""
        terms = self._terms
        table.lose_if_expired(now)
        if table.is_stuck(terms.lease, now):
            return None
        self._lease_end = self._lease_end or now + terms.lease
        self._waiting_since = min(self._waiting_since, now)
        self._sent_count += 1
        report = table.report(terms.lease, terms.prepare_timeout, now)
        progress = v1.NodeProgress(
            opening_tokens=report.opening, closing_tokens=report.closing, stalled_tokens=report.stalled,
            is_blocked=report.is_blocked, ready=_partition_sets(report.ready),
            declined=_partition_sets(report.declined_shards), is_stopping=self.is_stopping,
            accepts_standbys=True, prepared_standbys=_partition_sets(report.standbys))
        request = v1.ClaimPartitionsRequest(
            topics=terms.topics if now < self._release_at else (), held_tokens=report.held,
            declined_tokens=report.declined_tokens, highest_token=self._highest_token, progress=progress)
        request.lease.FromMilliseconds(round(terms.lease * 1000))
        return Renewal(self._sent_count, now, report, request)

    def apply(self, renewal: Renewal, response: v1.ClaimPartitionsResponse, table: PartitionTable, now: float) -> bool:
        """Returns True if there is already something new to report."""
        if renewal.number <= self._applied_number:
            return False
        self._applied_number, request = renewal.number, renewal.request
        self._last_wait, self._waiting_since = now - min(self._waiting_since, renewal.sent), math.inf
        table.lose_if_expired(now)  # a late renewal must not revive a grant
        table.acknowledge(renewal.report)
        revoked = set(response.revoked_tokens)
        self._update_grants(request.highest_token, response, revoked, table)
        has_released_some = table.set_revoked(revoked, now) < len(revoked)
        table.set_incoming(_shard_sets(response.incoming), _shard_sets(response.standby))
        table.valid_until = renewal.sent + TRUSTED_SHARE * self._terms.lease
        self._ready_until = -math.inf if response.is_fenced else table.valid_until
        self._is_proven = response.is_proven
        self._is_failing = response.is_failing
        table.lose_if_expired(now)
        self._lease_end = renewal.sent + self._terms.lease
        if request.progress.is_stopping and not response.is_handing_over:
            self._release_at = -math.inf
        self._has_released_all = not request.topics and not revoked
        return has_released_some or self._has_released_all or table.can_promote(now)

    def _is_active(self, now: float) -> bool:
        return now < self._ready_until and not self.is_stopping

    def _update_grants(self, highest_sent: int, response: v1.ClaimPartitionsResponse, revoked: set[int],
                       table: PartitionTable) -> None:
        ended, listed = revoked.difference(response.releasing_tokens), {claim.token for claim in response.granted}
        has_newer_grants = self._highest_token > highest_sent
        for claim in response.granted:
            if claim.token > self._highest_token and claim.token not in revoked:
                table.add(Grant(claim.topic, claim.partition_index, claim.token), claim.partition_count)
        self._highest_token = max([self._highest_token, *listed])
        table.end_claims(ended)
        if ended or has_newer_grants:
            # If a grant arrived after the request was sent, the response covers it only by listing it again.
            table.lose_if(lambda grant: grant.token in ended
                          or (grant.token > highest_sent and grant.token not in listed))
