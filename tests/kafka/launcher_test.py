#!/usr/bin/env python3
"""Runs the launcher of deploy/layer with real KRaft, through a switch and back. A Java provider supplies the keys.

The launcher is installed into a copy of Kafka's scripts. tests/kubernetes runs it in containers.
"""
import os
import shutil
import signal
from pathlib import Path

import clusters
import messages
from clusters import Cluster
from controllers import KafkaStart, Kraft
from harness import TOP, Process, run, say, try_run, wait_for
from installation import KafkaSandbox, kafka_bin, sandbox
from placeholder_broker import PlaceholderBroker
from security import Security

A, B, C = 9001, 9002, 9003
PROVIDER = """
public class Vault extends org.apache.kafka.common.config.provider.DirectoryConfigProvider {
  static { System.out.println("a log line on the standard output"); }
}
"""


def install_layer(folder: Path, bin_dir: Path) -> Path:
    """Returns the start script, and puts the layer's programs on the PATH."""
    kafka, home, root = folder / "kafka", folder / "kvorum", folder / "root"
    shutil.copytree(kafka_bin(), kafka / "bin")
    for name in ("libs", "log4j2.properties", "classes.jsa"):
        (kafka / name).symlink_to(kafka_bin().parent / name)
    staged = root / home.relative_to("/")
    (staged / "bin").mkdir(parents=True)
    for program in ("kvorumd", "kvorumctl"):
        (staged / "bin" / program).symlink_to(bin_dir.resolve() / program)
    (folder / "Vault.java").write_text(PROVIDER)
    run("javac", "-proc:none", "-cp", f"{kafka}/libs/*", "-d", staged / "java",
        TOP / "deploy/layer/ResolveProviders.java", folder / "Vault.java")
    install = (TOP / "deploy/layer/install.sh", root, home, folder / "path", kafka / "bin")
    run(*install)
    shutil.copytree(root / folder.relative_to("/"), folder, symlinks=True, dirs_exist_ok=True)
    assert "already has the layer" in try_run(*install).stderr
    os.environ.update(PATH=f"{folder}/path:{os.environ['PATH']}", CLASSPATH=str(home / "java"), KAFKA_LOG_LEVEL="WARN")
    return kafka / "bin/kafka-server-start"


class Launched(KafkaStart):
    def __init__(self, box: KafkaSandbox, bin_dir: Path) -> None:
        super().__init__(box, 3, bin_dir, settings=Kraft.TEST_SETTINGS)
        self.is_static, self.call_timeout_s = True, 120
        self.script = install_layer(box.folder, bin_dir)

    def file(self, node: int) -> Path:
        path, keys = super().file(node), self.box.security.authority.issue(f"kafka-{node}")
        lines = [line for line in path.read_text().splitlines() if not line.startswith("ssl.keystore.location")]
        path.write_text("\n".join([*lines, "config.providers=vault", "config.providers.vault.class=Vault",
                                   f"ssl.keystore.key=${{vault:{keys}:tls.key}}",
                                   f"ssl.keystore.certificate.chain=${{vault:{keys}:tls.crt}}", ""]))
        return path

    def boot(self, node: int, *flags: str, **variables: str) -> Process:
        self.nodes[node] = self.box.spawn(self.script, self.file(node), *flags, name=f"controller-{node}",
                                          env=os.environ | variables)
        return self.nodes[node]

    def program(self, node: int) -> str:
        """Returns the program that the launcher has become, or "bash" while it chooses."""
        assert self.nodes[node].is_running(), self.nodes[node]
        return Path(f"/proc/{self.nodes[node].popen.pid}/comm").read_text().strip()

    def runs_kraft(self, node: int) -> bool:
        return node in self.nodes and self.program(node) == "java"

    def expect_program(self, program: str, *nodes: int) -> None:
        for node in nodes:
            wait_for(lambda: self.program(node) in ("java", "kvorumd"), f"controller {node} to choose")
            assert self.program(node) == program, self.nodes[node]


