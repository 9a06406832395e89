#!/usr/bin/env python3
"""Runs docs/kafka/disaster-recovery.md as written, on three controller hosts and three stock brokers.

restore  Changes the cluster after a backup, wipes all controllers and restores twice from that file. It reports what
         was lost, and gets it back from the runbook's copy.
recover  Recovers from one controller that has missed a topic, while one broker is overlooked.
volumes  Restores the site from volume snapshots, of which the controllers' are the oldest.

Usage: restore_test.py BIN_DIR restore|recover|volumes
The controllers use Kafka's files, unless CONTROLLER_COMMAND=run. Exits with 77 if it may not create namespaces.
"""
import json
import re
import sys
import time

from controllers import USES_OWN_SETTINGS, kafka_uuid
from harness import say, wait_for
from installation import HERE, confluent_kafka, kafka_bin

sys.path += [str(HERE.parent / "integration"), str(confluent_kafka())]
import kafka_files  # noqa: E402
import machines  # noqa: E402
import typed_manual  # noqa: E402
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition  # noqa: E402
from manual_test import BACKUP_DIRECTORY, CONTROLLER_UNIT, CONTROLLERS, SETTINGS  # noqa: E402

BROKERS = {101: "broker-1", 102: "broker-2", 103: "broker-3"}
SERVERS = {"bootstrap.servers": ",".join(f"{host}:9092" for host in BROKERS.values()), "log_level": 0}
DATA = "/var/lib/kafka/data"
HOUR_MS = 3_600_000
BROKER_UNIT = """[Service]
ExecStart=/usr/bin/kafka-server-start.sh /etc/kafka/server.properties
User=kvorum
StateDirectory=kafka
"""
BROKER_SETTINGS = f"""
log.dirs={DATA}
auto.create.topics.enable=false
offsets.topic.num.partitions=1
log.initial.task.delay.ms=0
log.retention.check.interval.ms=500
log.cleaner.enable=false
num.network.threads=1
num.io.threads=2
"""
RUNBOOK = {title.split(".")[0]: blocks
           for title, blocks in typed_manual.read_runbooks("../kafka/disaster-recovery").items()}


