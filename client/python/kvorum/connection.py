"""One gRPC channel, for coroutines.

It uses gRPC's API for threads. grpc.aio has one poller for the process, which logs errors once two event loops
use it, and the application may have such a loop of its own.
"""
import contextlib
import math
import threading
import time
from collections import deque
from typing import Iterator

import grpc

from .errors import CallError, parse_status
from .fork import active_call
from .loop import Loop, Signal

# gRPC 1.51 times calls by the wall clock, which may be set back. The client ends a call itself this
# long after its deadline.
GRACE_S = 0.05


class Stream:
    """The messages of a call, which a thread reads one ahead."""

    def __init__(self, loop: Loop, call: Iterator[bytes]) -> None:
        self._arrived = Signal(loop)
        self._items: deque[bytes | CallError | None] = deque()
        self._room = threading.Semaphore(0)
        self._is_closed = False
        threading.Thread(target=self._pump, args=(call,), name="kvorum-stream", daemon=True).start()

    def _pump(self, call: Iterator[bytes]) -> None:
        while not self._is_closed:
            try:
                self._items.append(next(call, None))
            except grpc.RpcError as status:
                self._items.append(parse_status(status))
            except ValueError as error:  # a generator starts its call late, and the channel may be closed by then
                self._items.append(CallError("UNAVAILABLE", str(error), retry="other_node"))
            self._arrived.notify()
            self._room.acquire()

    async def read(self, timeout: float) -> bytes | None:
        """Returns the next message, or None if the stream has ended with OK."""
        if not await self._arrived.until(lambda: self._items, time.monotonic() + timeout):
            raise CallError("DEADLINE_EXCEEDED", f"the stream was silent for {timeout:g} s")
        item = self._items.popleft()
        if isinstance(item, CallError):
            raise item
        self._room.release()
        return item

    def close(self) -> None:
        self._is_closed = True
        self._room.release()


class Connection:
    """A connection that is retired after a transport failure or timeout, because a NAT or load
    balancer may have dropped it. Used on the loop only.
    """

    def __init__(self, loop: Loop, channel: grpc.Channel, credentials: object) -> None:
        self.loop, self._channel = loop, channel
        self._call_count = 0
        self.credentials = credentials
        self.is_retired = False

    def retire(self) -> None:
        """Closes the channel once the calls in progress have finished."""
        self.is_retired = True
        if self._call_count == 0:
            self._channel.close()

    @contextlib.contextmanager
    def _in_use(self) -> Iterator[None]:
        if self.is_retired:
            raise CallError("UNAVAILABLE", "the connection was lost", retry="other_node")
        self._call_count += 1
        try:
            with active_call():
                yield
        except CallError as error:
            self.is_retired |= not error.reason and not error.is_permanent
            raise
        finally:
            self._call_count -= 1
            if self.is_retired:
                self.retire()

    async def call(self, path: str, request: bytes, deadline: float = math.inf, forwards: bool = False) -> bytes:
        with self._in_use():
            timeout = None if deadline == math.inf else deadline - time.monotonic()
            headers = (("kvorum-forward" if forwards else "kvorum-no-forward", "1"),)
            call = self._channel.unary_unary(path).future(request, timeout=timeout, metadata=headers)
            try:
                ended = Signal(self.loop)
                call.add_done_callback(lambda _: ended.notify())
                if not await ended.until(call.done, deadline + GRACE_S):
                    raise CallError("DEADLINE_EXCEEDED", "no answer in time", outcome="unknown")
                if call.exception() is not None:
                    raise parse_status(call)
                return bytes(call.result())
            finally:
                call.cancel()

    @contextlib.contextmanager
    def stream(self, path: str, request: bytes | Iterator[bytes]) -> Iterator[Stream]:
        """Takes one request, or an iterator of them that a thread of gRPC reads."""
        with self._in_use():
            method = self._channel.unary_stream if isinstance(request, bytes) else self._channel.stream_stream
            call = method(path)(request)
            with contextlib.closing(Stream(self.loop, call)) as stream:
                try:
                    yield stream
                finally:
                    # An interceptor such as OpenTelemetry's returns a plain generator. That call is cancelled when
                    # it is garbage collected, after its next message.
                    if hasattr(call, "cancel"):
                        call.cancel()

    async def probe(self, deadline: float) -> None:
        """Raises unless a server responds. The content of the response is ignored."""
        try:
            await self.call("/grpc.health.v1.Health/Check", b"", deadline)
        except CallError as error:
            if self.is_retired:
                raise CallError(error.code, error.message, retry="other_node") from None