def check_refusals(quorum: Launched) -> None:
    def refusal(*flags: str, **variables: str) -> str:
        assert quorum.boot(A, *flags, **variables).wait() == 1
        return str(quorum.nodes.pop(A))

    assert "KVORUM_ENABLED must be true or false" in refusal(KVORUM_ENABLED="maybe")
    assert "Combined nodes" in refusal("--override", "process.roles=broker,controller", KVORUM_ENABLED="true")
    missing = refusal("--override", "ssl.keystore.key=${vault:/missing:tls.key}", KVORUM_ENABLED="true")
    assert "ssl.keystore.key: the provider vault has no value for tls.key" in missing, missing
    unknown = refusal("--override", "config.providers.vault.class=Absent", KVORUM_ENABLED="true")
    assert "Absent" in unknown and "kvorum-java-providers failed" in unknown, unknown
    # Neither a broker nor a combined node depends on a file that Kvorum could load.
    for roles, enabled in (("broker", "true"), ("broker,controller", "")):
        quorum.boot(A, "--override", f"process.roles={roles}", "--override", "ssl.keystore.key=${vault:/missing:x}",
                    KVORUM_ENABLED=enabled)
        quorum.expect_program("java", A)
        quorum.stop(A, how=signal.SIGKILL)


def replace_two_volumes(quorum: Launched) -> None:
    """Afterwards, the original volumes are back and no controller runs."""
    for node in (A, B):
        quorum.data_dir(node).rename(quorum.box.folder / f"volume-{node}")
        quorum.format(node)
        quorum.boot(node)
    for node in (A, B):
        quorum.nodes[node].expect("waits for a member of Kvorum or a KRaft leader")
    quorum.boot(C)
    quorum.expect_program("kvorumd", A, B, C)
    for node in (A, B):
        quorum.nodes[node].expect("belongs to a cluster that has no leader")
    quorum.stop()
    for node in (A, B):
        shutil.rmtree(quorum.data_dir(node))
        (quorum.box.folder / f"volume-{node}").rename(quorum.data_dir(node))


def hand_back_beside_a_paused_controller(quorum: Launched, cluster: Cluster) -> None:
    for node in (A, B, C):
        quorum.boot(node)
    quorum.ctl("status", "--until-tolerates=1")
    quorum.nodes[C].freeze()
    run("kvorumctl", "--command-config", quorum.file(A), "--endpoints", quorum.kafka_addresses[A], "--timeout=2m",
        "kafka", "hand-back", "--yes", "--stopped-brokers", "1")
    quorum.stop(A, B)
    for node in (A, B):
        quorum.boot(node)
    quorum.expect_program("java", A, B)
    quorum.nodes[C].popen.send_signal(signal.SIGCONT)
    assert quorum.nodes[C].wait() == 72 and quorum.nodes[C].find("KRaft leads this cluster again")
    (quorum.data_dir(C) / "__cluster_metadata-0/quorum-state").unlink()  # as Strimzi does at every start
    quorum.boot(C).expect("released the directory")
    quorum.expect_program("java", C)
    cluster.wait_for_all_voters()


def main() -> None:
    bin_dir = Path(clusters.argument_parser(__doc__).parse_args().target)
    with sandbox("launcher") as box:
        box.security = Security(box.folder, "SSL")
        quorum = Launched(box, bin_dir)
        cluster = Cluster(box, quorum)
        quorum.format_all()
        check_refusals(quorum)
        quorum.boot(A).expect("KVORUM_ALLOW_NEW_KRAFT=true")
        assert quorum.nodes.pop(A).stop() == 143
        for node in (A, B):
            quorum.boot(node, KVORUM_ALLOW_NEW_KRAFT="true")
        quorum.boot(C)
        quorum.expect_program("java", A, B, C)
        with PlaceholderBroker(cluster, 1).unfenced():
            cluster.ask_controller(messages.create_topics(messages.topic("orders", on=[[1]])))
        cluster.wait_for_all_voters()
        run("kvorumd", "kafka", "check", quorum.file(A))
        say("KRaft runs")
        for node in (A, B, C):
            quorum.stop(node)
            quorum.boot(node, KVORUM_ENABLED="true").expect("^kvorumd (waiting|ready)")
        quorum.ctl("status", "--until-tolerates=1")
        assert not try_run("pgrep", "--parent", str(quorum.nodes[A].popen.pid)).stdout, "the launcher left a zombie"
        assert "kafka.Kafka" in Path(f"/proc/{quorum.nodes[A].popen.pid}/cmdline").read_text()
        quorum.stop()
        say("Kvorum has run")
        replace_two_volumes(quorum)
        hand_back_beside_a_paused_controller(quorum, cluster)
        again = cluster.driver.wire(quorum.kafka_addresses[cluster.leader()],
                                    *messages.create_topics(messages.topic("orders", on=[[1]])))
        assert messages.error_codes(again) == {messages.TOPIC_ALREADY_EXISTS}, again
        key = (box.security.authority.issue(f"kafka-{A}") / "tls.key").read_text().splitlines()[1]
        assert try_run("grep", "-rlF", "-e", key, quorum.data_dir(A)).returncode == 1


if __name__ == "__main__":
    main()
