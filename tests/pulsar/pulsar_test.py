#!/usr/bin/env python3
"""Tests the provider for Apache Pulsar with Pulsar's own tests, and with a real broker and bookie.

Usage: pulsar_test.py BIN_DIR WORK_DIR [TEST ...]     WORK_DIR keeps the Maven repository between runs
Exits with 77 (skipped) if Maven Central is unreachable.
"""
import os
import re
import sys
import unittest
from pathlib import Path
from typing import Any

from harness import TOP, Process, Quorum, Relay, run, try_run, wait_for

BIN, WORK = (Path(sys.argv.pop(1)).resolve() for _ in range(2))
HERE = Path(__file__).resolve().parent
# Pulsar's launcher sets all of these except the first.
JAVA_FLAGS = [
    "-Dpulsar.metadatastore.providers=kvorum.pulsar.KvorumMetadataStoreProvider",
    "-Dbookkeeper.metadata.bookie.drivers=org.apache.pulsar.metadata.bookkeeper.PulsarMetadataBookieDriver",
    "-Dbookkeeper.metadata.client.drivers=org.apache.pulsar.metadata.bookkeeper.PulsarMetadataClientDriver",
    *(f"--add-opens=java.base/{package}=ALL-UNNAMED"
      for package in ("java.io", "java.lang", "java.nio", "java.util.zip", "jdk.internal.misc", "sun.net")),
    "--add-opens=java.management/sun.management=ALL-UNNAMED",
    "--add-opens=jdk.management/com.sun.management.internal=ALL-UNNAMED",
    "--add-opens=java.base/jdk.internal.platform=ALL-UNNAMED",
    f"-Dlog4j.configurationFile={HERE / 'log4j2.properties'}",
]
# One for each form of the base class. The other tests use 4.0.7.
OTHER_RELEASES = ("4.0.1", "4.2.4", "5.0.2")
PULSAR_TEST_COUNT = 124
START_TIMEOUT_S = 600
MESSAGES_PER_LEDGER = 5
BURST = 1500  # ledger ids in a row, at several hundred a second

ZOOKEEPER_SETTINGS = """
dataDir=zookeeper
clientPortAddress=127.0.0.1
clientPort={port}
admin.enableServer=false
"""
BOOKIE_SETTINGS = """
metadataServiceUri=metadata-store:{url}
bookiePort={port}
advertisedAddress=127.0.0.1
listeningInterface=lo
allowLoopback=true
journalDirectories=journal
ledgerDirectories=ledgers
diskUsageThreshold=0.999
diskUsageWarnThreshold=0.99
"""
# Short ledgers make the broker write metadata all the time.
BROKER_SETTINGS = f"""
clusterName=test
metadataStoreUrl={{url}}
bindAddress=127.0.0.1
advertisedAddress=127.0.0.1
brokerServicePort={{port}}
webServicePort={{web_port}}
managedLedgerDefaultEnsembleSize=1
managedLedgerDefaultWriteQuorum=1
managedLedgerDefaultAckQuorum=1
managedLedgerMaxEntriesPerLedger={MESSAGES_PER_LEDGER}
managedLedgerMinLedgerRolloverTimeMinutes=0
"""


def maven(project: Path, *arguments: str) -> None:
    done = try_run("mvn", "--batch-mode", "--quiet", f"-Dmaven.repo.local={WORK / 'repository'}", f"-Doutput={WORK}",
                   "--global-settings", TOP / "client/java/pulsar/central-only.xml", "--file", project, *arguments)
    if done.returncode:
        is_offline = "Could not transfer artifact" in done.stdout and "from/to central" in done.stdout
        print(done.stdout, "skipped: Maven Central is unreachable" if is_offline else "", sep="\n")
        sys.exit(77 if is_offline else 1)


def classpath(release: str = "pulsar") -> str:
    jars = (WORK / f"{release}-classpath").read_text(encoding="utf-8")
    return f"{WORK}/tests:{jars}:{WORK}/pulsar/kvorum-pulsar.jar"


