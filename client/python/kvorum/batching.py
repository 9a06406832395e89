"""Combines the concurrent calls on one connection: writes on a pipeline, and gets with GetMany."""
import asyncio
import dataclasses
import math
import time
from typing import Awaitable, Callable

from . import v1
from .connection import GRACE_S, Connection
from .errors import CallError, Failure, classify, item_error
from .pipeline import WRITE_FIELDS, Pipeline, await_answer

GET, GET_MANY = "/kvorum.v1.EntryService/Get", "/kvorum.v1.EntryService/GetMany"
MIN_OVERLAPPING_CALLS = 4
OVERLAP_MEMORY_S = 0.1  # callers that share a batch finish together, so batching continues for this time
REFUSAL_MEMORY_S = 60.0
MAX_WRITE_BYTES = 128 << 10  # a larger write would delay the small ones behind it
MAX_GET_BYTES = 1 << 10  # enough for every valid name
MAX_NAMES = 1000
MAX_GET_BATCHES = 2  # in flight for one set of options; later gets collect meanwhile
GET_MANY_S = 3.0


def may_batch(path: str, request: object, size: int) -> bool:
    if isinstance(request, v1.GetEntryRequest):  # one that waits for a position would delay its batch
        return size <= MAX_GET_BYTES and not request.options.HasField("min_position")
    return path in WRITE_FIELDS and size <= MAX_WRITE_BYTES


class Gate:
    """Decides whether the calls of one kind are batched."""

    def __init__(self) -> None:
        self.call_count = 0
        self._busy_until = self._refused_until = -math.inf

    def is_open(self) -> bool:
        now = time.monotonic()
        if self.call_count >= MIN_OVERLAPPING_CALLS:
            self._busy_until = now + OVERLAP_MEMORY_S
        return self._refused_until <= now < self._busy_until

    def note_refusal(self) -> None:
        self._refused_until = time.monotonic() + REFUSAL_MEMORY_S


@dataclasses.dataclass
class _GetQueue:
    request: v1.GetEntriesRequest  # without names
    waiting: list[tuple[v1.EntryKey, asyncio.Future[bytes | CallError | None]]]
    sender_count: int = 0


class Batcher:
    """The batches to one endpoint. Used on the loop only."""

    def __init__(self) -> None:
        self._writes, self._gets = Gate(), Gate()
        self._pipeline: Pipeline | None = None
        self._get_queues: dict[tuple[Connection, str, int], _GetQueue] = {}
        self._senders: set[asyncio.Task[None]] = set()  # the loop keeps only weak references
        self._has_served_gets = False

    async def call(self, connection: Connection, path: str, request: bytes, deadline: float, forwards: bool) -> bytes:
        """Like Connection.call, but joins a batch if other calls overlap it."""
        gate = self._gets if path == GET else self._writes
        join: Callable[..., Awaitable[bytes | None]] = self._get if path == GET else self._write
        gate.call_count += 1
        try:
            try:
                if gate.is_open() and (answer := await join(connection, path, request, deadline)) is not None:
                    return answer
            except CallError as error:
                if not (forwards and error.reason == "NOT_CONTROLLER" and error.outcome == "not_executed"):
                    raise
                gate.note_refusal()  # a follower forwards only unary calls
            return await connection.call(path, request, deadline, forwards)
        finally:
            gate.call_count -= 1

    def _write(self, connection: Connection, path: str, request: bytes, deadline: float) -> Awaitable[bytes | None]:
        if self._pipeline is None or self._pipeline.is_retired or self._pipeline.connection is not connection:
            self._pipeline = Pipeline(connection, self._writes.note_refusal)
        return self._pipeline.write(path, request, deadline)

    async def _get(self, connection: Connection, _path: str, request: bytes, deadline: float) -> bytes | None:
        """Joins only a batch that has not been sent, because an earlier read could miss an acknowledged write."""
        get = v1.GetEntryRequest.FromString(request)
        key = connection, get.cluster_id, get.options.consistency
        if (waiters := self._get_queues.get(key)) is None:
            shared = v1.GetEntriesRequest(cluster_id=get.cluster_id, options=get.options)
            waiters = self._get_queues[key] = _GetQueue(shared, [])
        answer = asyncio.get_running_loop().create_future()
        waiters.waiting.append((v1.EntryKey(namespace=get.namespace, key=get.key), answer))
        if waiters.sender_count < MAX_GET_BATCHES:
            waiters.sender_count += 1
            sender = asyncio.create_task(self._send_gets(key, waiters))
            self._senders.add(sender)
            sender.add_done_callback(self._senders.discard)
        return await await_answer(answer, deadline + GRACE_S)

    async def _send_gets(self, key: tuple[Connection, str, int], waiters: _GetQueue) -> None:
        try:
            while batch := waiters.waiting[:MAX_NAMES]:
                del waiters.waiting[:MAX_NAMES]
                request = v1.GetEntriesRequest(names=[name for name, _ in batch])
                request.MergeFrom(waiters.request)
                results = await self._get_many(key[0], request)
                for index, (_, answer) in enumerate(batch):
                    if not answer.done():
                        answer.set_result(results[index] if index < len(results) else None)
        finally:
            waiters.sender_count -= 1
            if not waiters.sender_count:
                del self._get_queues[key]

    async def _get_many(self, connection: Connection, request: v1.GetEntriesRequest) -> list[bytes | CallError | None]:
        """Returns the results of the first names. The others, and those with None, need a call of their own."""
        try:
            answer = await connection.call(GET_MANY, request.SerializeToString(), time.monotonic() + GET_MANY_S)
        except CallError as error:
            is_refused = error._is_refusal or classify(error) is not Failure.TRANSIENT
            if is_refused or not (error.reason or self._has_served_gets):
                self._gets.note_refusal()
            return [] if is_refused else [dataclasses.replace(error) for _ in request.names]
        self._has_served_gets = True
        response = v1.GetEntriesResponse.FromString(answer)
        return [_answer_of(response.header, result) for result in response.results]


def _answer_of(header: v1.ResponseHeader, result: v1.GetEntriesResponse.Result) -> bytes | CallError | None:
    if result.HasField("entry"):
        return bytes(v1.GetEntryResponse(header=header, entry=result.entry).SerializeToString())
    status = result.status
    if status.reason == "UNKNOWN_KEY":
        return item_error(status)
    return None  # only a call of its own gives all details of another error