class Site:
    """The hosts, the operator's shell, and the records that were acknowledged."""

    def __init__(self, programs, kafka):
        self.machines = machines.Machines(programs, [*CONTROLLERS, *BROKERS.values()])
        (machines.ROOT / "kafka").mkdir()
        for host in BROKERS.values():
            self.machines.on(host, f"mount --bind {kafka.parent} {machines.ROOT}/kafka")
        for tool in ("kafka-server-start", "kafka-dump-log"):
            (machines.ROOT / f"tools/{tool}.sh").symlink_to(machines.ROOT / "kafka/bin" / tool)
        self.shell = typed_manual.Shell(str(machines.HOME), machines.PATH)
        self.shell.type_command("export KVORUM_ENDPOINTS=" + ",".join(f"{host}:7400" for host in CONTROLLERS))
        self.acknowledged = {}
        for number, host in enumerate(CONTROLLERS, 1):
            self.machines.write(host, "systemd/system/kvorum.service", CONTROLLER_UNIT)
            self.machines.write(host, "kvorum/kvorumd.toml", SETTINGS.format(number=number, host=host)
                                + f'kafka-listener = "{host}:9093"\nkafka-advertised = "{host}:9093"\n')
            if not USES_OWN_SETTINGS:
                kafka_files.install(self.machines, number, host)
            self.machines.on(host, "systemctl start kvorum")
        if USES_OWN_SETTINGS:
            self.ctl("cluster init --cluster-id prod")
            self.ctl("kafka enable --release 4.4 --min-insync-replicas 1")
        quorum = self.ctl("kafka broker-config") if USES_OWN_SETTINGS else "process.roles=broker\n" + kafka_files.QUORUM
        for node, host in BROKERS.items():
            self.machines.write(host, "systemd/system/kafka.service", BROKER_UNIT)
            self.machines.write(host, "kafka/server.properties", quorum + BROKER_SETTINGS
                                + f"node.id={node}\nlisteners=PLAINTEXT://{host}:9092\n")
            self.machines.on(host, f"mkdir -p {DATA} && printf 'version=1\\ncluster.id=prod\\nnode.id={node}\\n"
                             f"directory.id={kafka_uuid(node)}\\n' >{DATA}/meta.properties && systemctl start kafka")

    def ctl(self, words, code=0):
        output, actual = self.shell.run(f"kvorumctl --timeout 60s {words}")
        assert actual == code, f"kvorumctl {words} exited with {actual}: {output}"
        return output

    def partitions(self, topic):
        return json.loads(self.ctl(f"-o json topic describe {topic}"))["partitions"]

    def wait_until_healthy(self):
        def is_healthy():
            for host in BROKERS.values():
                log = self.machines.on(host, "test ! -e /run/kafka.code || tail /run/kafka.log")
                assert not log, f"{host} exited: {log}"
            status = self.shell.run("kvorumctl status")[0]
            return "data plane healthy" in status and "3 of 3 brokers are active" in status
        wait_for(is_healthy, "three brokers with all replicas in sync", interval=1)

    def create(self, topic, *replicas, flags=""):
        self.ctl(f"topic create {topic} --assignment 0:{','.join(map(str, replicas))} {flags}")

    def produce(self, *topics, age_ms=0):
        producer = Producer({**SERVERS, "enable.idempotence": True})
        for topic in topics:
            values = self.acknowledged.setdefault(topic, [])
            for number in range(len(values), len(values) + 100):
                producer.produce(topic, f"{topic} {number}", partition=0, timestamp=int(time.time() * 1000) - age_ms,
                                 on_delivery=lambda error, record, to=values: to.append(error or record.value()))
        assert producer.flush(90) == 0
        assert all(isinstance(value, bytes) for values in self.acknowledged.values() for value in values)

    def losses(self):
        """Returns the number of missing records of each incomplete topic. The others must be exactly as written."""
        consumer = Consumer({**SERVERS, "group.id": "check", "enable.auto.commit": False, "enable.partition.eof": True})
        existing, lost = self.ctl("topic list").split(), {}
        for topic, expected in self.acknowledged.items():
            values = []
            if topic in existing:
                consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
                while not (record := wait_for(lambda: [consumer.poll(60)], f"a record of {topic}")[0]).error():
                    values.append(record.value())
                assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
            if values != expected:
                assert set(values) < set(expected), f"{topic} has duplicated or reordered records"
                lost[topic] = len(expected) - len(values)
        consumer.close()
        return lost

    def run(self, blocks, **edits):
        """Each edit replaces the text that the runbook tells the operator to adapt, given as (old, new)."""
        for block in blocks:
            commands = (block if USES_OWN_SETTINGS else kafka_files.adapt(block)).commands
            for old, new in edits.values():
                assert old in "".join(commands), f"the runbook no longer says {old}"
                commands = [command.replace(old, new) for command in commands]
            self.shell.type_block(typed_manual.Block(commands, block.prints))

    def put_back(self, topic, source):
        replicas = " ".join(BROKERS[node] for node in self.partitions(topic)[0]["replicas"])
        self.run(RUNBOOK["6"][:1], partition=('orders-0 source=broker-2 replicas="broker-1 broker-2"',
                                              f'{topic}-0 source={source} replicas="{replicas}"'))

    def kill(self, host):
        unit = "/run/kvorum" if host in CONTROLLERS else "/run/kafka"
        self.machines.on(host, f"kill -9 $(cat {unit}.pid); until [ -e {unit}.code ]; do sleep 0.05; done")

    def wipe(self, *hosts):
        for host in hosts:
            self.kill(host)
            self.machines.on(host, "rm -rf /var/lib/kvorum/*")

    def files(self, host, directory=""):
        return self.machines.on(host, f"ls {DATA}/{directory}").split()

    def check_held(self):
        """Neither form of the command resumes while the brokers run."""
        self.run(RUNBOOK["1"])
        assert "--brokers-stopped" in self.shell.run("kvorumctl cluster resume --trust-backup")[0]
        output, code = self.shell.run("kvorumctl cluster resume --brokers-stopped")
        assert code != 0 and "running: 101, 102, 103." in output, output

    def check_no_metadata_faults(self):
        for host in BROKERS.values():
            faults = re.findall(r".*Encountered .* fault.*", self.machines.on(host, "cat /run/kafka.log"))
            assert not faults, f"{host}: {faults[:3]}"


def restore(site):
    site.create("untouched", 101, 102, 103)
    site.create("moved", 101, 102)
    site.create("kept", 103, 101, flags=f"--config retention.ms={HOUR_MS}")
    site.produce("untouched", "moved")
    site.machines.on("host-a", f"KVORUM_ENDPOINTS=host-a:7400 {typed_manual.TOP}/deploy/backup.sh {BACKUP_DIRECTORY}")
    for host in CONTROLLERS:
        site.machines.on(host, f"mkdir -p {BACKUP_DIRECTORY}")
    fetch_backup, restore_backup, _ = typed_manual.read_runbooks("backup")["Restore a backup"]
    site.run([fetch_backup])
    site.shell.type_command(f"{typed_manual.TOP}/deploy/restore-drill.sh restore.backup")

    site.create("late", 102, 103)
    site.produce("late")
    site.ctl("partition reassign moved:0=102,103")
    wait_for(lambda: "moved-0" not in site.files("broker-1"), "the move to end")
    site.ctl(f"--wait applied config set --topic kept retention.ms={24 * HOUR_MS}")
    site.produce("untouched", "moved", "late")
    site.produce("kept", age_ms=2 * HOUR_MS)

    epochs = []
    for attempt in (1, 2):
        site.wipe(*CONTROLLERS)
        site.run([restore_backup])
        site.check_held()
        assert attempt == 2 or "late-0" in site.files("broker-2")
        site.run(RUNBOOK["2"])
        site.run(RUNBOOK["3"], copy=("copy-1", f"copy-{attempt}"))
        if attempt == 1:
            site.run(RUNBOOK["4"])
            changes = (machines.HOME / "changes.txt").read_text()
            assert all(text in changes for text in ('"late"', "[102,103]", str(24 * HOUR_MS))), changes
        site.run(RUNBOOK["5"])
        site.wait_until_healthy()
        wait_for(lambda: not any(f"{0:020}.log" in site.files(host, "kept-0") for host in ("broker-1", "broker-3")),
                 "the old retention to apply")
        lost = site.losses()
        say(f"records lost after restore {attempt}: {lost}")
        assert lost == {"moved": 200, "late": 200, "kept": 100}, lost
        epochs.append(site.partitions("untouched")[0]["leader_epoch"])
        site.produce("untouched")
    assert epochs[1] > epochs[0], epochs

    site.ctl(f"--wait applied config set --topic kept retention.ms={24 * HOUR_MS}")
    site.create("late", 101, 103)
    wait_for(lambda: all("late-0" in site.files(host) for host in ("broker-1", "broker-3")), "the new replicas")
    for topic, source in (("moved", "broker-2"), ("late", "broker-2"), ("kept", "broker-3")):
        site.put_back(topic, source)
    site.run(RUNBOOK["6"][1:])


