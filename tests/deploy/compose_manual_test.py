#!/usr/bin/env python3
"""Runs the runbooks of docs/operations/docker.md on deploy/compose.yaml while the host keeps writing.

Usage: compose_manual_test.py BIN_DIR OLDER_COMMIT OLDER_BIN_DIR
The cluster starts on an older release, whose kvorumd and kvorumctl are in OLDER_BIN_DIR. It is upgraded, loses its
leader and a volume, is rolled back, is upgraded again, and loses two and then all volumes. After each step, every
acknowledged write must be present.
The test replaces the images kvorum:latest and kvorum-example-broker:latest.
It needs root, Podman, and docker with its compose plugin (but no Docker engine), and exits with 77 without them.
"""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import containers
from harness import USER_ENVIRONMENT, enter_network, run, wait_for

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
import steady_writer  # noqa: E402
import typed_manual  # noqa: E402

LIBRARY = "docker.io/library/"  # where Docker looks for a short name
OLDER, NEWER = "kvorum:test-older", "kvorum:test-newer"
PROJECT = f"kvorum-manual-{os.getpid()}"
NODES = (1, 2, 3)


def build_images(programs: Path, commit: str, older_programs: Path, context: Path) -> None:
    flags = USER_ENVIRONMENT.get("KVORUM_BUILD_FLAGS", "").split()
    run("deploy/image.sh", programs, LIBRARY + NEWER)
    containers.build_example_broker()
    # Build the older image from its own Dockerfile, with prebuilt programs replacing the compile stage.
    context.mkdir()
    run("sh", "-c", 'git archive "$0" deploy | tar -xC "$1"', commit, context)
    run("install", "-s", "-t", context, older_programs / "kvorumd", older_programs / "kvorumctl")
    stages = (context / "deploy/Dockerfile").read_text(encoding="utf-8").replace("\\\n", "").split("\nFROM ")
    stage = re.sub(r"COPY --from=build .*", "COPY kvorumd kvorumctl /usr/local/bin/", stages[2])
    (context / "Dockerfile").write_text(f"FROM {stage}", encoding="utf-8")
    run("podman", "build", *flags, "--tag", LIBRARY + OLDER, context)


class Operator:
    """Runs the runbooks in a shell, and causes the failures that they repair."""

    def __init__(self, programs: Path, home: Path, engine: str) -> None:
        (home / "deploy").symlink_to(typed_manual.TOP / "deploy")
        path = f"{programs}:{os.environ['PATH']}"
        self.shell = typed_manual.Shell(str(home), path)
        self.type = self.shell.type_command
        plugins = os.environ.get("DOCKER_CONFIG", Path.home() / ".docker")
        self.type(f"export DOCKER_HOST={engine} DOCKER_CONFIG='{plugins}' COMPOSE_PROJECT_NAME={PROJECT}")
        self.type("export COMPOSE_PROGRESS=quiet")
        # The shell reads commands from its standard input, which `docker compose run` would consume.
        self.type('docker() { command docker "$@" </dev/null; }')
        self.follow("Use Compose")
        self.writer = steady_writer.Writer({"PATH": path, "KVORUM_ENDPOINTS": self.ask("echo $KVORUM_ENDPOINTS")})

    def ask(self, command: str) -> str:
        output, code = self.shell.run(command)
        assert code == 0, f"{command}: {output}"
        return output.strip()

    def follow(self, title: str, page: str = "docker") -> None:
        print(f"\n== {page}: {title}", flush=True)
        for block in typed_manual.read_runbooks(page)[title]:
            self.shell.type_block(block)

    def await_writes(self) -> None:
        wanted = len(self.writer.acknowledged) + 5
        wait_for(lambda: len(self.writer.acknowledged) >= wanted, "writes go on")
        self.writer.check()

    def check_brokers(self) -> None:
        wait_for(lambda: self.ask("kvorumctl broker list").count(" active ") == 3, "brokers serve")

    def begin(self, commit: str) -> None:
        """Starts the cluster as the older release's compose.yaml describes."""
        self.type(f"docker tag {OLDER} kvorum:latest")
        voters = re.search(r"1@controller-1\S+", run("git", "show", f"{commit}:deploy/compose.yaml"))
        for node in NODES:
            if voters:
                self.type(f"docker compose run --rm -e KVORUM_INITIAL_VOTERS={voters[0]} controller-{node} format")
            self.type(f"docker compose up -d controller-{node}")
            self.type(f"curl -fs --retry 60 --retry-delay 1 --retry-all-errors 127.0.0.1:74{node - 1}2/livez")
        if not voters:
            self.type("kvorumctl --timeout 1m cluster init --if-needed --cluster-id compose")
        self.type("docker compose up -d --no-deps broker-1 broker-2 broker-3")
        self.writer.start()
        self.await_writes()
        self.check_brokers()
        self.type("kvorumctl topic create orders --partitions 3 --replication-factor 3")

    def roll_to(self, image: str) -> None:
        self.type(f"docker tag {image} kvorum:latest")
        self.follow("Upgrade or roll back")
        wanted = run("podman", "image", "inspect", "--format", "{{.Id}}", LIBRARY + image)
        for node in NODES:
            assert run("podman", "inspect", "--format", "{{.Image}}", f"{PROJECT}-controller-{node}-1") == wanted, node
        self.await_writes()
        self.check_brokers()

    def kill_leader(self) -> None:
        self.type("kvorumctl quorum transfer-leadership --node-id 2")  # the node that fails in the runbook
        self.type("docker compose kill controller-2")
        self.await_writes()
        wait_for(lambda: "Node 2 is down" in self.ask("kvorumctl status"), "status names it")

    def lose_volume(self, node: int) -> None:
        self.type(f"docker rm --force {PROJECT}-controller-{node}-1 && docker volume rm {PROJECT}_controller-{node}")


