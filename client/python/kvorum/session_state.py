"""The states of a session, and their delivery to the application."""
import enum
import threading
from collections import deque
from typing import Callable

from .callbacks import run_callback, running_loop
from .loop import Loop, Signal
from .outage import log


class SessionState(enum.Enum):
    CONNECTED = "connected"
    SUSPENDED = "suspended"  # no renewal was confirmed for half the TTL; the session is still valid
    LOST = "lost"  # expired, ended by someone else, or its client was closed; final for this session
    CLOSED = "closed"  # not opened yet, or closed by its owner; never passed to a callback


StateCallback = Callable[[SessionState], object]


class StateListener:
    """Calls a callback in order on a separate thread, so that it can block or use the client.

    A coroutine that the callback returns runs on the event loop on which the listener was created.
    """

    def __init__(self, loop: Loop, callback: StateCallback | None) -> None:
        self._callback, self._application_loop = callback, running_loop()
        self._last = SessionState.CONNECTED
        self._lock = threading.Lock()  # guards the two fields below
        self._pending: deque[SessionState] = deque()
        self._thread: threading.Thread | None = None
        self._finished = Signal(loop)

    def report(self, state: SessionState) -> None:
        """Queues a call unless `state` was the last one reported."""
        with self._lock:
            if self._callback is None or state in (self._last, SessionState.CLOSED):
                return
            self._last = state
            self._pending.append(state)
            if self._thread is None:
                thread = threading.Thread(target=self._deliver, args=(self._callback,), name="kvorum-state",
                                          daemon=True)
                try:
                    thread.start()
                    self._thread = thread
                except RuntimeError as error:  # the interpreter is exiting
                    log.warning("cannot call the on_state callback: %s", error)

    async def drain(self, waiting_thread: threading.Thread, deadline: float) -> None:
        """Waits until all queued calls have returned, unless the callback itself is `waiting_thread`."""
        await self._finished.until(lambda: self._thread in (None, waiting_thread), deadline)

    def _deliver(self, callback: StateCallback) -> None:
        while True:
            with self._lock:
                if not self._pending:
                    self._thread = None
                    break
                state = self._pending.popleft()
            try:
                run_callback(callback, state, self._application_loop)
            except BaseException:
                log.exception("the on_state callback failed for %s", state)
        self._finished.notify()