def recover(site):
    site.create("untouched", 101, 102, 103)
    site.ctl("quorum transfer-leadership --node-id 1")
    site.produce("untouched")
    site.machines.on("host-a", "systemctl stop kvorum")
    site.create("late", 102, 103)
    site.produce("untouched", "late")
    site.wipe("host-b", "host-c")
    site.run(typed_manual.read_runbooks("disaster-recovery")["Recover from a lost majority"])
    site.check_held()
    site.run(RUNBOOK["2"])
    site.run(RUNBOOK["3"])

    say("broker 3 keeps its old metadata log")
    site.machines.on("broker-3", f"cp -a /var/lib/kafka/copy-1/metadata {DATA}/__cluster_metadata-0")
    site.run(RUNBOOK["5"])
    wait_for(lambda: any("broker 103 fetches from offset" in site.machines.on(host, "cat /run/kvorum.log")
                         for host in CONTROLLERS), "the controllers to refuse broker 3")
    assert "late-0" in site.files("broker-3")
    site.kill("broker-3")
    site.machines.on("broker-3", f"rm -r {DATA}/__cluster_metadata-0; systemctl start kafka")
    site.wait_until_healthy()
    lost = site.losses()
    say(f"records lost after the recovery: {lost}")
    assert lost == {"late": 100}, lost
    site.create("late", 102)
    wait_for(lambda: "late-0" in site.files("broker-2"), "the new replica")
    site.put_back("late", "broker-3")
    site.run(RUNBOOK["6"][1:])


def volumes(site):
    """A killed process leaves the files that a snapshot of its volume would have."""
    site.create("untouched", 102, 103, 101)
    site.produce("untouched")
    for host in CONTROLLERS:
        site.kill(host)
    for host in CONTROLLERS:
        site.machines.on(host, "cd /var/lib/kvorum && cp -a data captured && systemctl start kvorum")
    site.wait_until_healthy()
    site.kill("broker-1")
    site.create("late", 102, 103)  # only brokers 2 and 3 will know it
    site.produce("untouched", "late")
    for host in (*CONTROLLERS, "broker-2", "broker-3"):
        site.kill(host)
    for host in CONTROLLERS:
        site.machines.on(host, "cd /var/lib/kvorum && rm -r data && mv captured data && systemctl start kvorum")
    assert "late" not in wait_for(lambda: "untouched" in (topics := site.shell.run("kvorumctl topic list")[0].split())
                                  and topics, "the restored controllers")

    copy, restart, recovery = RUNBOOK["Restore a site from volume snapshots"]
    site.run([copy])
    site.run([restart], **({"skip": ("kvorumd kafka format", "true")} if USES_OWN_SETTINGS else {}))
    site.run([recovery])
    for host in CONTROLLERS:
        site.machines.on(host, "test -s /var/lib/kvorum/data.snapshot/meta.properties")


def main():
    kafka = kafka_bin()
    typed_manual.enter_namespaces()
    site = Site(sys.argv[1], kafka)
    try:
        site.wait_until_healthy()
        {"restore": restore, "recover": recover, "volumes": volumes}[sys.argv[2]](site)
        site.wait_until_healthy()
        site.produce(*site.acknowledged)
        assert not (lost := site.losses()), lost
        say("every acknowledged record is there")
        site.check_no_metadata_faults()
    except BaseException:
        for host in (*CONTROLLERS, *BROKERS.values()):
            print(f"--- {host}\n" + site.machines.on(host, "grep -hE 'WARN|ERROR' /run/k*.log | tail | cut -c1-300"))
        raise


if __name__ == "__main__":
    main()
