"""An event for threads and tasks."""
import asyncio
import contextlib
import functools
import threading
from typing import Callable


class Event(threading.Event):
    """A threading.Event that tasks can also wait for, on any loop. A cancelled wait leaves nothing behind."""

    def __init__(self) -> None:
        super().__init__()
        self._wakers: set[Callable[[], object]] = set()

    def set(self) -> None:
        super().set()
        for wake in self._wakers.copy():
            with contextlib.suppress(RuntimeError):  # the waiter's loop is closed
                wake()

    async def wait_async(self) -> None:
        woken = asyncio.Event()
        wake = functools.partial(asyncio.get_running_loop().call_soon_threadsafe, woken.set)
        self._wakers.add(wake)  # before the check, or a concurrent `set` could be missed
        try:
            if self.is_set():
                await asyncio.sleep(0)  # a caller that loops must not starve other tasks
            else:
                await woken.wait()
        finally:
            self._wakers.remove(wake)
