#!/usr/bin/env python3
"""Changes only the controllers' image in a Compose file for Kafka, on existing, lost and new volumes.

Usage: compose_switch_test.py BIN_DIR
It needs root, Podman, and docker with its compose plugin (but no Docker engine), and exits with 77 without them.
"""
import contextlib
import os
import sys
import tempfile
from pathlib import Path

import containers
from harness import enter_network, run, say, wait_for

IMAGE = "localhost/kvorum-test-switch:latest"
PROJECT = f"kvorum-switch-{os.getpid()}"
FILE = containers.ROOT / "tests/deploy/kafka_image/compose.yaml"
CONTROLLERS = ("controller-1", "controller-2", "controller-3")
SERVER = ("--bootstrap-server", "127.0.0.1:19092")
ENDPOINTS = ",".join(f"{name}:9093" for name in CONTROLLERS)


class Stack:
    def __init__(self, address, kafka_image, tools):
        self._tools = tools
        self.environment = {**os.environ, "DOCKER_HOST": address, "KAFKA_IMAGE": kafka_image,
                            "CONTROLLER_IMAGE": kafka_image}

    def compose(self, *words):
        return run("docker", "compose", "--project-name", PROJECT, "--file", FILE, "--progress", "quiet", *words,
                   env=self.environment, input="")

    def ctl(self, *words):
        return self.compose("exec", "-T", CONTROLLERS[0], "kvorumctl", "--endpoints", ENDPOINTS, *words)

    def wait_for_log(self, service, text):
        wait_for(lambda: text in self.compose("logs", service), f"{service} to log {text}", timeout=240, interval=1)

    def write(self, topic):
        """Creating the topic needs an active controller."""
        run(self._tools / "kafka-topics", *SERVER, "--create", "--if-not-exists", "--topic", topic)
        run(self._tools / "kafka-console-producer", *SERVER, "--topic", topic, "--sync", input=f"{topic}\n")

    def read(self, topic):
        return run(self._tools / "kafka-console-consumer", *SERVER, "--topic", topic, "--partition", "0",
                   "--from-beginning", "--max-messages", "1", "--timeout-ms", "60000").splitlines()[0]


def switch(stack):
    stack.compose("up", "--detach")
    stack.wait_for_log("broker", "Kafka Server started")
    stack.write("on-kraft")
    stack.environment["CONTROLLER_IMAGE"] = IMAGE
    for service in CONTROLLERS:
        stack.compose("up", "--detach", "--no-deps", service)
        stack.wait_for_log(service, "KRaft can still start" if service == CONTROLLERS[0] else "kvorumd ready")
    stack.write("switched")
    assert stack.read("on-kraft") == "on-kraft"


def lose_volumes(stack, work):
    stack.compose("kill", *CONTROLLERS)
    stack.compose("down", "--volumes", *CONTROLLERS)
    stack.compose("up", "--detach", "--no-deps", *CONTROLLERS)
    for service in CONTROLLERS:
        stack.wait_for_log(service, "kvorumd ready")
    assert "switched" not in stack.ctl("topic", "list")
    (work / "copy").mkdir()
    for name in ("meta.properties", "__cluster_metadata-0"):
        stack.compose("cp", f"broker:/var/lib/kafka/data/{name}", work / "copy")
    run("chmod", "-R", "a+rX", work / "copy")
    stack.compose("cp", work / "copy", f"{CONTROLLERS[0]}:/tmp/copy")
    # The new containers have other addresses, and the broker caches the old ones for 30 seconds.
    stack.ctl("--timeout", "240s", "kafka", "recover", "--yes", "/tmp/copy")
    stack.write("recovered")
    assert stack.read("switched") == "switched"
    assert stack.compose("logs", "broker").count("Kafka Server started") == 1


def found(stack):
    stack.compose("down", "--volumes", "--timeout", "0")
    stack.compose("up", "--detach")
    stack.wait_for_log("broker", "Kafka Server started")
    stack.write("new")
    assert stack.read("new") == "new" and "switched" not in stack.ctl("topic", "list")


def main():
    containers.require_compose()
    containers.build_kvorum(Path(sys.argv[1]).resolve(), IMAGE, "--target", "kafka")
    kafka_image = containers.kafka_image()
    tools = Path(run(containers.ROOT / "deploy/kafka/fetch.sh").strip())
    enter_network()
    with contextlib.ExitStack() as cleanup:
        work = Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="kvorum-switch-")))
        stack = Stack(containers.serve_docker_api(work, cleanup), kafka_image, tools)
        cleanup.callback(stack.compose, "down", "--volumes", "--timeout", "0")
        try:
            switch(stack)
            say("switched on existing volumes")
            lose_volumes(stack, work)
            say("recovered on new volumes")
            found(stack)
        except BaseException:
            print(stack.compose("logs", "--tail", "12"))
            raise


if __name__ == "__main__":
    main()
