"""Controllers that run either KRaft or Kvorum on the same properties file and directory."""
import json
import signal
from pathlib import Path
from typing import Any, Mapping, Sequence

from controllers import CLUSTER_ID, Kraft
from harness import Process, run, try_run
from installation import NEWEST, KafkaSandbox, kafka_bin

MARKER = "__cluster_metadata-0/moved-to-kvorum.checkpoint"


class DropIn(Kraft):
    """`settings` are added to each properties file. `start` runs KRaft, and `start_kvorum` runs Kvorum."""

    def __init__(self, box: KafkaSandbox, size: int, bin_dir: Path, version: str = NEWEST, is_static: bool = False,
                 settings: Mapping[str, str] | None = None) -> None:
        super().__init__(box, size)
        self.bin_dir, self.version, self.is_static = bin_dir, version, is_static
        self._settings = {**self.TEST_SETTINGS, **(settings or {})}
        self.ctl_flags: list[str | Path] = []

    def file(self, node: int) -> Path:
        return self.box.folder / f"controller-{node}.properties"

    def directory(self, node: int) -> Path:
        return self.box.folder / f"controller-{node}"

    def is_disabled(self, node: int) -> bool:
        return (self.directory(node) / MARKER).exists()

    def format(self, *nodes: int, min_insync_replicas: int = 2, with_kvorumd: bool = False) -> None:
        """Formats the directories of `nodes`, or of all controllers, by default with Kafka's own tool."""
        tool: list[str | Path] = ([self.bin_dir / "kvorumd", "kafka"] if with_kvorumd
                                  else [kafka_bin(self.version) / "kafka-storage"])
        settings = {"min.insync.replicas": str(min_insync_replicas), **self._settings}
        for node in nodes or self.kafka_addresses:
            run(*tool, "format", "--cluster-id", CLUSTER_ID,
                "--config", self.write_controller_file(node, settings, self.is_static),
                *(() if self.is_static else ("--initial-controllers", self.initial_controllers())),
                *(self.box.security.kraft_format_flags() if self.box.security else ()))

    def bootstrap(self, release: str, min_insync_replicas: int) -> None:
        self.format(min_insync_replicas=min_insync_replicas)
        for node in self.kafka_addresses:
            self.start(node)

    def broker_config(self, static_voters: bool) -> str:
        return super().broker_config(static_voters or self.is_static)

    def start(self, node: int) -> None:
        self.nodes[node] = self.box.start_kafka(f"controller-{node}", self.version, self.file(node))

    def start_kvorum(self, node: int, *flags: str, wrapper: Sequence[str] = ()) -> Process:
        """Does not wait. The process prints "kvorumd waiting" and "kvorumd ready"."""
        self.nodes[node] = self.box.spawn(*wrapper, self.bin_dir / "kvorumd", "kafka", "start", self.file(node), *flags,
                                          name=f"kvorum-{node}")
        process: Process = self.nodes[node]
        return process

    def start_all_kvorum(self) -> None:
        for process in [self.start_kvorum(node) for node in self.kafka_addresses]:
            process.expect("^kvorumd ready")

    def stop(self, *nodes: int, how: signal.Signals = signal.SIGTERM) -> None:
        """Stops `nodes`, or all controllers."""
        stopped = [self.nodes.pop(node) for node in nodes or list(self.nodes)]
        for process in stopped:
            process.popen.send_signal(how)
        for process in stopped:
            process.wait()

    def kvorumd(self, verb: str, node: int, *flags: str) -> Any:
        """Runs `kvorumd kafka VERB` to its end, and returns the completed process."""
        return try_run(self.bin_dir / "kvorumd", "kafka", verb, self.file(node), *flags)

    def try_ctl(self, *arguments: str | Path) -> Any:
        return try_run(self.bin_dir / "kvorumctl", "--endpoints", ",".join(self.kafka_addresses.values()),
                       "--timeout", "120s", *self.ctl_flags, *arguments)

    def ctl_text(self, *arguments: str | Path) -> str:
        done = self.try_ctl(*arguments)
        assert done.returncode == 0, f"{arguments} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
        return str(done.stdout)

    def ctl(self, *arguments: str | Path) -> Any:
        return json.loads(self.ctl_text("--output", "json", *arguments))
