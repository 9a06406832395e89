#!/usr/bin/env python3
"""All controllers' machines vanish under traffic, and new ones are recovered from the brokers. It needs root.

Just before, the controllers acknowledge an ISR change that no broker fetches. It reports the producers' longest wait.
"""
import contextlib
import time
from pathlib import Path

import clusters
import messages
from controllers import quorum_of_kraft_site
from harness import say, wait_for
from machine_network import network
from placeholder_broker import PlaceholderBroker
from recovery_test import OPEN_AUTHORIZER, describe
from traffic import COPY, SOURCE, Traffic

# Matches requests by their API key, which follows the four bytes of their length.
FETCHES = "tcp dport 9092 @ih,32,16 1"


def build_history(cluster, partitions):
    cluster.admin(messages.create_topics(messages.topic("wide", partitions, 1),
                                         messages.topic("moving", on=[[1, 2]], configs=[("retention.ms", "9")]),
                                         messages.topic("shrinking", on=[[1, 2, 4]])))
    PlaceholderBroker(cluster, 5)  # it never fetches, so the reassignment to it never ends
    cluster.admin(messages.reassign(("moving", 0, [1, 5])))
    cluster.admin(messages.alter_credentials(messages.credential("carol")))
    cluster.admin(("CreateAcls", {"creations": [messages.acl("User:carol", "read", "topic", "wide")]}))


@contextlib.contextmanager
def cut_off_follower(cluster):
    """Keeps broker 4 from replicating, and writes a record that it lacks."""
    leader = cluster.box.machine("broker-1")
    with cluster.box.machine("broker-4").dropping("output", f"ip daddr {leader.host}"):
        cluster.driver.execute("fill", address=cluster.brokers[1].address, topic="shrinking", count=1)
        yield


def wait_for_isr(cluster, expected):
    wait_for(lambda: sorted(cluster.partitions("shrinking")[0]["isrNodes"]) == expected, f"the ISR {expected}",
             timeout=180, interval=0.3)


def shrink_unseen(cluster):
    """The write in cut_off_follower returns only after the controller has acknowledged the smaller ISR."""
    machines = [cluster.box.machine(f"controller-{node}") for node in cluster.controllers.nodes]
    with contextlib.ExitStack() as stack:
        active = cluster.box.machine(f"controller-{cluster.leader()}")
        brokers = ",".join(cluster.box.machine(f"broker-{node}").host for node in cluster.brokers)
        stack.enter_context(active.dropping("input", f"ip saddr {{ {brokers} }} {FETCHES}"))
        time.sleep(1)  # until the waiting fetches are answered
        stack.enter_context(cut_off_follower(cluster))
        seen = cluster.driver.wire(cluster.brokers[2].address, *messages.metadata("shrinking"))
        assert len(seen["topics"][0]["partitions"][0]["isrNodes"]) == 3, seen
        for machine in machines:
            machine.connect(False)
    return machines


def replace_controllers(quorum, machines):
    """The new controllers format their volumes and found an empty cluster, as containers do."""
    for machine in machines:
        machine.replace()
    quorum.formats_with_kafka = False
    quorum.format_all()
    quorum.start_all()


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--from-kraft", action="store_true", help="lose KRaft controllers")
    parser.add_argument("--partitions", type=int, default=2000)
    arguments = parser.parse_args()
    with network(f"vanished-{'kraft' if arguments.from_kraft else 'kvorum'}") as box:
        quorum = quorum_of_kraft_site(box, Path(arguments.target), dict(OPEN_AUTHORIZER))
        box.guests = {f"kraft-{node}": f"controller-{node}" for node in quorum.kafka_addresses}
        cluster = clusters.Cluster(box, quorum)
        quorum.formats_with_kafka = arguments.from_kraft
        quorum.format_all()
        if arguments.from_kraft:
            quorum.start_kraft()
        else:
            quorum.start_all()
        settings = [*OPEN_AUTHORIZER, ("replica.lag.time.max.ms", 3000), ("replica.socket.timeout.ms", 3000)]
        cluster.add_brokers(1, 2, 3, settings=settings)
        traffic = Traffic(cluster, records_per_second=20)  # broker 4 has none of its partitions
        cluster.add_brokers(4, settings=settings)
        build_history(cluster, arguments.partitions)
        wait_for_isr(cluster, [1, 2, 4])
        with cut_off_follower(cluster):
            wait_for_isr(cluster, [1, 2])
        wait_for_isr(cluster, [1, 2, 4])
        cluster.wait_until_in_sync(SOURCE, COPY)
        before = describe(cluster)

        traffic.take_longest_wait()
        replace_controllers(quorum, shrink_unseen(cluster))
        copies = [cluster.copy_metadata(node, f"copy-{node}") for node in cluster.brokers]
        say(quorum.ctl_text("kafka", "recover", "--yes", *copies))
        cluster.sync()
        for _ in range(20):
            traffic.wait_for_progress()
        wait_for_isr(cluster, [1, 2, 4])
        say(f"the producer waited at most {traffic.take_longest_wait():.1f} s")
        assert describe(cluster) == before, describe(cluster) ^ before
        with cut_off_follower(cluster):
            wait_for_isr(cluster, [1, 2])
        wait_for_isr(cluster, [1, 2, 4])
        traffic.finish()
        for broker in cluster.running_brokers():
            broker.check_no_metadata_errors()


if __name__ == "__main__":
    main()
