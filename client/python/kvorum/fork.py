"""Detects a fork, after which the client's threads are gone and gRPC's state may be unusable."""
import asyncio
import contextlib
import os
import threading
from typing import Iterator

from .errors import ForkError

MAX_FORK_DELAY_S = 5.0

_background_work: set[threading.Event] = set()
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


def delay_forks(task: asyncio.Task[None]) -> None:
    """Makes a fork wait for `task`, whose calls the application does not know about."""
    ended = threading.Event()
    _background_work.add(ended)
    task.add_done_callback(lambda _: _background_work.discard(ended))
    task.add_done_callback(lambda _: ended.set())


def _await_background_work() -> None:
    for ended in _background_work.copy():
        ended.wait(MAX_FORK_DELAY_S)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_await_background_work, after_in_child=_background_work.clear)
