"""Calls to the active controller."""
import asyncio
import math
import os
import time
import uuid
import warnings
import weakref
from typing import Any, Callable, Coroutine, Iterable, Mapping, TypeVar

from . import entries, stored, v1
from .batch_watch import BatchWatch
from .batching import may_batch
from .endpoints import Endpoints, parse_endpoints
from .entry_watch import EntryWatch
from .errors import CallError
from .loop import seconds
from .methods import Method, Methods, Request, Response
from .retry import ATTEMPT_S, Kind, Plan, run_call
from .snapshot import copy_of, has_reached
from .tls import Tls
from .transaction import Committed, Transaction, delete_range

C = TypeVar("C", bound="BaseClient")
MAX_REQUEST_BYTES = (4 << 20) + (256 << 10)  # the limit that every controller accepts


class BaseClient(Methods):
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

    def __init__(self, endpoints: str | Iterable[str] = "localhost:7400", *, tls: Tls | None = None,
                 cluster_id: str = "", timeout: float = 10.0, reads_own_writes: bool = False,
                 channel_options: Mapping[str, int | str] | None = None, discovers_members: bool = True,
                 batching: bool = True) -> None:
        self.cluster_id = cluster_id
        self.timeout = seconds("timeout", timeout)
        self.last_position: v1.Position | None = None  # the latest that an answer reflected
        self._reads_own_writes = reads_own_writes
        self._batching = batching
        self._endpoints = Endpoints(endpoints, tls, channel_options or {}, discovers_members)
        self._loop = self._endpoints.loop
        weakref.finalize(self, _close_dropped, self._endpoints).atexit = False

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

    async def _call(self, method: Method[Request, Response], request: Request, *, timeout: float | None = None,
                    endpoint: str = "", attempt_s: float = ATTEMPT_S) -> Response:
        start = time.monotonic()
        deadline = start + seconds("timeout", self.timeout if timeout is None else timeout)
        sent: Any = self._complete(method, request)
        wait: Any = getattr(sent, "options", sent)
        if getattr(wait, "wait", 0) > v1.WAIT_COMMITTED:
            attempt_s = math.inf  # waiting for brokers can take long
        elif isinstance(request, v1.AcquireLockRequest):
            attempt_s += max(request.wait_timeout.ToMilliseconds() / 1000, 0)
        pinned = endpoint and parse_endpoints([endpoint])[0]
        plan = Plan(method.path, sent.SerializeToString(), method.kind, deadline, attempt_s, pinned,
                    sent if method.kind is Kind.ONCE else None)
        if self._batching and not pinned and attempt_s == ATTEMPT_S:
            plan.may_batch = may_batch(method.path, sent, len(plan.request))
        response = await self._send(method, plan)
        if isinstance(request, v1.ListEntriesRequest):
            _check_selection(request, response)
        propagation = _header(response).propagation
        while propagation.outcome == v1.Propagation.OUTCOME_LEADER_CHANGED and not pinned:
            ask = v1.AwaitAppliedRequest(cluster_id=sent.cluster_id, position=propagation.position, wait=wait.wait,
                                         wait_count=wait.wait_count, wait_broker_ids=wait.wait_broker_ids)
            if wait.HasField("wait_timeout"):  # the original timeout covers all leaders
                spent_ms = int((time.monotonic() - start) * 1000)
                ask.wait_timeout.FromMilliseconds(max(wait.wait_timeout.ToMilliseconds() - spent_ms, 0))
            plan = Plan(Methods.await_applied.path, ask.SerializeToString(), Kind.READ, deadline, math.inf, "")
            try:
                propagation.CopyFrom((await self._send(Methods.await_applied, plan)).header.propagation)
            except CallError:
                break  # the response says: committed, but the wait was cut short
        return response

    def _complete(self, method: Method[Request, Response], request: Request) -> Any:
        """Completes a copy of `request`, so that sending it again is a new write with a new id."""
        if not isinstance(request, method.request):
            raise TypeError(f"{method.path} takes a {method.request.__name__}, not a {type(request).__name__}")
        sent: Any = copy_of(request)
        sent.cluster_id = sent.cluster_id or self.cluster_id
        options = getattr(sent, "options", None)
        if method.kind is Kind.ONCE:
            sent.options.request_id = sent.options.request_id or str(uuid.uuid4())
        elif isinstance(options, v1.ReadOptions) and self._reads_own_writes and self.last_position is not None:
            if options.consistency == v1.CONSISTENCY_LOCAL and not options.HasField("min_position"):
                options.min_position.CopyFrom(self.last_position)
        if (size := sent.ByteSize()) > MAX_REQUEST_BYTES:
            raise CallError("INVALID_ARGUMENT", f"the request has {size} bytes, and a controller takes "
                            f"{MAX_REQUEST_BYTES} at most", "REQUEST_TOO_LARGE")
        return sent

    async def _send(self, method: Method[Request, Response], plan: Plan) -> Response:
        try:
            endpoint, answer = await run_call(self._endpoints, plan)
        except CallError as error:
            if error.reason == "GENERATION_MISMATCH":
                self.last_position = None  # or every later read would ask for it again
            raise
        response: Response = method.response.FromString(answer)
        header = _header(response)
        self._endpoints.on_answer(endpoint, header.node_id)
        if header.leader_id == header.node_id:
            self._endpoints.leader = endpoint
        if header.applied.generation and not has_reached(self.last_position, header.applied):
            self.last_position = copy_of(header.applied)
        return response


def _close_dropped(endpoints: Endpoints) -> None:
    if endpoints.loop.begin_close(endpoints.close):
        warnings.warn(f"unclosed Kvorum client for {','.join(endpoints.configured)}", ResourceWarning)


def _check_selection(request: v1.ListEntriesRequest, response: Any) -> None:
    if request.selection.ByteSize() and not response.HasField("selection"):
        raise CallError("FAILED_PRECONDITION", "the controller is too old for the options of this list; upgrade it",
                        "UNSUPPORTED_VERSION")


def _header(response: Any) -> v1.ResponseHeader:
    header: v1.ResponseHeader = response.header
    return header


class Client(BaseClient):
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


class AsyncClient(BaseClient):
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