def list_jars(project: Path, release: str, *arguments: str) -> None:
    maven(project, "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath",
          f"-Dmdep.outputFile={WORK}/{release}-classpath", *arguments)


def find_java(version: int) -> Path | None:
    """Returns an installed JVM of at least this version."""
    for notes in sorted(Path("/usr/lib/jvm").glob("*/release")):
        if int(re.findall(r'JAVA_VERSION="(\d+)', notes.read_text(encoding="utf-8"))[0]) >= version:
            return notes.parent / "bin/java"
    return None


def build() -> None:
    os.environ["MAVEN_OPTS"] = f"-XX:TieredStopAtLevel=1 -XX:+UseSerialGC {os.environ.get('MAVEN_OPTS', '')}"
    maven(TOP / "client/java", "install")
    maven(TOP / "client/java/pulsar", "-Dmaven.compiler.failOnWarning", "package")
    list_jars(HERE, "pulsar")
    run("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "--release=17", "-cp", classpath(), "-d", WORK / "tests",
        *HERE.glob("*.java"))


def java(quorum: Quorum, main: str, *arguments: str | Path, log_level: str = "info", release: str = "pulsar",
         jvm: str | Path = "java") -> Process:
    return quorum.spawn(jvm, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx1g", *JAVA_FLAGS,
                        f"-Dlog.level={log_level}", f"-Djava.io.tmpdir={quorum.folder}", "-cp", classpath(release),
                        main, *arguments, name=main.rpartition(".")[2], cwd=quorum.folder)


def restore(quorum: Quorum, backup: Path) -> None:
    quorum.wipe()
    quorum.init("--from-backup", backup, "--trust-backup")


def start_id_generator(quorum: Quorum) -> Process:
    return java(quorum, "LedgerIds", f"kvorum://{quorum.endpoints}/pulsar", log_level="warn")


def generate_ids(generator: Process, count: int) -> list[int]:
    earlier = len(generator.find("^id"))
    print("\n" * count, end="", file=generator.popen.stdin, flush=True)
    generator.expect("^id", earlier + count, timeout=START_TIMEOUT_S)
    return [int(text) for text in generator.find(r"^id (.*)")[earlier:]]


def generate_ids_in_new_client(quorum: Quorum, count: int) -> list[int]:
    generator = start_id_generator(quorum)
    ids = generate_ids(generator, count)
    generator.kill()
    return ids


