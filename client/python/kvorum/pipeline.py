"""Sends many writes on one call of PipelineService.Write."""
import asyncio
import itertools
import math
import queue
import time
from typing import Callable, Iterator

from . import v1
from .connection import GRACE_S, Connection
from .errors import CallError, pipelined_error
from .fork import delay_forks

WRITE = "/kvorum.v1.PipelineService/Write"
WRITE_FIELDS = {"/kvorum.v1.EntryService/Put": "put_entry", "/kvorum.v1.EntryService/Delete": "delete_entry",
                "/kvorum.v1.MetadataService/Commit": "commit"}
IDLE_S = 1.0
MAX_MESSAGE_WRITES, FULL_MESSAGE_BYTES = 1000, 1 << 20

Answer = asyncio.Future[bytes | CallError | None]  # None: not executed, so send it singly


def _time_out(answer: Answer) -> None:
    if not answer.done():
        answer.set_result(CallError("DEADLINE_EXCEEDED", "no answer in time", outcome="unknown"))


async def await_answer(answer: Answer, deadline: float) -> bytes | None:
    timer = asyncio.get_running_loop().call_at(deadline, _time_out, answer)
    try:
        result = await answer
    finally:
        timer.cancel()
    if isinstance(result, CallError):
        raise result
    return result


def _messages(writes: "queue.SimpleQueue[bytes | None]") -> Iterator[bytes]:
    """Runs on a thread of gRPC, and joins the writes that are waiting. None ends the call."""
    while True:
        parts, size = [], 0
        while (write := writes.get()) is not None:
            parts.append(write)
            size += len(write)
            if writes.empty() or len(parts) == MAX_MESSAGE_WRITES or size >= FULL_MESSAGE_BYTES:
                break
        if parts:
            yield b"".join(parts)
        if write is None:
            return


class Pipeline:
    """One call, which ends when it is idle. Used on the loop only.

    on_refusal: called if the endpoint does not serve pipelines.
    """

    def __init__(self, connection: Connection, on_refusal: Callable[[], None]) -> None:
        self.connection, self._on_refusal = connection, on_refusal
        self.is_retired = False  # it takes no more writes
        self._unsent: queue.SimpleQueue[bytes | None] = queue.SimpleQueue()  # WriteRequests with one write each
        self._collected: list[bytes] = []  # in this turn of the loop
        self._waiting: dict[int, Answer] = {}  # by tag
        self._tags = itertools.count(1)
        self._last_use = time.monotonic()
        self._has_answered = False
        self._task = asyncio.create_task(self._run())
        self._timer = asyncio.get_running_loop().call_later(IDLE_S, self._end_if_idle)
        delay_forks(self._task, lambda: connection.loop.post(self.retire))

    async def write(self, path: str, request: bytes, deadline: float) -> bytes | None:
        """Returns the response, or None if the write was not executed and needs a call of its own."""
        tag, self._last_use = next(self._tags), time.monotonic()
        message = v1.WriteRequest()
        write = message.writes.add(tag=tag, timeout_ms=max(int((deadline - self._last_use) * 1000), 1))
        getattr(write, WRITE_FIELDS[path]).MergeFromString(request)
        answer = self._waiting[tag] = asyncio.get_running_loop().create_future()
        self._collected.append(message.SerializeToString())
        if len(self._collected) == 1:
            asyncio.get_running_loop().call_soon(self._flush)
        try:
            return await await_answer(answer, deadline + GRACE_S)
        except CallError as error:
            if error._is_timeout and not error.reason:
                self._give_up()  # the leader may hang
                self.connection.retire()
            raise
        finally:
            del self._waiting[tag]

    def _flush(self) -> None:
        for write in self._collected:
            self._unsent.put(write)
        self._collected.clear()

    def retire(self) -> None:
        """Lets the accepted writes finish, and then ends the call."""
        if not self.is_retired:
            self.is_retired = True
            self._flush()
            self._unsent.put(None)

    def _give_up(self) -> None:
        """Retires the call. If it has never responded, a proxy may buffer its messages, so batching pauses."""
        if not self._has_answered:
            self._on_refusal()
        self.retire()

    def _end_if_idle(self) -> None:
        if self.is_retired and not self._waiting:
            self._task.cancel()  # the controller has not ended the call
            return
        is_idle = time.monotonic() - self._last_use >= IDLE_S and not self._waiting
        if not self.is_retired and (is_idle or not self._has_answered):
            self._give_up()
        self._timer = asyncio.get_running_loop().call_later(IDLE_S, self._end_if_idle)

    async def _run(self) -> None:
        """Ends the writes without a result. Their outcome is unknown, unless the controller has ended the call."""
        broken: CallError | None = None
        try:
            with self.connection.stream(WRITE, _messages(self._unsent)) as stream:
                while (message := await stream.read(math.inf)) is not None:
                    self._deliver(v1.WriteResponse.FromString(message))
            if self._waiting and not self._has_answered:
                self._on_refusal()
        except CallError as error:
            is_refused = error.outcome == "not_executed" and (bool(error.reason) or not self._has_answered)
            if is_refused or not self._has_answered:
                self._on_refusal()
            broken = None if is_refused else error
        finally:
            self._timer.cancel()
            self.retire()
        for answer in self._waiting.values():
            if not answer.done():
                answer.set_result(broken and CallError("UNAVAILABLE", f"the pipeline has ended: {broken.message}",
                                                       outcome="unknown"))

    def _deliver(self, response: v1.WriteResponse) -> None:
        self._has_answered = True
        for result in response.results:
            answer, kind = self._waiting.get(result.tag), result.WhichOneof("result")
            if answer is None or answer.done():
                continue
            if kind == "failure":
                answer.set_result(pipelined_error(result.failure))
            else:
                answer.set_result(kind and getattr(result, kind).SerializeToString())