def try_out(operator: Operator, commit: str) -> None:
    operator.begin(commit)
    operator.roll_to(NEWER)
    operator.type("kvorumctl status && kvorumctl history --since 15m && kvorumctl bundle bundle.txt")

    operator.kill_leader()
    operator.follow("Diagnose a controller")
    operator.await_writes()

    operator.lose_volume(2)
    operator.follow("Replace a lost disk")
    operator.await_writes()

    operator.roll_to(OLDER)
    operator.kill_leader()
    operator.follow("Diagnose a controller")
    operator.roll_to(NEWER)
    operator.follow("Raise the metadata level", page="upgrade")

    operator.type("kvorumctl quorum transfer-leadership --node-id 1")  # so the survivor has every write
    operator.lose_volume(2)
    operator.lose_volume(3)
    operator.follow("Recover from a lost majority")
    operator.await_writes()

    operator.writer.pause()
    operator.follow("Save a backup", page="backup")
    for node in NODES:
        operator.lose_volume(node)
    operator.follow("Restore a backup")
    operator.writer.resume()
    operator.await_writes()
    operator.check_brokers()


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    if os.geteuid() != 0 or not shutil.which("podman") or subprocess.call("docker compose version", shell=True):
        print("skipped: it needs root, podman and docker compose")
        sys.exit(typed_manual.SKIPPED)
    programs, commit, older_programs = Path(sys.argv[1]).resolve(), sys.argv[2], Path(sys.argv[3]).resolve()
    os.chdir(typed_manual.TOP)
    with tempfile.TemporaryDirectory(prefix="kvorum-manual-") as work:
        build_images(programs, commit, older_programs, Path(work, "older"))
        enter_network()
        socket = Path(work, "engine.sock")
        address = f"unix://{socket}"
        engine = subprocess.Popen(["podman", "--log-level=fatal", "system", "service", "--time=0", address])
        compose = ["docker", "--host", address, "compose", "-p", PROJECT]
        try:
            wait_for(socket.exists, "podman listens")
            try_out(Operator(programs, Path(work), address), commit)
        except BaseException:
            subprocess.call([*compose, "logs", "--tail", "15", *(f"controller-{node}" for node in NODES)])
            raise
        finally:
            subprocess.call([*compose, "--progress", "quiet", "down", "--volumes", "--timeout", "0"])
            engine.terminate()
            engine.wait()


if __name__ == "__main__":
    main()
