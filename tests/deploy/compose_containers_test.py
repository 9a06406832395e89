#!/usr/bin/env python3
"""Runs the README's Compose steps in containers, without and with TLS, and then kills and restarts containers.

Usage: compose_containers_test.py BIN_DIR
It needs root, Podman, and docker with its compose plugin (but no Docker engine), and exits with 77 without them. It
replaces the images kvorum:latest and kvorum-example-broker:latest. It omits --build, which would compile Kvorum.
"""
import json
import os
import re
import sys
from pathlib import Path
from typing import Any

import containers
from harness import wait_for

sys.path.insert(0, str(containers.ROOT / "tests/integration"))
import typed_manual  # noqa: E402

PROJECT = f"kvorum-readme-{os.getpid()}"
MANUAL = typed_manual.read_runbooks("docker")
[README_STEPS] = re.findall(r"```bash\n(export COMPOSE_FILE=.*?)```", typed_manual.read_file("README.md"), re.DOTALL)
SELECT, START, *SEND = README_STEPS.replace(" --build", "").splitlines()


class Reader(typed_manual.Shell):
    def type_command(self, command: str, patience_s: float = 0) -> str:
        # The shell reads commands from its standard input, which Compose would consume.
        return super().type_command(f"{{ {command}; }} </dev/null", patience_s)

    def produce(self, text: str, broker: int) -> None:
        self.type_command(f"echo {text} | docker compose exec -T broker-{broker} broker produce greetings")

    def read_all(self, group: str) -> list[str]:
        """Returns the messages without the duplicates that a retry can store."""
        output = self.type_command(f"docker compose exec -T broker-1 broker consume --group {group} greetings")
        return list(dict.fromkeys(output.splitlines()))

    def describe_topic(self) -> Any:
        return json.loads(self.type_command("kvorumctl --timeout 1m -o json topic get greetings"))


def follow_the_readme(reader: Reader) -> None:
    output = "".join(map(reader.type_command, (SELECT, START, *SEND)))
    assert output.endswith("stored at offset 0\nhello\n"), output


def kill_the_leaders(reader: Reader) -> None:
    reader.type_block(MANUAL["Use Compose"][0])
    topic = reader.describe_topic()
    controller, broker = topic["header"]["leader_id"], topic["partitions"][0]["leader"]
    reader.type_command(f"docker compose kill controller-{controller} broker-{broker}")
    reader.produce("again", broker % 3 + 1)
    reader.type_command(f"docker compose start controller-{controller} broker-{broker}")
    wait_for(lambda: len(reader.describe_topic()["partitions"][0]["isr"]) == 3, "the broker is in sync", interval=1)
    assert reader.read_all("after-kill") == ["hello", "again"]


def restart_without_the_last_leader(reader: Reader) -> None:
    """Kvorum elects broker 2 only if its new container presents the epoch that the old one has saved."""
    for broker in (1, 2, 3):
        reader.type_command(f"docker compose stop broker-{broker}")
    reader.type_command("docker compose down && docker compose up -d broker-1 broker-2")
    assert reader.read_all("after-restart") == ["hello", "again"]


def follow_the_manual_with_tls(reader: Reader) -> None:
    select, allow_offsets = MANUAL["Turn on TLS"]
    reader.type_block(select)
    reader.type_command(START)
    for block in (allow_offsets, *MANUAL["Produce and consume"]):
        reader.type_block(block)
    assert "User:reader" in reader.type_command("docker compose run --rm reader whoami")
    assert "User:broker-" in reader.type_command("docker compose run --rm --no-deps admin history")


def main() -> None:
    containers.require_compose()
    programs = Path(sys.argv[1]).resolve()
    containers.build_kvorum(programs, "docker.io/library/kvorum:latest")
    containers.build_example_broker()
    with containers.compose_shell(Reader, PROJECT, programs) as reader:
        follow_the_readme(reader)
        kill_the_leaders(reader)
        restart_without_the_last_leader(reader)
        reader.type_command("docker compose down --volumes --timeout 0")
        follow_the_manual_with_tls(reader)


if __name__ == "__main__":
    main()
