#!/usr/bin/env python3
"""Runs calls of the Python library for store_test.py. README.md describes the protocol."""
import sys
import threading
from typing import Any, Iterable

import kvorum
from kvorum import v1

output_lock = threading.Lock()
pages: dict[str, kvorum.Page] = {}


def show(item: object) -> str:
    if isinstance(item, tuple):
        return ",".join(map(show, item))
    if isinstance(item, kvorum.StoredEntry):
        return show((item.key, item.value, item.version, item.created_version, item.write_count, item.created_ms,
                     item.modified_ms, item.expires))
    if isinstance(item, v1.Position):
        return f"{item.generation}:{item.epoch}:{item.offset}"
    if isinstance(item, bytes):
        item = f"{chr(item[0])}*{len(item)}" if len(item) > 100 else item.decode()
    return "-" if item in (None, "") else str(int(item) if isinstance(item, bool) else item)


def reply(*items: object) -> None:
    with output_lock:
        sys.stdout.buffer.write(" ".join(map(show, items)).encode() + b"\n")
        sys.stdout.buffer.flush()


def parse(words: Iterable[str]) -> list[str]:
    return ["" if word == "-" else word for word in words]


def number(word: str) -> int | None:
    return int(word) if word else None


def value_of(word: str) -> str:
    return word[0] * int(word[2:]) if word[1:2] == "*" else word


def commit(transaction: kvorum.Transaction[kvorum.Committed], steps: list[str]) -> list[object]:
    for step in steps:
        match parse(step.split(",")):
            case "version", key, version:
                transaction.require_version(key, int(version))
            case "writes", key, count:
                transaction.require_writes(key, int(count))
            case "unchanged", scan:
                transaction.require_unchanged(pages[scan])
            case "put", key, value, ttl:
                transaction.put(key, value_of(value), ttl=number(ttl))
            case "delete", key:
                transaction.delete(key)
            case "delete_range", prefix, start, end:
                transaction.delete_range(prefix, start=start, end=end)
    done = transaction.commit()
    return [done.position, *((each.version, each.created_version, each.write_count, each.deleted_count)
                             for each in done.results)]


def watch(client: kvorum.Client, line_id: str, namespace: str, prefix: str, exact: str, since: str,
          progress: str) -> None:
    fields: dict[str, Any] = dict(zip(("generation", "epoch", "offset"), map(number, since.split(":"))))
    for batch in client.watch_batches(prefix, since=v1.Position(**fields) if since else None, exact=exact == "1",
                                      namespace=namespace, progress=progress == "1"):
        reply(line_id, "batch", batch.position, batch.is_snapshot,
              *(("put", event.entry) if event.type == "put" else ("delete", event.entry.key, event.entry.version)
                for event in batch.events))


def execute(client: kvorum.Client, line_id: str, command: str, space: str, arguments: list[str]) -> list[object]:
    match command, *arguments:
        case "put", key, value, ttl, version, writes:
            return [client.put(key, value_of(value), ttl=number(ttl), expected_version=number(version),
                               expected_writes=number(writes), namespace=space)]
        case "update", key, value, ttl, version:
            return [client.put(key, value, ttl=number(ttl), expected_version=number(version), keep_owner=not ttl,
                               keep_value=not value, namespace=space)]
        case "get", key:
            return [entry.value, entry.version] if (entry := client.get(key, namespace=space)) else []
        case "stat", key:
            return [stored] if (stored := client.stat(key, namespace=space)) else []
        case "delete", key, version, writes:
            return [client.delete(key, expected_version=number(version), expected_writes=number(writes),
                                  namespace=space)]
        case "get_many", *_:
            found = client.get_many(arguments, namespace=space)
            return [found.position, found.is_atomic, *map(found.entries.get, arguments)]
        case "scan", prefix, start, end, after, limit, reverse, delimiter, keys_only:
            page = pages[line_id] = client.scan(prefix, start=start, end=end, after=after, limit=number(limit),
                                                reverse=reverse == "1", delimiter=delimiter,
                                                keys_only=keys_only == "1", namespace=space)
            return [page.position, page.next_after, *page.entries, *page.prefixes]
        case "count", prefix, start, end, delimiter:
            return [client.count(prefix, start=start, end=end, delimiter=delimiter, namespace=space)]
        case "delete_range", prefix, start, end:
            return [client.delete_range(prefix, start=start, end=end, namespace=space)]
        case "delete_prefix", prefix:
            return [client.delete_prefix(prefix, namespace=space)]
        case "commit", *_:
            return commit(client.transaction(namespace=space), arguments)
        case "watch", prefix, exact, since, progress:
            watch(client, line_id, space, prefix, exact, since, progress)
    raise ValueError(f"{command} is unknown, or has ended")


def serve(client: kvorum.Client, line: str) -> None:
    line_id, command, namespace, *arguments = parse(line.split())
    try:
        reply(line_id, "ok", *execute(client, line_id, command, namespace, arguments))
    except kvorum.CallError as error:
        reply(line_id, "error", error.reason, str(error))
    except ValueError as error:
        reply(line_id, "error", "", str(error))


def main() -> None:
    with kvorum.Client(sys.argv[1], timeout=60, batching=sys.argv[2] == "batching") as client:
        for line in sys.stdin.buffer:
            threading.Thread(target=serve, args=(client, line.decode()), daemon=True).start()


if __name__ == "__main__":
    main()
