"""Chooses seeded calls on a small set of keys, so that ranges and conditions often meet."""
import dataclasses
import itertools
import random
from typing import Any

from checker import Checker
from model import Scan

# The last two are in another order in UTF-16 than in UTF-8.
NAMES = ["a", "ab", "b", "\uff5e", "\U0001f600"]
PREFIXES = ["", "a", "a/", "ab/", "b/", "b/a/", "\uff5e", "none/"]
KEYS = [*NAMES, "a/", "a0", *(f"{top}/{name}" for top, name in itertools.product(NAMES[:4], NAMES)),
        *(f"b/a/{name}" for name in NAMES)]
LONG_TTL_S = 3600
MAX_WATCHES = 4


class RandomCalls:
    def __init__(self, checker: Checker, seed: str) -> None:
        self._checker, self._model, self._random = checker, checker.model, random.Random(seed)
        self._watch_count = 0

    def step(self) -> None:
        checker, key = self._checker, self._key()
        weights = {
            lambda: checker.put(key, self._value(), self._ttl(), *self._expectations(key)): 12,
            lambda: checker.delete(key, *self._expectations(key, lowest_version=1)): 2,
            lambda: checker.get(key): 4,
            lambda: checker.stat(key): 2,
            lambda: checker.get_many([self._key() for _ in range(self._random.randint(1, 8))]): 2,
            lambda: checker.count(self._scan()): 2,
            lambda: checker.delete_range(self._range()): 0.5,
            lambda: checker.delete_prefix(self._random.choice(PREFIXES[1:])): 0.5,
            self._scan_pages: 5, self._commit: 6, self._watch: 2, checker.check_watches: 1,
        }
        self._random.choices(list(weights), list(weights.values()))[0]()

    def _chance(self, probability: float) -> bool:
        return self._random.random() < probability

    def _key(self) -> str:
        return self._random.choice(KEYS)

    def _value(self) -> str:
        return self._random.choice(["-", f"x*{self._random.randint(101, 3000)}", f"v{self._random.randrange(10**6)}"])

    def _ttl(self) -> int | None:
        return LONG_TTL_S if self._chance(0.2) else None

    def _near(self, number: int, lowest: int = 0) -> int:
        return max(lowest, number if self._chance(0.75) else self._random.choice([0, number - 1, number + 1]))

    def _expectations(self, key: str, lowest_version: int = 0) -> tuple[int | None, int | None]:
        return (self._near(self._model.version(key), lowest_version) if self._chance(0.25) else None,
                self._near(self._model.writes(key)) if self._chance(0.25) else None)

    def _range(self) -> Scan:
        start, end = sorted(self._random.sample(KEYS, 2))
        return Scan(self._random.choice(["", *PREFIXES]), start if self._chance(0.3) else "",
                    end if self._chance(0.3) else "")

    def _scan(self) -> Scan:
        return dataclasses.replace(self._range(), limit=self._random.choice([None, None, 1, 2, 5]),
                                   reverse=self._chance(0.4), delimiter="/" if self._chance(0.25) else "",
                                   keys_only=self._chance(0.2))

    def _scan_pages(self) -> None:
        scan = self._scan()
        if not scan.delimiter and self._chance(0.2):
            scan = dataclasses.replace(scan, after=self._key())
        while (after := self._checker.pages[self._checker.scan(scan)].next_after) and self._chance(0.7):
            scan = dataclasses.replace(scan, after=after)

    def _condition(self) -> tuple[Any, ...]:
        key = self._key()
        if self._checker.pages and self._chance(0.6):
            return "unchanged", self._random.choice(list(self._checker.pages)[-3:])
        if self._chance(0.5):
            return "version", key, self._near(self._model.version(key))
        return "writes", key, self._near(self._model.writes(key))

    def _write(self) -> tuple[Any, ...]:
        if self._chance(0.7):
            return "put", self._key(), self._value(), self._ttl()
        if self._chance(0.8):
            return "delete", self._key()
        scan = self._range()
        return "delete_range", scan.prefix or "a/", scan.start, scan.end

    def _commit(self) -> None:
        self._checker.commit([self._condition() for _ in range(self._random.randint(0, 2))],
                             [self._write() for _ in range(self._random.randint(1, 4))])

    def _watch(self) -> None:
        if self._watch_count < MAX_WATCHES:
            self._watch_count += 1
            is_exact, positions = self._chance(0.25), self._checker.positions
            self._checker.watch(self._key() if is_exact else self._random.choice(PREFIXES), is_exact,
                                self._random.choice(positions) if positions and self._chance(0.6) else None)
