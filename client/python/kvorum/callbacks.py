"""Calls the application's callbacks, which can return a coroutine."""
import asyncio
import inspect
from typing import Callable, TypeVar

T = TypeVar("T")


def running_loop() -> asyncio.AbstractEventLoop | None:
    try:
        return asyncio.get_running_loop()
    except RuntimeError:
        return None


def run_callback(callback: Callable[[T], object], argument: T, loop: asyncio.AbstractEventLoop | None) -> None:
    """Runs a returned coroutine on `loop`, and waits for it. Raises TypeError if that needs a loop and has none."""
    result = callback(argument)
    if not inspect.iscoroutine(result):
        return
    if loop is None or loop.is_closed():
        result.close()
        raise TypeError(f"a callback returned the coroutine {result.__qualname__}, but no event loop can run it; "
                        "use `async with`, or a callback that blocks")
    asyncio.run_coroutine_threadsafe(result, loop).result()
