#!/usr/bin/env python3
"""Upgrades a Kafka cluster from metadata level 6, under traffic and with a partition that has no leader.

Controllers are replaced one at a time, rolled back, and replaced again.
"""
import re
from pathlib import Path

import clusters
import messages
from clusters import Cluster
from controllers import FIRST_ID, Kvorum
from harness import say, wait_for
from placeholder_broker import PlaceholderBroker
from traffic import Traffic

# Commands that need level 7, and the refusals of an old or a new leader.
NEW_COMMANDS = {
    "feature upgrade metadata.version=7": "INVALID_UPDATE_VERSION",
    "config set --broker 1 min.insync.replicas=2": "INVALID_CONFIG",
    "acl create --principal User:a --operation two-phase-commit --resource-type transactional-id --name t":
        "INVALID_REQUEST|UNSUPPORTED_VERSION"}


def restart_with(kvorum: Kvorum, node: int, bin_dir: Path) -> None:
    say(f"restarting controller {node} with {bin_dir}")
    assert kvorum.nodes[node].stop() == 0
    kvorum.bin_dir = bin_dir.resolve()
    kvorum.start(node)
    kvorum.ctl("status", "--wait", "healthy")


def check_refusals(cluster: Cluster, kvorum: Kvorum, leader: int) -> None:
    kvorum.ctl("quorum", "transfer-leadership", str(leader))
    wait_for(lambda: cluster.leader() == leader, f"controller {leader} to lead")
    for command, refusal in NEW_COMMANDS.items():
        result = kvorum.try_ctl(*command.split())
        assert result.returncode != 0 and re.search(refusal, result.stderr), result


def offline_state(cluster: Cluster) -> tuple[int, list[int]]:
    partition = cluster.partitions("offline")[0]
    return partition["leaderId"], partition["isrNodes"]


def main() -> None:
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("old", type=Path, help="the programs of a release whose highest metadata level is 6")
    arguments = parser.parse_args()
    new = Path(arguments.target)
    with clusters.cluster("upgrade", str(arguments.old), release="4.0", has_own_settings=True) as cluster:
        kvorum = cluster.controllers
        assert isinstance(kvorum, Kvorum)
        cluster.add_brokers(1, 2, 3)
        traffic = Traffic(cluster, records_per_second=50)
        follower, leader = PlaceholderBroker(cluster, 4), PlaceholderBroker(cluster, 5)
        with follower.unfenced(), leader.unfenced():
            cluster.ask_controller(messages.create_topics(messages.topic("offline", on=[[5, 4]])))
        follower.fence()
        leader.fence()
        restart_with(kvorum, FIRST_ID, new)
        for node in (FIRST_ID + 1, FIRST_ID):
            check_refusals(cluster, kvorum, node)
        for node, programs in [(FIRST_ID, arguments.old), *((node, new) for node in kvorum.addresses)]:
            restart_with(kvorum, node, programs)
            traffic.wait_for_progress()
        assert offline_state(cluster) == (-1, [])
        upgrade = kvorum.try_ctl("feature", "upgrade", "metadata.version=7")
        assert upgrade.returncode == 0 and "eligible.leader.replicas.version=1" in upgrade.stderr, upgrade
        with follower.unfenced():
            assert offline_state(cluster) == (-1, [5])
            with leader.unfenced():
                assert offline_state(cluster) == (5, [5])
        for command in NEW_COMMANDS:
            kvorum.ctl(*command.split())
        traffic.finish()


if __name__ == "__main__":
    main()
