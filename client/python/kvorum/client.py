"""Calls to the active controller."""
import asyncio
import os
from typing import Any, Callable, Coroutine, TypeVar

from . import entries, stored, v1
from .batch_watch import BatchWatch
from .caller import Caller
from .entry_watch import EntryWatch
from .methods import Awaiting, Blocking, Method, Request, Response
from .tls import Tls
from .transaction import Committed, Transaction, delete_range

C = TypeVar("C", bound="BaseClient")


class BaseClient(Caller):
    """Finds the leader, follows leader changes, and retries when that is safe. Thread-safe.

    endpoints: "host:port,host:port", or a list of them.
    cluster_id: added to requests that have none, so that another cluster refuses them.
    timeout: seconds for a call with all its attempts.
    reads_own_writes: CONSISTENCY_LOCAL reads reflect this client's earlier writes and reads.
    channel_options: gRPC channel arguments, which take precedence over the client's own.
    discovers_members: also use the voters that are missing from `endpoints`.
    batching: combine puts, deletes, commits and gets into fewer gRPC calls while four or more overlap.
    """

    put = entries.Operation(entries.put)
    get = entries.Operation(entries.get)
    delete = entries.Operation(entries.delete)
    delete_prefix = entries.Operation(entries.delete_prefix)
    delete_range = entries.Operation(delete_range)
    list = entries.Operation(entries.list_prefix)
    stat = entries.Operation(stored.stat)
    get_many = entries.Operation(stored.get_many)
    scan = entries.Operation(stored.scan)
    count = entries.Operation(stored.count)

    @classmethod
    def from_environment(cls: type[C], **options: Any) -> C:
        """Takes `endpoints` from KVORUM_ENDPOINTS and `tls` from KVORUM_TLS_DIRECTORY, unless `options` has them.

        A variable that is unset or empty leaves the constructor's default.
        """
        if endpoints := os.environ.get("KVORUM_ENDPOINTS"):
            options.setdefault("endpoints", endpoints)
        if directory := os.environ.get("KVORUM_TLS_DIRECTORY"):
            options.setdefault("tls", Tls(directory))
        return cls(**options)

    def watch(self, key: str | None = None, *, prefix: str | None = None, namespace: str = "") -> EntryWatch:
        """Returns the put and delete events of one key, or of all keys under a prefix, for `for` or `async for`."""
        if (key is None) == (prefix is None) or key == "":
            raise ValueError("pass either a non-empty key or a prefix to watch()")
        return EntryWatch(self, v1.EntryRange(namespace=namespace, prefix=key or prefix, exact=prefix is None))

    def watch_batches(self, prefix: str, *, since: v1.Position | None = None, exact: bool = False,
                      namespace: str = "", progress: bool = False) -> BatchWatch:
        """Returns one batch of events for each commit under a prefix, or on that one key if `exact`.

        It begins with a snapshot, or else with the first change after `since`, such as a page's position.
        With `progress`, empty batches report the position about once a second while other keys change.
        """
        if exact and not prefix:
            raise ValueError("pass a non-empty key to watch_batches() with exact=True")
        return BatchWatch(self, v1.EntryRange(namespace=namespace, prefix=prefix, exact=exact), since, progress)


class Client(BaseClient, Blocking):
    """A client whose calls block. BaseClient explains the arguments."""

    def _invoke(self, method: Method[Request, Response], request: Request, **options: Any) -> Response:
        return self._loop.run(self._call(method, request, **options))

    def _execute(self, function: Callable[..., Coroutine[Any, Any, Any]], /, *arguments: Any, **options: Any) -> Any:
        return self._loop.run(function(self, *arguments, **options))

    def transaction(self, *, namespace: str = "") -> Transaction[Committed]:
        """Begins a transaction. Nothing is sent before its `commit`."""
        return Transaction(self._execute, namespace)

    def close(self) -> None:
        """Reports open sessions and locks as lost, waits for their callbacks, releases them, and disconnects."""
        if self._loop.begin_close(self._endpoints.close):
            self._loop.closed.result()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class AsyncClient(BaseClient, Awaiting):
    """A client whose calls are awaited, on any event loop. BaseClient explains the arguments."""

    async def _invoke(self, method: Method[Request, Response], request: Request, **options: Any) -> Response:
        return await self._loop.run_async(self._call(method, request, **options))

    async def _execute(self, function: Callable[..., Coroutine[Any, Any, Any]], /, *arguments: Any,
                       **options: Any) -> Any:
        return await self._loop.run_async(function(self, *arguments, **options))

    def transaction(self, *, namespace: str = "") -> Transaction[Coroutine[Any, Any, Committed]]:
        """Begins a transaction. Nothing is sent before its `commit` is awaited."""
        return Transaction(self._execute, namespace)

    async def close(self) -> None:
        """Does the same as Client.close. The shutdown continues if the caller is cancelled."""
        if self._loop.begin_close(self._endpoints.close):
            await asyncio.wrap_future(self._loop.closed)

    async def __aenter__(self) -> "AsyncClient":
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
