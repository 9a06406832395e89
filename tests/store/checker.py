"""Makes calls in one namespace, and compares each result with the model."""
import dataclasses
import time
from typing import Any, Sequence

from driver import Call, Driver, word
from model import Entry, Event, Model, Page, Scan, key_of

CLOCK_SLACK_MS = 60_000
WRONG_VERSION = "INVALID_UPDATE_VERSION"


def offset_of(position: str) -> int:
    return int(position.split(":")[2])


@dataclasses.dataclass
class Watch:
    call: Call
    prefix: str
    is_exact: bool
    next_commit: int  # an index into Model.commits
    offset: int  # up to which it has reported

    def matches(self, event: Event) -> bool:
        return key_of(event) == self.prefix if self.is_exact else key_of(event).startswith(self.prefix)


class Checker:
    """The only writer of its namespace. Not thread-safe."""

    def __init__(self, driver: Driver, namespace: str) -> None:
        self.model = Model()
        self.pages: dict[int, Page] = {}  # by the id of their scan
        self.positions: list[tuple[str, int]] = []  # each with the number of commits before it
        self._driver, self._namespace = driver, namespace
        self._watches: list[Watch] = []
        self._times: dict[int, int] = {}  # by version
        self._start_ms = time.time() * 1000

    def send(self, command: str, *arguments: object) -> Call:
        return self._driver.send(command, self._namespace, *arguments)

    def _parse(self, text: str) -> Entry:
        """Also checks that each write has one plausible time, in all responses and events."""
        key, value, *numbers = text.split(",")
        version, created_version, write_count, created_ms, modified_ms, expires = map(int, numbers)
        for write, ms in ((created_version, created_ms), (version, modified_ms)):
            assert self._times.setdefault(write, ms) == ms, f"{text}: version {write} had another time"
            assert self._start_ms - CLOCK_SLACK_MS < ms < time.time() * 1000 + CLOCK_SLACK_MS, text
        return Entry(key, value, version, created_version, write_count, bool(expires))

    def _note(self, position: str) -> None:
        self.positions.append((position, len(self.model.commits)))

    def _holds(self, key: str, version: int | None, writes: int | None) -> bool:
        return version in (None, self.model.version(key)) and writes in (None, self.model.writes(key))

    def put(self, key: str, value: str, ttl: int | None = None, version: int | None = None,
            writes: int | None = None) -> None:
        call = self.send("put", key, value, ttl, version, writes)
        if not self._holds(key, version, writes):
            return call.expect_error(WRONG_VERSION)
        self.model.put(key, value, int(call.result()[0]), ttl is not None)
        self.model.end_commit()

    def delete(self, key: str, version: int | None = None, writes: int | None = None) -> None:
        call = self.send("delete", key, version, writes)
        if not self._holds(key, version if key in self.model.entries else None, writes):
            return call.expect_error(WRONG_VERSION)
        self._expect_deletion(call, [key])

    def delete_range(self, scan: Scan) -> None:
        call = self.send("delete_range", scan.prefix, scan.start, scan.end)
        if not (scan.prefix or scan.start or scan.end):
            return call.expect_error("-")
        self._expect_deletion(call, self.model.keys(scan))

    def delete_prefix(self, prefix: str) -> None:
        self._expect_deletion(self.send("delete_prefix", prefix), self.model.keys(Scan(prefix)))

    def _expect_deletion(self, call: Call, keys: list[str]) -> None:
        call.expect(self.model.delete(keys))
        self.model.end_commit()

    def get(self, key: str) -> None:
        entry = self.model.entries.get(key)
        self.send("get", key).expect(*([entry.value, entry.version] if entry else []))

    def stat(self, key: str) -> None:
        call, entry = self.send("stat", key), self.model.entries.get(key)
        _compare(call, list(map(self._parse, call.result())), [entry] if entry else [])

    def get_many(self, keys: list[str], is_atomic: bool = True) -> None:
        call = self.send("get_many", *keys)
        position, flag, *found = call.result()
        _compare(call, (flag, [None if text == "-" else self._parse(text) for text in found]),
                 (word(is_atomic), [self.model.entries.get(key) for key in keys]))
        self._note(position)

    def scan(self, scan: Scan) -> int:
        """Returns the page's id."""
        call = self.send("scan", *dataclasses.astuple(scan))
        position, next_after, *items = call.result()
        page = self.pages[call.number] = self.model.scan(scan)
        entries = [entry._replace(value="-") if scan.keys_only else entry for entry in page.entries]
        _compare(call, (next_after, [self._parse(item) if "," in item else item for item in items]),
                 (word(page.next_after), [*entries, *page.prefixes]))
        self._note(position)
        return call.number

    def count(self, scan: Scan) -> None:
        page = self.model.scan(Scan(scan.prefix, scan.start, scan.end, delimiter=scan.delimiter))
        call = self.send("count", scan.prefix, scan.start, scan.end, scan.delimiter)
        call.expect(len(page.entries) + len(page.prefixes))

    def commit(self, conditions: Sequence[tuple[Any, ...]], writes: Sequence[tuple[Any, ...]]) -> bool:
        """Takes STEPs, and returns whether they were applied."""
        call = self.send("commit", *conditions, *writes)
        if any(kind == "unchanged" and self.pages[name].scan.delimiter for kind, name, *_ in conditions):
            call.expect_error("-")
            return False
        if not all(self._is_met(*condition) for condition in conditions):
            call.expect_error(WRONG_VERSION)
            return False
        position, *results = call.result()
        _compare(call, results, [self._apply(write, result) for write, result in zip(writes, results, strict=True)])
        self.model.end_commit()
        self._note(position)
        return True

    def _is_met(self, kind: str, name: Any, number: int = 0) -> bool:
        if kind == "unchanged":
            return self.model.is_unchanged(self.pages[name])
        return number == (self.model.version(name) if kind == "version" else self.model.writes(name))

    def _apply(self, write: tuple[Any, ...], result: str) -> str:
        """Returns the expected result. Only a put's version is taken from the real one."""
        kind, *arguments = write
        if kind == "put":
            key, value, ttl = arguments
            entry = self.model.put(key, value, int(result.split(",")[0]), ttl is not None)
            return word((entry.version, entry.created_version, entry.write_count, 0))
        return word((0, 0, 0, self.model.delete(arguments if kind == "delete" else self.model.keys(Scan(*arguments)))))

    def watch(self, prefix: str, is_exact: bool = False, since: tuple[str, int] | None = None) -> None:
        """Starts a watch. Without `since`, checks that its snapshot has all earlier writes."""
        position, next_commit = since or ("", len(self.model.commits))
        watch = Watch(self.send("watch", prefix, is_exact, position, False), prefix, is_exact, next_commit, 0)
        if since is None:
            kind, position, is_snapshot, *events = watch.call.reply()
            _compare(watch.call, (kind, is_snapshot), ("batch", "1"))
            _compare(watch.call, [self._parse(event.removeprefix("put,")) for event in events],
                     sorted(filter(watch.matches, self.model.entries.values())))
        watch.offset = offset_of(position)
        self._watches.append(watch)

    def check_watches(self) -> None:
        """Waits until each watch has reported one batch for each commit that it matches."""
        for watch in self._watches:
            for commit in self.model.commits[watch.next_commit:]:
                if expected := list(filter(watch.matches, commit)):
                    _compare(watch.call, self._next_batch(watch), expected)
            watch.next_commit = len(self.model.commits)

    def _next_batch(self, watch: Watch) -> list[Event]:
        reply = watch.call.reply()
        assert reply[0] == "batch" and reply[2] == "0", f"{watch.call.line}\nexpected a commit, found {reply}"
        events: list[Event] = []
        for kind, _, rest in (text.partition(",") for text in reply[3:]):
            events.append(self._parse(rest) if kind == "put" else rest.split(",")[0])
            version = int(rest.split(",")[2 if kind == "put" else 1])
            assert watch.offset <= version < offset_of(reply[1]), f"{watch.call.line}\nout of order: {reply}"
            watch.offset = version + 1
        watch.offset = offset_of(reply[1])
        return events


def _compare(call: Call, found: object, expected: object) -> None:
    assert found == expected, f"{call.line[:300]}\nexpected {str(expected)[:2000]}\nfound {str(found)[:2000]}"
