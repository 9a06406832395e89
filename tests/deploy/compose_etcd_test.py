#!/usr/bin/env python3
"""Follows the header of deploy/compose.etcd.yaml, in the network namespaces of compose_test.py.

Usage: compose_etcd_test.py BIN_DIR
"""
import json
import re
import sys
import tempfile
from pathlib import Path
from typing import Any

import yaml
from compose_test import FILE, Networks, enter_network
from harness import call_etcd, wait_for

# No test uses etcd's own port, so that a mistake cannot reach a real etcd.
TEXT = FILE.with_name("compose.etcd.yaml").read_text(encoding="utf-8").replace("2379", "12379")
# An application beside the controllers, which knows only the alias.
APPLICATION = {"profiles": ["application"], "entrypoint": [
    "curl", "--fail", "--data", '{"key": "YQ==", "value": "Yg=="}', "http://etcd:12379/v3/kv/put"]}


def extend(service: dict[str, Any]) -> dict[str, Any]:
    """Resolves `extends` as Compose does: it merges maps, and concatenates ports."""
    base = yaml.safe_load(FILE.with_name(service["extends"]["file"]).read_text(encoding="utf-8"))
    merged = base["services"][service["extends"]["service"]]
    return dict(merged | service | {"environment": merged["environment"] | service.get("environment", {}),
                                    "ports": merged.get("ports", []) + service.get("ports", [])})


def try_out(engine: Networks) -> None:
    engine.up()
    commands = re.findall(r"^#.* run --rm admin (.*?)  +once$", TEXT, re.MULTILINE)
    for command in commands + commands:  # a repetition changes nothing
        engine.run("admin", *command.split())
    [endpoints] = re.findall(r"^# +export ETCDCTL_ENDPOINTS=(.*)$", TEXT, re.MULTILINE)
    first, *others = endpoints.split(",")
    wait_for(lambda: "header" in call_etcd(first, "kv/range", key=b"a"), "the member knows the tenant")
    engine.run("application", "--silent")

    def client_urls() -> list[str]:
        return sorted(url for member in call_etcd(first, "cluster/member/list")["members"]
                      for url in member.get("clientURLs", []))

    wait_for(lambda: client_urls() == [f"http://controller-{node}:12379" for node in (1, 2, 3)], "all members' URLs")
    engine.kill("controller-1")
    for endpoint in others:
        reply = wait_for(lambda: call_etcd(endpoint, "kv/range", key=b"a").get("kvs"), "a read")
        assert reply[0]["value"] == "Yg==", json.dumps(reply)


def main() -> None:
    enter_network()
    services = {name: extend(service) for name, service in yaml.safe_load(TEXT)["services"].items()}
    with tempfile.TemporaryDirectory(prefix="kvorum-compose-") as work:
        engine = Networks(Path(sys.argv[1]).resolve(), Path(work), services | {"application": APPLICATION})
        try:
            try_out(engine)
        finally:
            engine.down()


if __name__ == "__main__":
    main()
