#!/usr/bin/env python3
"""Repeats a release's calls to etcd's JSON API on its data directory, and again after a restore of its backup.

Usage: tenants_kept.py BIN_DIR RELEASED_DIR
"""
import json
import sys
import tempfile
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any, Iterator

from harness import wait_for
from programs import Controller, released_data

TENANT_PORTS = "--etcd-tenant-ports=29371-29379"  # the data of b18b0da names two of them


def post(address: str, path: str, body: dict[str, Any], token: str | None) -> dict[str, Any]:
    """Returns the response. That of a watch has the number of events that `body` asks for."""
    request = urllib.request.Request(f"http://{address}/v3/{path}", json.dumps(body).encode(),
                                     {"Authorization": token} if token else {})
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=40) as response:
            if path != "watch":
                return dict(json.load(response))
            events: list[Any] = []
            results = (json.loads(line)["result"] for line in response)
            while len(events) < body["events"] and not (result := next(results)).get("canceled"):
                events += result.get("events", [])
            return {"events": events}
    except urllib.error.HTTPError as error:
        return dict(json.load(error))


def repeat(address: str, call: dict[str, Any]) -> dict[str, Any]:
    """Returns the answer in the recorded form, which has no remaining time and only the revision as its header."""
    if "port" in call:  # a tenant's own
        address = f"{address.rpartition(':')[0]}:{call['port']}"
    token = call["login"] and post(address, "auth/authenticate", call["login"], None).get("token", "refused")
    answer = post(address, call["path"], call["body"], token)
    answer.pop("TTL", None)
    answer.pop("error", None)  # repeats "message", from 0.7.0 on
    for unordered in "keys", "leases":
        answer.get(unordered, []).sort(key=json.dumps)
    return answer | {"header": answer.get("header", {}).get("revision")}


def differences(controller: Controller, calls: list[dict[str, Any]], ignored: dict[str, None]) -> Iterator[str]:
    address = controller.listeners["etcd"][controller.node_id]
    wait_for(lambda: controller.ask("tenant list").returncode == 0, "the controller serves")
    for call in calls:
        if (answer := repeat(address, call)) | ignored != call["answer"] | ignored:
            yield f"{call['path']} {call['body']} now gives {str(answer)[:200]}"


def main(bin_dir: str, released_dir: str) -> int:
    released, programs = Path(released_dir), Path(bin_dir)
    calls = json.loads((released / "tenants.json").read_text(encoding="utf-8"))
    flags = [TENANT_PORTS] if any("port" in call for call in calls) else []
    with released_data(released) as data, Controller(programs, data, "etcd", flags=flags) as controller:
        found = list(differences(controller, calls, {}))
    # A restore raises the revision and keeps no history.
    with (tempfile.TemporaryDirectory() as scratch,
          Controller(programs, Path(scratch) / "data", "etcd", flags=flags) as controller):
        controller.ask(f"cluster init --from-backup {released / 'cluster.backup'} --trust-backup").check_returncode()
        found += differences(controller, [call for call in calls if not call["history"]], {"header": None})
    print(f"{len(calls)} calls, {len(found)} differences", *found, sep="\n")
    return 1 if found or not calls else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
