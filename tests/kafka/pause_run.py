#!/usr/bin/env python3
"""Pauses the active controller repeatedly, and checks that none of five brokers on bootstrap servers is fenced."""

import clusters
import messages
from clusters import Cluster
from controllers import Kvorum
from harness import say, wait_for

BROKERS = (1, 2, 3, 4, 5)
WITNESS = "witness"


def leader_epochs(cluster: Cluster) -> list[int]:
    """Each broker is the only replica of one partition, so fencing it raises that partition's leader epoch."""
    return [partition["leaderEpoch"] for partition in cluster.partitions(WITNESS)]


def wait_for_heartbeats(cluster: Cluster) -> None:
    """Waits until no broker can still be fenced as a result of the pause."""
    controllers = cluster.controllers
    if isinstance(controllers, Kvorum):
        ctl = controllers.ctl
        committed = int(ctl("broker", "list")["header"]["committed"]["offset"])
        wait_for(lambda: all(int(broker["applied_offset"]) >= committed for broker in ctl("broker", "list")["brokers"]),
                 "a heartbeat from each broker", interval=0.5)
        ctl("status", "--wait", "healthy")
    cluster.wait_until_in_sync(WITNESS)


def main() -> None:
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("rounds", type=int, nargs="?", default=10, help="how often to pause (10)")
    parser.add_argument("--seconds", type=float, default=15, help="the length of each pause (15)")
    arguments = parser.parse_args()
    with clusters.cluster("pause", arguments.target, min_insync_replicas=1) as cluster:
        cluster.add_brokers(*BROKERS)
        cluster.admin(messages.create_topics(messages.topic(WITNESS, on=[[broker] for broker in BROKERS])))
        fencings = 0
        for number in range(1, arguments.rounds + 1):
            before, leader = leader_epochs(cluster), cluster.leader()
            cluster.controllers.nodes[leader].pause(arguments.seconds)
            wait_for_heartbeats(cluster)
            fenced = [broker for broker, old, new in zip(BROKERS, before, leader_epochs(cluster)) if new != old]
            say(f"round {number}: paused {leader}, now {cluster.leader()} leads, fenced brokers: {fenced or 'none'}")
            fencings += len(fenced)
        assert fencings == 0, f"brokers were fenced {fencings} times in {arguments.rounds} rounds"


if __name__ == "__main__":
    main()
