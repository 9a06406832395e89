"""Detects a fork, after which the client's threads are gone and gRPC's state may be unusable."""
import asyncio
import contextlib
import math
import os
import threading
import time
from pathlib import Path
from typing import Callable, Iterator

from .errors import ForkError

MAX_FORK_DELAY_S = 5.0
MAX_GRPC_SHUTDOWN_S = 1.0
GRPC_THREAD_PREFIXES = (b"event_engine", b"lifeguard", b"grpc_")

_last_close = -math.inf
_background_work: dict[threading.Event, Callable[[], None]] = {}
_active_calls: dict[object, int] = {}  # maps each gRPC call in progress to the process that started it


@contextlib.contextmanager
def active_call() -> Iterator[None]:
    """Records that a gRPC call is in progress. A forked child inherits the record and never removes it."""
    call = object()
    _active_calls[call] = pid = os.getpid()
    try:
        yield
    finally:
        if os.getpid() == pid:
            del _active_calls[call]


def check_grpc_is_usable() -> None:
    """Raises ForkError if this process was forked during a call, because gRPC then hangs or aborts."""
    if set(_active_calls.copy().values()) - {os.getpid()}:
        raise ForkError("this process was forked while a Kvorum call or stream was active, so gRPC cannot work in "
                        "it; close all clients before the fork, or use the 'spawn' start method")


def delay_forks(task: asyncio.Task[None], hurry: Callable[[], None] = lambda: None) -> None:
    """Makes a fork call `hurry` and wait for `task`, whose calls the application does not know about."""
    ended = threading.Event()
    _background_work[ended] = hurry
    task.add_done_callback(lambda _: _background_work.pop(ended, None))
    task.add_done_callback(lambda _: ended.set())


def note_closed_client() -> None:
    """Makes a fork wait for gRPC, which shuts down in the background after its last channel is closed."""
    global _last_close
    _last_close = time.monotonic()


def _has_grpc_threads() -> bool:
    try:
        return any((thread / "comm").read_bytes().startswith(GRPC_THREAD_PREFIXES)
                   for thread in Path("/proc/self/task").iterdir())
    except OSError:
        return True  # a thread has just ended, or this system cannot list threads


def _await_background_work() -> None:
    for ended, hurry in _background_work.copy().items():
        hurry()
        ended.wait(MAX_FORK_DELAY_S)
    # A child that is forked during the shutdown can inherit a locked mutex. The wait is limited, because
    # other channels may keep gRPC running.
    while time.monotonic() < _last_close + MAX_GRPC_SHUTDOWN_S and _has_grpc_threads():
        time.sleep(0.005)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_await_background_work, after_in_child=_background_work.clear)
