#!/usr/bin/env python3
"""Moves three combined nodes to Kvorum with a full stop, by the lines that the import prints.

The second argument is the kind of KRaft's quorum: static or dynamic.
"""
import re
import signal
from pathlib import Path

import clusters
import messages
from clusters import Cluster
from controllers import CLUSTER_ID, Kvorum, kafka_uuid
from harness import run, wait_for
from installation import NEWEST, KafkaSandbox, kafka_bin, sandbox

NODES = (1, 2, 3)
RECORDS = 30


def write_combined_files(box: KafkaSandbox, quorum: dict[int, str], brokers: dict[int, str],
                         is_static: bool) -> dict[int, Path]:
    """Formats the nodes' directories too."""
    voters = [f"{node}@{address}" for node, address in quorum.items()]
    initial = ",".join(f"{voter}:{kafka_uuid(node)}" for node, voter in zip(quorum, voters))
    addresses = ({"controller.quorum.voters": ",".join(voters)} if is_static else
                 {"controller.quorum.bootstrap.servers": ",".join(quorum.values())})
    files = {}
    for node in NODES:
        listeners = f"PLAINTEXT://{brokers[node]},CONTROLLER://{quorum[node]}"
        files[node] = box.write_properties(f"node-{node}", {
            "process.roles": "broker,controller", "node.id": node, "log.dirs": box.folder / f"node-{node}",
            "listeners": listeners, "advertised.listeners": listeners, "controller.listener.names": "CONTROLLER",
            "min.insync.replicas": 2, "log.cleaner.dedupe.buffer.size": 4 << 20, **addresses})
        run(kafka_bin() / "kafka-storage", "format", "--config", files[node], "--cluster-id", CLUSTER_ID,
            *([] if is_static else ["--initial-controllers", initial]))
    return files


def change_broker_file(file: Path, report: str) -> None:
    settings = dict(line.split("=", 1) for line in file.read_text().split())
    for key in re.findall(r"In the broker's file, remove (\S+)", report):
        del settings[key]
    settings.update(re.findall(r"In the broker's file, set ([^=]+)=(\S+)", report))
    file.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))


def wait_for_brokers(cluster: Cluster, brokers: dict[int, str]) -> None:
    for address in brokers.values():
        wait_for(lambda: len(cluster.driver.wire(address, *messages.describe_cluster()).get("brokers", ())) == 3,
                 f"the broker at {address} to know all three", timeout=300, interval=0.5)


def produce(servers: str) -> None:
    run(kafka_bin() / "kafka-verifiable-producer", "--bootstrap-server", servers, "--topic", "orders",
        "--max-messages", str(RECORDS), "--acks", "-1")


def main() -> None:
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("quorum", choices=("static", "dynamic"))
    arguments = parser.parse_args()
    with sandbox(f"combined-{arguments.quorum}") as box:
        kvorum = Kvorum(box, len(NODES), Path(arguments.target))
        cluster = Cluster(box, kvorum)
        brokers = {node: box.free_address() for node in NODES}
        servers = ",".join(brokers.values())
        files = write_combined_files(box, dict(zip(NODES, kvorum.kafka_addresses.values())), brokers,
                                     arguments.quorum == "static")
        nodes = [box.start_kafka(f"node-{node}", NEWEST, files[node]) for node in NODES]
        wait_for_brokers(cluster, brokers)
        answer = cluster.driver.admin(servers, *messages.create_topics(messages.topic("orders", 1, 3)))
        assert not messages.error_codes(answer), answer
        produce(servers)

        kvorumctl = kvorum.bin_dir / "kvorumctl"
        reports = {node: run(kvorumctl, "kafka", "import", "--check", "--config", files[node],
                             box.folder / f"node-{node}") for node in NODES}
        for process in nodes:
            process.popen.send_signal(signal.SIGTERM)
        for process in nodes:
            process.popen.wait(timeout=400)  # the last broker waits 5 minutes if the quorum is already gone
        backup = box.folder / "kraft.backup"
        run(kvorumctl, "kafka", "import", "--config", files[1], "--to", backup,
            *(box.folder / f"node-{node}" for node in NODES))
        for node, (controller, address) in zip(NODES, kvorum.kafka_addresses.items()):
            assert f"node-id = {controller}\n" in reports[node] and f'kafka-listener = "{address}"' in reports[node]
            change_broker_file(files[node], reports[node])
            (box.folder / f"node-{node}/__cluster_metadata-0").rename(box.folder / f"kraft-log-{node}")
        kvorum.init("--from-backup", backup, "--take-over")

        for node in NODES:
            box.start_kafka(f"broker-{node}", NEWEST, files[node])
        wait_for_brokers(cluster, brokers)
        produce(servers)
        consumed = run(kafka_bin() / "kafka-console-consumer", "--bootstrap-server", servers, "--topic", "orders",
                       "--partition", "0", "--offset", "earliest", "--max-messages", str(2 * RECORDS),
                       "--timeout-ms", "120000")
        assert re.findall(r"^\d+$", consumed, re.MULTILINE) == 2 * [str(n) for n in range(RECORDS)], consumed


if __name__ == "__main__":
    main()
