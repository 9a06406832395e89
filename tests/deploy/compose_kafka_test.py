#!/usr/bin/env python3
"""Runs deploy/compose.kafka.yaml as docs/operations/docker.md says, and uses it from the host.

Usage: compose_kafka_test.py BIN_DIR
It needs root, Podman, and docker with its compose plugin (but no Docker engine), and exits with 77 without them. It
replaces the image kvorum:latest.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

import containers

sys.path.insert(0, str(containers.ROOT / "tests/integration"))
import typed_manual  # noqa: E402

SERVERS = "--bootstrap-server 127.0.0.1:19092,127.0.0.1:29092,127.0.0.1:39092"
PROJECT = f"kvorum-kafka-{os.getpid()}"
RETRY_S = 120


def try_out(shell):
    for block in typed_manual.read_runbooks("docker")["Run Kafka brokers"]:
        shell.type_block(block)
    shell.type_command("export KVORUM_ENDPOINTS=127.0.0.1:7400,127.0.0.1:7410,127.0.0.1:7420")
    shell.type_command(f"echo before | kafka-console-producer {SERVERS} --topic orders --sync")
    leader = json.loads(shell.type_command("kvorumctl -o json broker list"))["header"]["leader_id"]
    shell.type_command(f"docker compose kill controller-{leader}")
    # A new container must find its volume formatted, and register with the new leader.
    shell.type_command("docker compose up -d --no-deps --force-recreate broker-101")
    shell.type_command(f"echo after | kafka-console-producer {SERVERS} --topic orders --sync")
    shell.type_command("sleep 1; kvorumctl broker list | grep -c ' active ' | grep -x 3", RETRY_S)
    read = shell.type_command(f"kafka-console-consumer {SERVERS} --topic orders --from-beginning --max-messages 2")
    assert {"before", "after"} <= set(read.splitlines())


def main():
    containers.require_compose()
    programs = Path(sys.argv[1]).resolve()
    containers.build_kvorum(programs, "docker.io/library/kvorum:latest")
    image = containers.kafka_image()
    tools = subprocess.check_output([containers.ROOT / "deploy/kafka/fetch.sh"], text=True).strip()
    with containers.compose_shell(typed_manual.Shell, PROJECT, programs, tools) as shell:
        shell.type_command(f"export KAFKA_IMAGE={image}")
        # The shell reads commands from its standard input, which `docker compose run` would consume.
        shell.type_command('docker() { command docker "$@" </dev/null; }')
        try_out(shell)


if __name__ == "__main__":
    main()
