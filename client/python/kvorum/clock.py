"""The clock of leases and sessions."""
import time

MIN_SLEEP_S = 0.01  # a smaller difference between the clocks is noise


class SleepCountingClock:
    """Adds each forward jump of the wall clock to the monotonic clock, which may stop while the machine sleeps.

    Setting the wall clock forward therefore ends leases early, which is safe. Thread-safe.
    """

    def __init__(self) -> None:
        # The wall clock's lead, and the time slept. One tuple needs no lock, which a fork could leave held.
        self._state = time.time() - time.monotonic(), 0.0

    def now(self) -> float:
        lead, slept = self._state
        while True:  # a thread switch between the readings would look like a sleep
            before, wall, after = time.monotonic(), time.time(), time.monotonic()
            if after - before < MIN_SLEEP_S / 2:
                break
        if abs(jump := wall - after - lead) >= MIN_SLEEP_S:
            slept += max(jump, 0)
            self._state = lead + jump, slept
        return after + slept


_fallback = SleepCountingClock()


def now() -> float:
    """Returns a monotonic time that includes system sleep."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if hasattr(time, "CLOCK_BOOTTIME") else _fallback.now()
