"""Runs in a pod. Writes entries and visits the example service until stdin closes, and then prints a report.

Usage: clients.py ENDPOINTS [SERVICE_URL]
"""
import contextlib
import http.client
import json
import sys
import threading
import time
import urllib.parse
import uuid
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus

import kvorum

RETRY_S = 2
ATTEMPT_TIMEOUT_S = 0.5
KEYS = 120
PREFIX = uuid.uuid4().hex


def write(client: kvorum.Client, stopping: threading.Event) -> dict[str, object]:
    keys: set[str] = set()
    longest = 0.0
    while not stopping.wait(0.1):
        key, start = f"{PREFIX}/{len(keys)}", time.monotonic()
        client.put(key, "kept", namespace="shards")
        keys.add(key)
        longest = max(longest, time.monotonic() - start)
    stored = {entry.key for entry in client.list(PREFIX, namespace="shards")}
    return {"writes": len(keys), "lost_writes": sorted(keys - stored), "longest_write_s": round(longest, 2)}


def request(method: str, url: str) -> int | None:
    """Returns the number of visits, or None if no attempt succeeded within RETRY_S."""
    target, deadline = url, time.monotonic() + RETRY_S
    while time.monotonic() < deadline:
        parts, target = urllib.parse.urlsplit(target), url
        connection = http.client.HTTPConnection(parts.netloc, timeout=ATTEMPT_TIMEOUT_S)
        with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
            connection.request(method, parts.path)
            response = connection.getresponse()
            if response.status == HTTPStatus.OK:
                return int(json.load(response)["visits"])
            target = response.getheader("Location", url)
        if target == url:
            time.sleep(0.02)
    return None


def visit(service: str, stopping: threading.Event) -> dict[str, object]:
    """A retry can count a visit twice, so a visit is lost only if a counter fails to increase."""
    counts: dict[str, int] = {}
    requests, failed, lost, longest = 0, 0, 0, 0.0
    while not stopping.wait(0.03):
        url, start = f"{service}/{requests % KEYS}", time.monotonic()
        requests += 1
        if (count := request("POST", url)) is None:
            failed += 1
            continue
        lost += count <= counts.get(url, 0)
        counts[url] = count
        longest = max(longest, time.monotonic() - start)
    lost += sum((request("GET", url) or 0) < count for url, count in counts.items())
    return {"visits": requests, "failed_visits": failed, "lost_visits": lost, "longest_visit_s": round(longest, 2)}


def main() -> None:
    stopping = threading.Event()
    with kvorum.Client(sys.argv[1], tls=kvorum.Tls("/tls"), timeout=120) as client, ThreadPoolExecutor() as pool:
        client.get("connected", namespace="shards")
        tasks = [pool.submit(write, client, stopping), *(pool.submit(visit, url, stopping) for url in sys.argv[2:])]
        print("started", flush=True)
        sys.stdin.read()
        stopping.set()
        print(json.dumps({name: value for task in tasks for name, value in task.result().items()}))


if __name__ == "__main__":
    main()
