#!/usr/bin/env python3
"""Upgrades a running cluster from 4.0, then cordons, fails and replaces a log directory while clients produce and copy.

Broker 1 has two log directories, and brokers 2 and 3 have one.
"""
import clusters
import messages
from controllers import CLUSTER_ID, kafka_uuid
from harness import run, say, wait_for
from installation import kafka_bin
from traffic import COPY, SOURCE, Traffic

QUIET = "quiet"  # has no traffic, so only the controller can change its ISRs


class TwoDisks:
    """The second log directory of a broker. The first one holds the metadata log and must not fail."""

    def __init__(self, broker):
        self.broker, self.first = broker, broker.log_dir
        self.second = self.first.with_name("second-disk")
        self.format(101)
        broker.log_dir = f"{self.first},{self.second}"

    def format(self, number):
        self.second.mkdir()
        (self.second / "meta.properties").write_text(
            f"version=1\ncluster.id={CLUSTER_ID}\nnode.id={self.broker.id}\ndirectory.id={kafka_uuid(number)}\n")

    def on_second(self, topic):
        return {int(path.name.split("-")[-1]) for path in self.second.glob(f"{topic}-?")}

    def fail(self):
        """The broker gets an I/O error at its next checkpoint. Permissions would not stop root."""
        self.second.rename(self.second.with_name("failed-disk"))
        self.second.touch()


def create_on_first_broker(cluster, name, partitions):
    return cluster.driver.admin(cluster.servers(), *messages.create_topics(
        messages.topic(name, on=[[1, 2, 3]] * partitions)))


def upgrade(cluster, _):
    run(kafka_bin() / "kafka-features", "--bootstrap-server", cluster.servers(), "upgrade", "--release-version",
        clusters.RELEASE)
    cluster.sync()
    features = cluster.driver.wire(cluster.brokers[1].address, *messages.api_versions())["finalizedFeatures"]
    levels = {feature["name"]: feature["maxVersionLevel"] for feature in features}
    assert clusters.RELEASE < "4.4" or (levels["metadata.version"], levels["share.version"]) == (33, 2), levels


def cordon(cluster, _):
    def change(operation, value, expected):
        cluster.admin(messages.alter_configs((messages.BROKER, "1", [(operation, "cordoned.log.dirs", value)])))
        request = messages.create_topics(messages.topic("probe", 1, 3), validate=True)
        wait_for(lambda: expected == messages.error_codes(cluster.driver.admin(cluster.servers(), *request)),
                 f"errors {expected}")
    if clusters.RELEASE >= "4.3":
        change(messages.SET, "*", {38})  # INVALID_REPLICATION_FACTOR
        change(messages.DELETE, None, set())


def move_between_directories(cluster, disks):
    """The broker completes the move only after the controller has acknowledged the new directory."""
    index = min(set(range(6)) - disks.on_second(QUIET))
    answer = cluster.driver.wire(disks.broker.address, "AlterReplicaLogDirs", {
        "dirs": [{"path": str(disks.second), "topics": [{"name": QUIET, "partitions": [index]}]}]})
    assert not messages.error_codes(answer), answer
    wait_for(lambda: index in disks.on_second(QUIET), "the replica to move")


def fail_directory(cluster, disks):
    cluster.admin(messages.reassign(*((QUIET, index, [1, 3, 2]) for index in range(6))))
    lost = disks.on_second(QUIET)
    assert 0 < len(lost) < 6, lost
    disks.fail()
    wait_for(lambda: any(one["offlineReplicas"] for one in cluster.partitions(QUIET)), "offline replicas")
    for one in cluster.partitions(QUIET):
        expected = (3, [2, 3], [1]) if one["partitionIndex"] in lost else (1, [1, 2, 3], [])
        assert (one["leaderId"], sorted(one["isrNodes"]), one["offlineReplicas"]) == expected, (lost, one)
    disks.lost = lost


def restart_without_directory(cluster, disks):
    """The broker registers one directory. It must not create its lost replicas again, but must create new ones."""
    disks.broker.stop()
    disks.broker.start()
    disks.broker.wait_until_serving()
    wait_for(lambda: disks.lost == {one["partitionIndex"] for one in cluster.partitions(QUIET)
                                    if 1 not in one["isrNodes"]}, "the intact replicas to be in sync")
    assert not messages.error_codes(create_on_first_broker(cluster, "degraded", 1))
    wait_for((disks.first / "degraded-0").exists, "the new replica")
    assert not any((disks.first / f"{QUIET}-{index}").exists() for index in disks.lost)


def replace_directory(cluster, disks):
    disks.broker.stop()
    disks.second.unlink()
    disks.format(102)
    disks.broker.start()
    disks.broker.wait_until_serving()
    cluster.wait_until_in_sync(QUIET, SOURCE, COPY, "degraded")
    assert not any(one["offlineReplicas"] for one in cluster.partitions(QUIET))


def main():
    target = clusters.argument_parser(__doc__).parse_args().target
    with clusters.cluster("jbod", target, controllers=1, release="4.0",
                          flags=["--leader-balance-interval-ms=0"]) as cluster:
        cluster.brokers[1] = clusters.Broker(cluster, 1, static_voters=False)
        disks = TwoDisks(cluster.brokers[1])
        disks.broker.start()
        cluster.add_brokers(2, 3)
        disks.broker.wait_until_serving()
        assert not messages.error_codes(create_on_first_broker(cluster, QUIET, 6))
        traffic = Traffic(cluster, records_per_second=20)
        for step in (upgrade, cordon, move_between_directories, fail_directory, restart_without_directory,
                     replace_directory):
            say(step.__name__)
            step(cluster, disks)
            traffic.wait_for_progress()
        traffic.finish()


if __name__ == "__main__":
    main()
