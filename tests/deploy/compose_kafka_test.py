#!/usr/bin/env python3
"""Runs deploy/compose.kafka.yaml as docs/operations/docker.md says, and uses it from the host.

Usage: compose_kafka_test.py BIN_DIR
It needs root, Podman, and docker with its compose plugin (but no Docker engine), and exits with 77 without them. It
replaces the image kvorum:latest.
"""

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import containers
from harness import enter_network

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
    enter_network()
    with contextlib.ExitStack() as stack:
        work = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="kvorum-compose-")))
        (work / "deploy").symlink_to(containers.ROOT / "deploy")
        address = containers.serve_docker_api(work, stack)
        plugins = os.environ.get("DOCKER_CONFIG", Path.home() / ".docker")
        shell = typed_manual.Shell(str(work), f"{programs}:{tools}:{os.environ['PATH']}")
        shell.type_command(f"export DOCKER_HOST={address} DOCKER_CONFIG='{plugins}' KAFKA_IMAGE={image}"
                           f" COMPOSE_PROJECT_NAME={PROJECT} COMPOSE_PROGRESS=quiet")
        # The shell reads commands from its standard input, which `docker compose run` would consume.
        shell.type_command('docker() { command docker "$@" </dev/null; }')
        compose = ["docker", "--host", address, "compose", "-p", PROJECT]
        stack.callback(subprocess.call, [*compose, "--progress", "quiet", "down", "--volumes", "--timeout", "0"])
        containers.repeat(lambda: containers.check_health(PROJECT), stack)
        stack.callback(containers.end_group, shell.bash.pid)
        try:
            try_out(shell)
        except BaseException:
            subprocess.call([*compose, "logs", "--tail", "12"])
            raise


if __name__ == "__main__":
    main()
