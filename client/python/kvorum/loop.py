"""Lets one implementation serve both threads and asyncio.

Coroutines on the client's own event loop do all network work. A thread blocks for their results and
a task awaits them. An application that is busy or blocks its own loop therefore delays no
heartbeat.
"""
import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import math
import os
import threading
import time
import weakref
from typing import Any, Callable, Coroutine, Generic, Iterator, TypeVar

from .errors import ClosedError, ForkError
from .inbox import Inbox

T = TypeVar("T")
S = TypeVar("S", bound="Scope")


class Loop:
    """An event loop on a thread of its own. Owned by a client; thread-safe."""

    def __init__(self) -> None:
        self._loop = asyncio.new_event_loop()
        self._lock = threading.RLock()  # prevents submissions after the shutdown
        self._inbox = self._replies = Inbox(self._loop)  # `_replies` becomes that of the last awaiting loop
        self._pid = os.getpid()
        self._closer: threading.Thread | None = None  # the thread that began to close the loop
        self.closed: concurrent.futures.Future[None] = concurrent.futures.Future()
        self.closed.set_running_or_notify_cancel()  # so that a cancelled waiter cannot cancel it
        self.scopes: weakref.WeakSet[Scope] = weakref.WeakSet()  # those that are open; loop only
        self._thread = threading.Thread(target=self._serve, name="kvorum", daemon=True)
        self._thread.start()

    def _serve(self) -> None:
        try:
            self._loop.run_forever()
            self._loop.close()
        finally:
            self.closed.set_result(None)

    @property
    def is_inherited(self) -> bool:
        """Whether this process is a forked child, in which the loop's thread does not exist."""
        return os.getpid() != self._pid

    def check_process(self) -> None:
        """Raises ForkError in a forked child. Call it before taking a lock, which may have been held at the fork."""
        if self.is_inherited:
            raise ForkError("this client was created before a fork and cannot be used in the child; "
                            "create the client in each worker, after the fork")

    def check_open(self) -> None:
        if self._closer is not None:
            raise ClosedError("the client is closed")

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        with self._admitting(work):
            future = asyncio.run_coroutine_threadsafe(self._until_closed(work), self._loop)
        try:
            return future.result()
        finally:
            future.cancel()  # after Ctrl-C

    async def run_async(self, work: Coroutine[Any, Any, T]) -> T:
        caller, replies = asyncio.get_running_loop(), self._replies
        if replies.loop is not caller:
            replies = self._replies = Inbox(caller)
        outcome: asyncio.Future[T] = caller.create_future()
        task: asyncio.Task[T]

        def start() -> None:
            nonlocal task
            task = self._loop.create_task(self._until_closed(work))
            task.add_done_callback(lambda ended: replies.post(functools.partial(_pass_on, ended, outcome)))

        with self._admitting(work):
            self._inbox.post(functools.partial(contextvars.copy_context().run, start))
        try:
            return await outcome
        except asyncio.CancelledError:
            if not self.is_inherited:  # `call_soon` lets the task begin, so that its cleanup runs
                self._inbox.post(lambda: self._loop.call_soon(task.cancel))
            raise

    def run_or(self, if_closed: T, work: Coroutine[Any, Any, T]) -> T:
        """Like `run`, but returns `if_closed` if the client is closed or was inherited through a fork."""
        try:
            return self.run(work)
        except (ClosedError, ForkError):
            return if_closed

    async def run_or_async(self, if_closed: T, work: Coroutine[Any, Any, T]) -> T:
        try:
            return await self.run_async(work)
        except (ClosedError, ForkError):
            return if_closed

    def post(self, function: Callable[[], object]) -> None:
        """Takes no lock, so signal handlers may call it. Does nothing once the loop is closed."""
        if not self.is_inherited:
            with contextlib.suppress(RuntimeError):
                self._loop.call_soon_threadsafe(function)

    def begin_close(self, last: Callable[[], None]) -> bool:
        """Starts to end all sessions, cancel all work, call `last` on the loop, and end the thread.

        Returns True if the caller should wait for `closed`. A second caller must not wait, because it may be a
        callback that the shutdown is waiting for.
        """
        if self.is_inherited:
            return False  # the sessions belong to the parent
        with self._lock:
            if self._closer is not None:
                return False
            self._closer = threading.current_thread()
            asyncio.run_coroutine_threadsafe(self._shut_down(self._closer, last), self._loop)
        return True

    async def _shut_down(self, closer: threading.Thread, last: Callable[[], None]) -> None:
        try:
            await asyncio.gather(*[scope._on_client_close(closer) for scope in self.scopes])
            while others := asyncio.all_tasks() - {asyncio.current_task()}:
                for task in others:
                    task.cancel()
                await asyncio.wait(others, timeout=0.01)
            last()
        finally:
            self._loop.call_soon(self._loop.stop)

    @contextlib.contextmanager
    def _admitting(self, work: Coroutine[Any, Any, T]) -> Iterator[None]:
        """Work that is submitted inside the block starts before the shutdown."""
        try:
            self.check_process()
            with self._lock:
                self.check_open()
                yield
        except (ClosedError, ForkError):
            work.close()
            raise

    async def _until_closed(self, work: Coroutine[Any, Any, T]) -> T:
        try:
            return await work
        except asyncio.CancelledError:
            if self._closer is not None:
                raise ClosedError("the client was closed") from None
            raise


def _pass_on(ended: asyncio.Task[T], outcome: asyncio.Future[T]) -> None:
    if ended.cancelled():
        outcome.cancel()
    elif (error := ended.exception()) is not None:
        if not outcome.done():
            outcome.set_exception(error)
    elif not outcome.done():
        outcome.set_result(ended.result())


