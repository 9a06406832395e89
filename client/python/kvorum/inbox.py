"""Passes work to an event loop on another thread."""
import asyncio
from collections import deque
from typing import Callable


class Inbox:
    """Like call_soon_threadsafe, but wakes the loop once for all waiting functions. Thread-safe.

    Each wakeup is a system call that hands over the interpreter's lock, which costs as much as a small request.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._functions: deque[Callable[[], object]] = deque()
        self._is_scheduled = False

    def post(self, function: Callable[[], object]) -> None:
        """`function` must not raise. If the loop is closed, it is never called."""
        self._functions.append(function)
        if self._is_scheduled:
            return
        try:
            self._is_scheduled = True
            self.loop.call_soon_threadsafe(self._drain)
        except BaseException as error:  # also Ctrl-C, after which the next caller must wake the loop
            self._is_scheduled = False
            if not isinstance(error, RuntimeError):
                raise

    def _drain(self) -> None:
        self._is_scheduled = False
        for _ in range(len(self._functions)):
            self._functions.popleft()()
