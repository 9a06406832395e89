"""How one implementation serves threads and asyncio.

All network work is done by coroutines on the client's own event loop. A thread blocks for their results and a
task awaits them. So an application that is busy, or blocks its own loop, holds up no heartbeat.
"""
import asyncio
import concurrent.futures
import contextlib
import math
import threading
import time
from typing import Any, Callable, Coroutine, Generic, TypeVar

from .errors import ClosedError

T = TypeVar("T")
S = TypeVar("S", bound="Scope")


class Loop:
    """An event loop on a thread of its own. Owned by a client; thread-safe."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._lock = threading.RLock()  # nothing is submitted behind the shutdown
        self._is_closed = False
        self._thread = threading.Thread(target=self._loop.run_forever, name="kvorum", daemon=True)
        self._thread.start()

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        future = self._submit(work)
        try:
            return future.result()
        finally:
            future.cancel()  # after Ctrl-C

    async def run_async(self, work: Coroutine[Any, Any, T]) -> T:
        return await asyncio.wrap_future(self._submit(work))

    def post(self, function: Callable[[], object]) -> None:
        """Takes no lock, so signal handlers may call it. Does nothing once the loop is closed."""
        with contextlib.suppress(RuntimeError):
            self._loop.call_soon_threadsafe(function)

    def close(self, last: Callable[[], None]) -> None:
        """Cancels all work, calls `last` on the loop, and ends the thread."""
        with self._lock:
            if self._is_closed:
                return
            done = self._submit(self._cancel_all(last))
            self._is_closed = True
        done.result()
        self.post(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _cancel_all(self, last: Callable[[], None]) -> None:
        while others := asyncio.all_tasks() - {asyncio.current_task()}:
            for task in others:
                task.cancel()
            await asyncio.wait(others, timeout=0.01)
        last()

    def _submit(self, work: Coroutine[Any, Any, T]) -> concurrent.futures.Future[T]:
        with self._lock:
            if self._is_closed:
                work.close()
                raise ClosedError("the client is closed")
            return asyncio.run_coroutine_threadsafe(self._until_closed(work), self._loop)

    async def _until_closed(self, work: Coroutine[Any, Any, T]) -> T:
        try:
            return await work
        except asyncio.CancelledError:
            with self._lock:
                if self._is_closed:
                    raise ClosedError("the client was closed") from None
            raise


class Signal:
    """Lets coroutines of the loop wait for a condition. Whoever changes it calls `notify`, on any thread."""

    def __init__(self, loop: Loop) -> None:
        self._loop = loop
        self._waiters: set[asyncio.Event] = set()

    def notify(self) -> None:
        if self._waiters:
            self._loop.post(self._wake)

    def _wake(self) -> None:
        for waiter in self._waiters:
            waiter.set()

    async def until(self, condition: Callable[[], object], deadline: float = math.inf) -> bool:
        """False if `deadline`, of time.monotonic(), comes first."""
        waiter = asyncio.Event()
        self._waiters.add(waiter)  # before the first look, or a change on another thread could be missed
        try:
            while not condition():
                if time.monotonic() >= deadline:
                    return False
                waiter.clear()
                timer = asyncio.get_running_loop().call_at(deadline, waiter.set)
                try:
                    await waiter.wait()
                finally:
                    timer.cancel()
            return True
        finally:
            self._waiters.remove(waiter)


class Scope:
    """Something that runs on the loop for the length of one `with` or `async with`."""

    def __init__(self, loop: Loop) -> None:
        self._loop = loop
        self._changed = Signal(loop)
        self._task: asyncio.Task[None] | None = None
        self._is_over = False
        self.error: Exception | None = None  # why it has ended by itself

    async def _run(self) -> None:
        raise NotImplementedError

    async def _started(self) -> None:
        """The block is entered when this returns."""

    async def _finish(self, failed: bool) -> None:
        """The block is being left, by an exception if `failed`. `_run` is cancelled when this returns."""

    async def _supervise(self) -> None:
        try:
            await self._run()
        except Exception as error:
            self.error = error
        finally:
            self._is_over = True
            self._changed.notify()

    async def _enter(self) -> None:
        if self._task is not None:
            raise RuntimeError(f"a {type(self).__name__} is entered once: make a new one")
        self._task = asyncio.create_task(self._supervise())
        try:
            await self._started()
        except BaseException:
            await self._exit(True)
            raise

    async def _exit(self, failed: bool) -> None:
        if self._task is None:
            return
        try:
            await self._finish(failed)
        finally:
            self._task.cancel()
            await asyncio.wait([self._task])
            self._is_over = True
            self._changed.notify()

    def _check(self) -> None:
        if self._task is None:
            raise RuntimeError(f"a {type(self).__name__} works inside `with` or `async with` only")
        if self.error is not None:
            raise self.error

    def __enter__(self: S) -> S:
        try:
            self._loop.run(self._enter())
        except KeyboardInterrupt as interruption:
            self.__exit__(interruption)  # on the loop it may have succeeded at that moment
            raise
        return self

    def __exit__(self, exception: object, *_: object) -> None:
        with contextlib.suppress(ClosedError):
            self._loop.run(self._exit(exception is not None))

    async def __aenter__(self: S) -> S:
        try:
            await self._loop.run_async(self._enter())
        except asyncio.CancelledError as cancellation:
            await self.__aexit__(cancellation)
            raise
        return self

    async def __aexit__(self, exception: object, *_: object) -> None:
        with contextlib.suppress(ClosedError):
            await self._loop.run_async(self._exit(exception is not None))


class Feed(Scope, Generic[T]):
    """A scope that one reader iterates with `for` or `async for`.

    The reader takes items on its own thread and only waits on the loop, so a cancelled wait loses none.
    """

    def _take(self) -> T | None:
        raise NotImplementedError

    def _has_more(self) -> bool:
        raise NotImplementedError

    async def _wait(self) -> bool:
        """False at the end."""
        await self._changed.until(lambda: self._has_more() or self._is_over or self._task is None)
        if self._has_more():
            return True
        self._check()
        return False

    def __iter__(self: S) -> S:
        return self

    def __next__(self) -> T:
        while (item := self._take()) is None:
            if not self._loop.run(self._wait()):
                raise StopIteration
        return item

    def __aiter__(self: S) -> S:
        return self

    async def __anext__(self) -> T:
        await asyncio.sleep(0)  # a stream that never pauses must not starve the reader's other tasks
        while (item := self._take()) is None:
            if not await self._loop.run_async(self._wait()):
                raise StopAsyncIteration
        return item


def seconds(name: str, value: float) -> float:
    """Checks an argument that is a time."""
    if not 0 < value <= 366 * 86400:
        raise ValueError(f"{name} is {value}: give seconds, more than 0 and at most a year")
    return value
