"""Runs the commands of docs/kafka/other-machines.md as written, on controllers in local directories.

Each machine is a directory. `ssh` runs its command there, and `systemctl` asks the test to start or stop a process.
"""
import getpass
import os
import re
import shutil
import signal
import socketserver
import threading
import traceback
from pathlib import Path
from typing import Any

from controllers import CLUSTER_ID, Kraft, Kvorum, kafka_uuid
from harness import TOP, run, say
from installation import KafkaSandbox, kafka_bin

SSH = '#!/bin/bash\nexport MACHINE=$1\ncd "$MACHINES/$1" && shift && exec bash -c "$*"\n'
SYSTEMCTL = ('#!/bin/bash\nexec 3<>"/dev/tcp/127.0.0.1/$SERVICE_PORT"\n'
             'echo "$MACHINE $*" >&3\nread -r code <&3\nexit "$code"\n')


def machine(box: KafkaSandbox, node: int) -> Path:
    path = box.folder / "machines" / str(node)
    path.mkdir(parents=True, exist_ok=True)
    return path


class KraftOnMachines(Kraft):
    """Rolls segments and writes snapshots often, so that a young cluster has several of each."""

    def __init__(self, box: KafkaSandbox, size: int, version: str, is_static: bool) -> None:
        super().__init__(box, size)
        self.version, self.is_static = version, is_static
        voters = ",".join(f"{node}@{address}:{kafka_uuid(node)}" for node, address in self.kafka_addresses.items())
        self.format_flags = [] if is_static else [f"--initial-controllers={voters}"]

    def start(self, node: int) -> None:
        self.nodes[node] = self.box.start_kafka(f"kraft-{node}", self.version,
                                                machine(self.box, node) / "controller.properties")

    def bootstrap(self, release: str, min_insync_replicas: int) -> None:
        for node in self.kafka_addresses:
            settings = {"min.insync.replicas": str(min_insync_replicas), **self._settings}
            lines = self.write_controller_file(node, settings).read_text().splitlines()
            lines += [f"log.dirs={machine(self.box, node) / 'kraft'}", "metadata.log.segment.ms=2000",
                      "metadata.log.max.record.bytes.between.snapshots=3000"]
            if self.is_static:
                lines = [line for line in lines if not line.startswith("controller.quorum.bootstrap.servers")]
                lines.append(super().broker_config(static_voters=True).splitlines()[-1])
            config = machine(self.box, node) / "controller.properties"
            config.write_text("\n".join(lines) + "\n")
            run(kafka_bin(self.version) / "kafka-storage", "format", "--config", config, "--cluster-id", CLUSTER_ID,
                "--release-version", release, *self.format_flags)
        for node in self.kafka_addresses:
            self.start(node)

    def broker_config(self, static_voters: bool) -> str:
        """Small fetches let a throttle hold a reassignment."""
        return super().broker_config(self.is_static) + "\nreplica.fetch.max.bytes=32768"


class KvorumOnMachines(Kvorum):
    """Has the ids and the Kafka addresses of a KRaft quorum."""

    def __init__(self, kraft: Kraft, bin_dir: Path) -> None:
        super().__init__(kraft.box, len(kraft.kafka_addresses), bin_dir)
        self.kafka_addresses.update(kraft.kafka_addresses)

    def data_dir(self, node: int) -> Path:
        return machine(self.box, node) / "kvorum"


class Runbook:
    def __init__(self, kraft: KraftOnMachines, bin_dir: Path) -> None:
        box, bin_dir = kraft.box, bin_dir.resolve()
        self.kraft, self.kvorum = kraft, KvorumOnMachines(kraft, bin_dir)
        self.stop_signal = signal.SIGTERM
        self.folder = box.folder / "operator"
        self.folder.mkdir()
        page = (TOP / "docs/kafka/other-machines.md").read_text()
        self._blocks = {section.splitlines()[0]: blocks[0] for section in re.split(r"^#+ ", page, flags=re.MULTILINE)
                        if (blocks := re.findall(r"^```sh\n(.*?)^```", section, re.MULTILINE | re.DOTALL))}
        assert len(self._blocks) == page.count("```sh\n"), "a section has two blocks, or two have one heading"
        tools = box.folder / "tools"
        tools.mkdir()
        storage = f'#!/bin/sh\nexec {kafka_bin(kraft.version) / "kafka-storage"} "$@"\n'
        for name, text in (("ssh", SSH), ("systemctl", SYSTEMCTL), ("kafka-storage.sh", storage)):
            (tools / name).write_text(text)
            (tools / name).chmod(0o755)
        flag = "".join(kraft.format_flags)
        self._environment = {
            **os.environ, "PATH": f"{tools}:{bin_dir}:{os.environ['PATH']}", "MACHINES": str(box.folder / "machines"),
            "SERVICE_PORT": str(self._serve(box)), "HOSTS": " ".join(map(str, kraft.kafka_addresses)),
            "KRAFT_DIR": "kraft", "KRAFT_CONFIG": "controller.properties", "KAFKA_USER": getpass.getuser(),
            "KVORUM_DIR": "kvorum", "MIN_ISR": "2", "FORMAT_FLAG": flag, "EXPORT_FLAG": flag or "--static-quorum",
            "KVORUM_ENDPOINTS": self.kvorum.endpoints}
        if box.security:
            self._environment["KVORUM_TLS_DIRECTORY"] = str(box.security.kvorum_directory(bin_dir, "admin"))
        assert shutil.which("ssh", path=self._environment["PATH"]) == str(tools / "ssh")

    def _serve(self, box: KafkaSandbox) -> int:
        """Starts the service manager that `systemctl` calls, and returns its port."""
        def handle(connection: Any, *_: object) -> None:
            node, verb, _now, service = connection.makefile().readline().split()
            quorum = {"kafka": self.kraft, "kvorum": self.kvorum}[service]
            try:
                if verb == "enable":
                    quorum.start(int(node))
                else:
                    quorum.nodes[int(node)].popen.send_signal(self.stop_signal)
                    quorum.nodes.pop(int(node)).popen.wait(timeout=120)
                connection.sendall(b"0\n")
            except (AssertionError, KeyError):
                traceback.print_exc()
                connection.sendall(b"1\n")
        server = box.enter_context(socketserver.ThreadingTCPServer(("127.0.0.1", 0), handle))  # type: ignore
        threading.Thread(target=server.serve_forever, daemon=True).start()
        box.callback(server.shutdown)
        return int(server.server_address[1])

    def shell(self, script: str) -> str:
        return str(run("bash", "-euc", script, cwd=self.folder, env=self._environment))

    def run(self, *headings: str) -> str:
        """Runs the commands under each heading, and returns their output."""
        output = ""
        for heading in headings:
            say(f"runbook: {heading}")
            output += self.shell(self._blocks[heading])
        return output

    def refusal(self, command: str) -> str:
        """Runs a command that must fail, and returns its output."""
        return self.shell(f"! {command} 2>&1")
