"""Checks that the clients of release 0.4 receive values of the largest size, and entries with a time to live.

A reader takes ENDPOINTS. It watches the prefix "large/" until the key "large/~end" exists, and then lists and gets the
entries. For each one it prints "SOURCE KEY CRC32", or "watch KEY deleted". The sources are watch, list, get and cache,
which is a full copy of the metadata. The Go library has no such copy. For C++, kvorumctl and demo_broker are used.
"""
import base64
import json
import random
import sys
import zlib

from harness import TOP, Process, Quorum, run, wait_for
from old_release import OldRelease

sys.path.insert(0, str(TOP / "client/python"))
import kvorum  # noqa: E402

SIZE = 1_000_000
END, EXPIRING, LASTING = "large/~end", "large/expiring", "large/lasting"
# Together, they exceed the 16 MiB that a client accepts in one message. The values are text, for `entry get`.
VALUES = {key: base64.b64encode(random.Random(key).randbytes(SIZE))[:SIZE]
          for key in (*(f"large/{number:02}" for number in range(20)), LASTING, END)}
EXPIRING_VALUE = b"x" * SIZE

Event = tuple[str, str]  # a key, and a checksum or "deleted"


def put_event(key: str, value: bytes) -> Event:
    return key, str(zlib.crc32(value))


STORED = sorted(put_event(key, value) for key, value in VALUES.items())
EXPIRY = [put_event(EXPIRING, EXPIRING_VALUE), (EXPIRING, "deleted")]


def write_values(quorum: Quorum) -> None:
    """Writes with the current client. Each transaction has as many values as fit into a request."""
    with kvorum.Client(quorum.endpoints, timeout=60) as client:
        for first in range(0, 20, 4):
            transaction = client.transaction()
            for key in list(VALUES)[first:first + 4]:
                transaction = transaction.put(key, VALUES[key])
            transaction.commit()
        client.put(LASTING, VALUES[LASTING], ttl=3600)
        client.put(EXPIRING, EXPIRING_VALUE, ttl=1)
        wait_for(lambda: client.get(EXPIRING) is None, "the expiry", interval=0.5)
        client.put(END, VALUES[END])


def watched_by_kvorumctl(watch: Process) -> list[Event]:
    records = [json.loads(line).get("record", {}) for line in watch.lines if line.startswith("{")]
    return [put_event(record["entry"]["key"], base64.b64decode(record["entry"]["value"])) if "entry" in record
            else (record["remove_entry"]["key"], "deleted") for record in records if record]


class Readers:
    """One reader for each library. If they start after `write_values`, they get the values in snapshots."""

    def __init__(self, quorum: Quorum, old: OldRelease, broker_id: int) -> None:
        self._quorum, self._old, self._broker_id = quorum, old, broker_id
        self._readers = {language: old.spawn(command) for language, command in old.readers.items()}
        self._watch = quorum.spawn(*old.ctl_command("-o", "json", "watch", "--kind=entry", "--prefix=large/"))
        self._broker = quorum.spawn(old.bin_dir / "demo_broker", f"--id={broker_id}", "--endpoints", quorum.endpoints)
        self._broker.expect(" snapshot records=")

    def check(self, expiry: list[Event]) -> None:
        """Waits for the readers to end. The watches must also have seen the events `expiry`."""
        watched = [*STORED[:-1], *expiry, STORED[-1]]
        for language, reader in self._readers.items():
            assert reader.wait() == 0, f"{language}: {reader}"
            assert reader.find(r"^watch (\S+) (\w+)$") == watched, f"{language}: {reader.lines}"
            for source in ("list", "get") if language == "go" else ("list", "get", "cache"):
                assert sorted(reader.find(rf"^{source} (large/\S+) (\w+)$")) == STORED, f"{language}: {reader.lines}"
        wait_for(lambda: any(END in line for line in self._watch.lines) or not self._watch.is_running(), "kvorumctl")
        assert self._watch.stop() == 0, [line[:200] for line in self._watch.lines]
        assert watched_by_kvorumctl(self._watch) == watched
        self._check_broker(is_live=bool(expiry))

    def _check_broker(self, is_live: bool) -> None:
        """A write that waits for the brokers returns once they have applied it and all earlier commits."""
        def is_active() -> bool:
            return any(each["broker_id"] == self._broker_id and not each["fenced"]
                       for each in self._quorum.ctl("broker", "list")["brokers"])

        wait_for(is_active, self._broker)
        run(*self._old.ctl_command("entry", "put", f"applied-{self._broker_id}", "--wait=applied"))
        self._broker.expect(f"applied-{self._broker_id}")
        assert self._broker.stop() == 0, self._broker
        assert len(self._broker.find(rf"\({SIZE} bytes\)")) == (len(VALUES) + 1 if is_live else 0), self._broker


def check_reads_of_kvorumctl(old: OldRelease) -> None:
    entries = json.loads(run(*old.ctl_command("-o", "json", "entry", "list", "--prefix=large/")))["entries"]
    assert [put_event(each["key"], base64.b64decode(each["value"])) for each in entries] == STORED
    assert all(old.get(key).encode() == VALUES[key] for key in (LASTING, END))