class PulsarTest(unittest.TestCase):
    maxDiff = None

    def start_quorum(self, size: int, secure: bool = False) -> Quorum:
        quorum = self.enterContext(Quorum(BIN, size, secure))
        self.addCleanup(quorum.save_logs, WORK / "logs" / self.id().rpartition(".")[2])
        return quorum

    def test_only_maven_central_was_asked(self) -> None:
        notes = [*(WORK / "repository").rglob("_remote.repositories"), *(WORK / "repository").rglob("*.lastUpdated")]
        text = "".join(note.read_text(encoding="utf-8") for note in notes)
        # Maven appends a hash of the repository's URL to its name.
        self.assertEqual(set(re.findall(r">(.+?)(?:-[0-9a-f]{40})?=$", text, re.MULTILINE)), {"central"})
        self.assertLessEqual(set(re.findall(r"https?\\://([^/]+)", text)), {"repo.maven.apache.org", "repo1.maven.org"})

    def run_store_tests(self, quorum: Quorum, endpoints: str, *classes: str) -> Process:
        suite = java(quorum, "StoreSuite", endpoints, *classes, log_level="off")
        status = suite.wait(timeout=3000)
        self.assertEqual(status, 0, "".join(line for line in suite.lines if not line.startswith("PASSED")))
        return suite

    def test_pulsars_store_tests_pass(self) -> None:
        quorum = self.start_quorum(3)
        suite = self.run_store_tests(quorum, quorum.endpoints)
        self.assertEqual(len(suite.find(r"^PASSED org\.apache\.")), PULSAR_TEST_COUNT)
        self.assertTrue(suite.find(r"^PASSED ProviderTest\."))

    def test_burst_of_new_ledgers_succeeds_over_a_slow_link(self) -> None:
        """The generator starts 4,000 equal puts of one path. One at a time, they would exceed the timeout of 30 s."""
        quorum = self.start_quorum(1)
        link = quorum.enter_context(Relay(quorum.endpoints))
        link.response_delay_s = 0.02
        suite = self.run_store_tests(quorum, link.address, "bookkeeper.PulsarLedgerIdGeneratorTest")
        self.assertTrue(suite.find(r"^PASSED .*\.testGenerateLedgerId "))

    def test_caches_are_cleared_when_a_restore_ends_the_watch(self) -> None:
        quorum = self.start_quorum(1, secure=True)
        backup = quorum.folder / "backup"
        quorum.ctl("entry", "put", "--namespace", "pulsar", "/a/kept", "")
        quorum.ctl("backup", "save", backup)
        quorum.ctl("entry", "put", "--namespace", "pulsar", "/a/lost", "")
        reader = java(quorum, "CacheReader", f"kvorum://{quorum.endpoints}/pulsar?tls={quorum.certificates / 'admin'}")
        reader.expect("^ready")
        print("/a", file=reader.popen.stdin, flush=True)
        self.assertEqual(reader.expect("^children (.*)"), "[kept, lost]")

        restore(quorum, backup)
        reader.expect("^session SessionReestablished")
        print("/a", file=reader.popen.stdin, flush=True)
        self.assertEqual(reader.expect("^children (.*)", 2), "[kept]")
        quorum.ctl("entry", "put", "--namespace", "pulsar", "/a/new", "")
        reader.expect("^notified Created /a/new")

    def start_zookeeper(self, quorum: Quorum, port: int) -> Process:
        (quorum.folder / "zoo.cfg").write_text(ZOOKEEPER_SETTINGS.format(port=port), encoding="utf-8")
        server = java(quorum, "org.apache.zookeeper.server.ZooKeeperServerMain", "zoo.cfg")
        server.expect("Using checkIntervalMs", timeout=START_TIMEOUT_S)  # logged once it serves
        return server

    def run_call_table(self, quorum: Quorum, url: str, **options: Any) -> dict[str, str]:
        table = java(quorum, "CallTable", url, HERE / "calls.txt", log_level="off", **options)
        self.assertEqual(table.wait(START_TIMEOUT_S), 0, table)
        return dict(row.split(": ", 1) for row in table.find("^row (.*)"))

    def test_calls_have_the_same_results_as_on_zookeeper_in_all_releases(self) -> None:
        quorum = self.start_quorum(1)
        port = quorum.reserve_port()
        self.start_zookeeper(quorum, port)
        expected = self.run_call_table(quorum, f"zk:127.0.0.1:{port}")
        found = self.run_call_table(quorum, f"kvorum://{quorum.endpoints}/pulsar")
        table = (HERE / "calls.txt").read_text(encoding="utf-8")
        self.assertEqual(list(found), re.findall(r"^([^#\n]+?): ", table, re.MULTILINE))
        for name in re.findall(r"^([^#\n]+?): .* differs because ", table, re.MULTILINE):
            self.assertNotEqual(expected[name], found[name], name)
            expected[name] = found[name]
        self.assertEqual(found, expected)
        for release in OTHER_RELEASES:
            with self.subTest(release):
                if not (jvm := find_java(21 if release.startswith("5.") else 17)):
                    self.skipTest(f"Pulsar {release} needs a newer Java")
                list_jars(HERE / "release-pom.xml", release, f"-Dpulsar.version={release}")
                url = f"kvorum://{quorum.endpoints}/{release}"
                self.assertEqual(self.run_call_table(quorum, url, release=release, jvm=jvm), expected)

    def test_no_ledger_id_is_used_twice_after_restores(self) -> None:
        """One client runs throughout. The second backup is taken just before BookKeeper switches to long ids."""
        quorum = self.start_quorum(1)
        generator = start_id_generator(quorum)
        ids = generate_ids(generator, 10)
        quorum.ctl("backup", "save", quorum.folder / "short")
        ids += generate_ids(generator, BURST)
        for _ in range(2):
            restore(quorum, quorum.folder / "short")
            ids += generate_ids(generator, BURST)
        quorum.ctl("entry", "put", "--namespace", "pulsar", "/ledgers/idgen/NEXT", str(2**31 - 5))
        quorum.ctl("backup", "save", quorum.folder / "long")
        for _ in range(2):
            restore(quorum, quorum.folder / "long")
            ids += generate_ids(generator, BURST)
        self.assertEqual(ids[:20], list(range(20)))
        self.assertEqual(ids, sorted(set(ids)))
        self.assertEqual(ids[-1] >> 32, 1)

    def test_two_early_switches_to_long_ids_share_no_ledger_id(self) -> None:
        """The node idgen-long makes BookKeeper switch. The backup is from before the first switch."""
        quorum = self.start_quorum(1)
        self.assertEqual(generate_ids_in_new_client(quorum, 1), [0])
        quorum.ctl("backup", "save", quorum.folder / "short")
        ids = [2**32 - 1]
        for _ in range(2):
            restore(quorum, quorum.folder / "short")
            quorum.ctl("entry", "put", "--namespace", "pulsar", "/ledgers/idgen-long", "")
            ids += generate_ids_in_new_client(quorum, BURST)
        self.assertEqual(len(ids), 1 + 2 * BURST)
        self.assertEqual(ids, sorted(set(ids)))

    def test_two_restores_of_a_fresh_import_share_no_ledger_id(self) -> None:
        quorum = self.start_quorum(1)
        quorum.ctl("entry", "put", "--namespace", "pulsar", "/ledgers/idgen/NEXT", "500")
        quorum.ctl("backup", "save", quorum.folder / "imported")
        ids = [499]
        for _ in range(2):
            restore(quorum, quorum.folder / "imported")
            ids += generate_ids_in_new_client(quorum, 1)
        self.assertEqual(ids, sorted(set(ids)))

    def test_a_backlog_is_read_in_order_across_a_move_from_zookeeper(self) -> None:
        quorum = self.start_quorum(1)
        port, zookeeper_port = quorum.reserve_port(), quorum.reserve_port()
        zookeeper = self.start_zookeeper(quorum, zookeeper_port)
        old_url, new_url = f"zk:127.0.0.1:{zookeeper_port}", f"kvorum://{quorum.endpoints}/pulsar"
        servers = self.start_pulsar(quorum, port, old_url)

        def run_traffic(*arguments: str) -> None:
            client = java(quorum, "Traffic", f"pulsar://127.0.0.1:{port}", *arguments, log_level="warn")
            self.assertEqual(client.wait(START_TIMEOUT_S), 0, client)

        run_traffic("append", "0", "23")
        for server in servers:
            server.popen.terminate()
            server.wait(START_TIMEOUT_S)
        zookeeper.kill()
        self.start_zookeeper(quorum, zookeeper_port).kill()  # it writes a snapshot when it starts
        snapshot = max(quorum.folder.glob("zookeeper/version-2/snapshot.*"), key=lambda file: int(file.suffix[1:], 16))
        dump = java(quorum, "org.apache.zookeeper.server.SnapshotFormatter", "-d", snapshot, log_level="off")
        self.assertEqual(dump.wait(START_TIMEOUT_S), 0, dump)
        (quorum.folder / "dump.txt").write_text("".join(dump.lines), encoding="utf-8")
        page = (TOP / "docs/development/pulsar.md").read_text(encoding="utf-8")
        command, = re.findall(r"^ *kvorumctl (entry import .*)", page, re.MULTILINE)
        quorum.ctl(*command.replace("dump.txt", str(quorum.folder / "dump.txt")).split())
        for settings in quorum.folder.glob("*.conf"):
            settings.write_text(settings.read_text(encoding="utf-8").replace(old_url, new_url), encoding="utf-8")
        self.start_bookie(quorum)
        self.start_broker(quorum)
        run_traffic("append", "23", "46")
        run_traffic("read", "46")

    def start_pulsar(self, quorum: Quorum, port: int, url: str) -> tuple[Process, Process]:
        """Creates a cluster as docs/development/pulsar.md says, and returns its broker and its bookie."""
        web_port = quorum.reserve_port()
        setup = java(quorum, "org.apache.pulsar.PulsarClusterMetadataSetup", "--cluster", "test",
                     "--metadata-store", url, "--configuration-store", url,
                     "--web-service-url", f"http://127.0.0.1:{web_port}",
                     "--broker-service-url", f"pulsar://127.0.0.1:{port}")
        self.assertEqual(setup.wait(START_TIMEOUT_S), 0, setup)
        (quorum.folder / "bookie.conf").write_text(
            BOOKIE_SETTINGS.format(url=url.replace(",", ";"), port=quorum.reserve_port()), encoding="utf-8")
        (quorum.folder / "broker.conf").write_text(
            BROKER_SETTINGS.format(url=url, port=port, web_port=web_port), encoding="utf-8")
        bookie = self.start_bookie(quorum)
        return self.start_broker(quorum), bookie

    def start_bookie(self, quorum: Quorum) -> Process:
        bookie = java(quorum, "org.apache.bookkeeper.server.Main", "--conf", "bookie.conf")
        bookie.expect("Started component bookie-server", timeout=START_TIMEOUT_S)
        return bookie

    def start_broker(self, quorum: Quorum) -> Process:
        broker = java(quorum, "org.apache.pulsar.PulsarBrokerStarter", "--broker-conf", "broker.conf")
        broker.expect("messaging service is ready", timeout=START_TIMEOUT_S)
        return broker

    def test_no_message_is_lost_while_the_leader_is_killed(self) -> None:
        quorum = self.start_quorum(3)
        port = quorum.reserve_port()
        broker, _ = self.start_pulsar(quorum, port, f"kvorum://{quorum.endpoints}/pulsar")
        sender = java(quorum, "Traffic", f"pulsar://127.0.0.1:{port}", "send", log_level="warn")

        def await_new_ledgers() -> None:
            count = len(sender.find("^acknowledged")) + 20 * MESSAGES_PER_LEDGER
            sender.expect("^acknowledged", count, timeout=START_TIMEOUT_S)

        for _ in range(3):
            await_new_ledgers()
            leader = quorum.leader()
            quorum.nodes[leader].kill()
            await_new_ledgers()
            quorum.start(leader)
            quorum.wait_until_ready()
        print("stop", file=sender.popen.stdin, flush=True)
        self.assertEqual(sender.wait(), 0, sender)
        sent = sender.find(r"^acknowledged (\d+)")[-1]

        # A new broker can find the messages only through the metadata.
        self.assertTrue(broker.is_running(), broker)
        broker.kill()
        wait_for(lambda: len(quorum.ctl("session", "list")["sessions"]) == 1, "only the bookie has a session")
        self.start_broker(quorum)
        reader = java(quorum, "Traffic", f"pulsar://127.0.0.1:{port}", "read", sent, log_level="warn")
        self.assertEqual(reader.wait(START_TIMEOUT_S), 0, reader)
        print(f"{sent} messages were sent and read through three failovers")


if __name__ == "__main__":
    build()
    unittest.main()
