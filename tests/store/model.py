"""A sorted map with the store's rules, for one namespace."""
from dataclasses import dataclass
from typing import NamedTuple


class Entry(NamedTuple):
    """The fields of an ENTRY, without the times."""

    key: str
    value: str
    version: int
    created_version: int
    write_count: int
    expires: bool


Event = Entry | str  # a put, or the key of a delete


def key_of(event: Event) -> str:
    return event if isinstance(event, str) else event.key


@dataclass(frozen=True)
class Scan:
    """The arguments of a scan, in the driver's order. Python orders strings like their UTF-8 bytes."""

    prefix: str = ""
    start: str = ""
    end: str = ""
    after: str = ""
    limit: int | None = None
    reverse: bool = False
    delimiter: str = ""
    keys_only: bool = False

    def has_in_range(self, key: str) -> bool:
        return key.startswith(self.prefix) and key >= self.start and (not self.end or key < self.end)

    def follows(self, item: str, other: str) -> bool:
        return item < other if self.reverse else item > other

    def item_of(self, key: str) -> tuple[str, bool]:
        """Returns the key or the prefix into which it is folded, and whether it is folded."""
        at = key.find(self.delimiter, len(self.prefix)) if self.delimiter else -1
        return (key, False) if at < 0 else (key[:at + len(self.delimiter)], True)


class Page(NamedTuple):
    scan: Scan
    entries: list[Entry]
    prefixes: list[str]
    next_after: str


class Model:
    def __init__(self) -> None:
        self.entries: dict[str, Entry] = {}
        self.commits: list[list[Event]] = []
        self._events: list[Event] = []  # of the current commit

    def version(self, key: str) -> int:
        return self.entries[key].version if key in self.entries else 0

    def writes(self, key: str) -> int:
        return self.entries[key].write_count if key in self.entries else 0

    def keys(self, scan: Scan) -> list[str]:
        return sorted(filter(scan.has_in_range, self.entries))

    def scan(self, scan: Scan) -> Page:
        items = sorted({scan.item_of(key) for key in self.keys(scan)}, reverse=scan.reverse)
        items = [item for item in items if not scan.after or scan.follows(item[0], scan.after)]
        shown = items[:scan.limit]
        return Page(scan, [self.entries[key] for key, is_folded in shown if not is_folded],
                    [prefix for prefix, is_folded in shown if is_folded], shown[-1][0] if shown != items else "")

    def is_unchanged(self, page: Page) -> bool:
        scan = page.scan
        keys = [key for key in self.keys(scan) if (not scan.after or scan.follows(key, scan.after))
                and not (page.next_after and scan.follows(key, page.next_after))]
        return [self.entries[key] for key in keys] == sorted(page.entries)

    def put(self, key: str, value: str, version: int, expires: bool) -> Entry:
        assert version > self.version(key), f"version {version} does not follow {self.entries[key]}"
        created = self.entries[key].created_version if key in self.entries else version
        entry = self.entries[key] = Entry(key, value, version, created, self.writes(key) + 1, expires)
        self._events.append(entry)
        return entry

    def delete(self, keys: list[str]) -> int:
        deleted = [key for key in keys if self.entries.pop(key, None)]
        self._events += deleted
        return len(deleted)

    def end_commit(self) -> None:
        self.commits.append(self._events)
        self._events = []
