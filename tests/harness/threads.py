"""Stops single threads of a child process with ptrace, as if they were stuck."""
import contextlib
import ctypes
import os
from pathlib import Path
from typing import Iterator

from .processes import Process

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
WAIT_FOR_THREADS = 0x40000000  # __WALL


def _ptrace(request: int, thread: int) -> None:
    if ctypes.CDLL(None, use_errno=True).ptrace(request, thread, None, None) != 0:
        raise OSError(ctypes.get_errno(), f"ptrace of thread {thread} failed")


def threads_of(process: Process) -> dict[str, list[int]]:
    """Returns the ids of the threads by their names."""
    threads: dict[str, list[int]] = {}
    for task in Path(f"/proc/{process.popen.pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            threads.setdefault((task / "comm").read_text().strip(), []).append(int(task.name))
    return threads


def _stop(thread: int) -> None:
    """Stops the thread in a system call, where it is unlikely to hold a lock that other threads need."""
    while True:
        _ptrace(PTRACE_SEIZE, thread)
        _ptrace(PTRACE_INTERRUPT, thread)
        os.waitpid(thread, WAIT_FOR_THREADS)
        if not Path(f"/proc/{thread}/syscall").read_text().startswith("-1"):
            return
        _ptrace(PTRACE_DETACH, thread)


@contextlib.contextmanager
def stopped_threads(process: Process, name: str) -> Iterator[None]:
    """Stops all threads with this name until the `with` block ends."""
    with contextlib.ExitStack() as stopped:
        for thread in threads_of(process)[name]:
            _stop(thread)
            stopped.callback(_ptrace, PTRACE_DETACH, thread)
        yield