class Signal:
    """Lets coroutines wait for a condition. Call `notify`, on any thread, after changing it."""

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
        """Waits for `condition`. Returns False if `deadline` (time.monotonic) passes first."""
        waiter = asyncio.Event()
        # before the first check, or another thread's change could be missed
        self._waiters.add(waiter)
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
    """Something that runs on the loop for one `with` or `async with`, or from `open` to `close`."""

    def __init__(self, loop: Loop) -> None:
        self._loop = loop
        self._changed = Signal(loop)
        self._task: asyncio.Task[None] | None = None
        self._leaving: asyncio.Task[None] | None = None
        self._is_over = False
        self.error: Exception | None = None  # why it stopped without being closed

    async def _run(self) -> None:
        raise NotImplementedError

    async def _started(self) -> None:
        """The block is entered when this returns."""

    async def _finish(self, failed: bool) -> None:
        """The block is being left, by an exception if `failed`. `_run` is cancelled when this returns."""

    async def _on_client_close(self, closer: threading.Thread) -> None:
        """The thread `closer` is closing the client. All work is cancelled when this returns."""

    async def _supervise(self) -> None:
        try:
            await self._run()
        except Exception as error:
            self.error = error
        finally:
            self._is_over = True
            self._changed.notify()

    async def _enter(self) -> None:
        self._loop.check_open()
        if self._task is not None or self._is_over:
            raise RuntimeError(f"a {type(self).__name__} can be opened only once: create a new one")
        self._loop.scopes.add(self)
        self._task = asyncio.create_task(self._supervise())
        try:
            await self._started()
        except BaseException:
            await self._exit(True)
            raise

    def _begin_exit(self, failed: bool) -> None:
        """Starts the cleanup once, in a task of its own, so that cancelling a caller does not cancel it."""
        if self._task is None:
            self._is_over = True  # refuses an `_enter` that is still queued
        elif self._leaving is None:
            self._leaving = asyncio.create_task(self._leave(self._task, failed))

    def _exit_soon(self, failed: bool) -> None:
        """Starts the cleanup from any thread, without waiting."""
        self._loop.post(lambda: self._begin_exit(failed))

    async def _exit(self, failed: bool, timeout: float | None = None) -> None:
        """Waits for the cleanup, which continues after `timeout`."""
        self._begin_exit(failed)
        if self._leaving is not None:
            await asyncio.wait([self._leaving], timeout=timeout)

    async def _leave(self, task: asyncio.Task[None], failed: bool) -> None:
        try:
            await self._finish(failed)
        finally:
            task.cancel()
            await asyncio.wait([task])
            self._loop.scopes.discard(self)
            self._is_over = True
            self._changed.notify()

    def _check(self) -> None:
        self._loop.check_process()
        if self._task is None:
            raise RuntimeError(f"a {type(self).__name__} works only inside `with` or `async with`, or after open()")
        if self.error is not None:
            raise self.error

    def open(self: S) -> S:
        """Does what entering a `with` block does, and returns this object."""
        return self.__enter__()

    def close(self) -> None:
        """Does what leaving a `with` block does. Any thread may call it, also more than once."""
        self.__exit__(None)

    async def open_async(self: S) -> S:
        return await self.__aenter__()

    async def close_async(self) -> None:
        await self.__aexit__(None)

    def __enter__(self: S) -> S:
        try:
            self._loop.run(self._enter())
        except (KeyboardInterrupt, SystemExit) as interruption:  # raised by a signal handler
            self.__exit__(interruption)  # on the loop it may have succeeded at that moment
            raise
        return self

    def __exit__(self, exception: object, *_: object) -> None:
        self._exit_soon(exception is not None)
        self._loop.run_or(None, self._exit(exception is not None))

    async def __aenter__(self: S) -> S:
        try:
            await self._loop.run_async(self._enter())
        except asyncio.CancelledError as cancellation:
            await self.__aexit__(cancellation)
            raise
        return self

    async def __aexit__(self, exception: object, *_: object) -> None:
        self._exit_soon(exception is not None)  # before the first await, at which the caller can be cancelled
        await self._loop.run_or_async(None, self._exit(exception is not None))


class Feed(Scope, Generic[T]):
    """A scope that one reader iterates with `for` or `async for`.

    The reader takes items on its own thread and only waits on the loop, so a cancelled wait loses none.
    """

    def _take(self) -> T | None:
        raise NotImplementedError

    def _has_more(self) -> bool:
        raise NotImplementedError

    async def _wait(self) -> bool:
        """Waits for the next item. Returns False at the end."""
        await self._changed.until(lambda: self._has_more() or self._is_over or self._task is None)
        if self._has_more():
            return True
        self._check()
        return False

    def __iter__(self: S) -> S:
        return self

    def __next__(self) -> T:
        self._loop.check_process()
        while (item := self._take()) is None:
            if not self._loop.run(self._wait()):
                raise StopIteration
        return item

    def __aiter__(self: S) -> S:
        return self

    async def __anext__(self) -> T:
        self._loop.check_process()
        await asyncio.sleep(0)  # a stream that never pauses must not starve the reader's other tasks
        while (item := self._take()) is None:
            if not await self._loop.run_async(self._wait()):
                raise StopAsyncIteration
        return item


def seconds(name: str, value: float) -> float:
    """Validates a duration argument and returns it."""
    if not 0 < value <= 366 * 86400:
        raise ValueError(f"{name} is {value}: give seconds, more than 0 and at most a year")
    return value
