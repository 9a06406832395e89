"""Learns the addresses of the voters that are not configured."""
import asyncio
import time
from typing import Awaitable, Callable

from . import v1
from .connection import Connection
from .errors import CallError
from .fork import delay_forks

SEARCH_INTERVAL_S = 10.0
TIMEOUT_S = 1.0


def _identity_of(cluster: v1.DescribeClusterResponse) -> tuple[str, int]:
    return cluster.header.cluster_id, cluster.header.committed.generation


class MemberFinder:
    """An address counts only after it has answered for the same cluster and generation, so one that is unreachable
    from here delays no call. Used on the loop only.

    on_replaced: called with a configured endpoint at which the cluster or its generation has changed.
    """

    def __init__(self, configured: list[str], connect: Callable[[str, float], Awaitable[Connection]],
                 on_replaced: Callable[[str], None]) -> None:
        self._configured, self._connect, self._on_replaced = configured, connect, on_replaced
        self._identity: tuple[str, int] | None = None
        self._next_search = 0.0
        self._task: asyncio.Task[None] | None = None
        self.candidates = configured  # the configured endpoints and then the learned ones

    def refresh_if_due(self) -> None:
        """Starts a search in the background, unless the last one is recent."""
        if time.monotonic() >= self._next_search and (self._task is None or self._task.done()):
            self._next_search = time.monotonic() + SEARCH_INTERVAL_S
            self._task = asyncio.create_task(self._search())
            delay_forks(self._task)

    async def _search(self) -> None:
        for endpoint in self.candidates:
            cluster = await self._describe(endpoint)
            if cluster is not None and (endpoint in self._configured or _identity_of(cluster) == self._identity):
                if self._identity not in (None, _identity_of(cluster)):
                    self._on_replaced(endpoint)
                self._identity = _identity_of(cluster)
                self.candidates = self._configured + await self._verify_voters(cluster)
                return

    async def _verify_voters(self, cluster: v1.DescribeClusterResponse) -> list[str]:
        if sum(node.voter for node in cluster.controllers) <= len(self._configured):
            return []
        verified, seen, nodes = [], {"", *self._configured}, list(cluster.controllers)
        while nodes:
            if (node := nodes.pop()).voter and node.client_endpoint not in seen:
                seen.add(node.client_endpoint)
                there = await self._describe(node.client_endpoint)
                if there is not None and _identity_of(there) == self._identity:
                    verified.append(node.client_endpoint)
                    nodes += there.controllers  # a follower may know only the leader's address
        return sorted(verified)

    async def _describe(self, endpoint: str) -> v1.DescribeClusterResponse | None:
        deadline = time.monotonic() + TIMEOUT_S
        try:
            connection = await self._connect(endpoint, deadline)
            answer = await connection.call("/kvorum.v1.QuorumService/DescribeCluster", b"", deadline)
        except CallError:
            return None
        cluster: v1.DescribeClusterResponse = v1.DescribeClusterResponse.FromString(answer)
        return cluster
