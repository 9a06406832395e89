#!/usr/bin/env python3
"""Plays the same random histories on KRaft and on Kvorum, and compares the partitions that a stock broker reads.

The first half of each history runs without eligible leader replicas. Every difference must match a rule in
histories/rules.py.
"""
import collections
import contextlib
import sys
from pathlib import Path

import clusters
import messages
from controllers import USES_OWN_SETTINGS, Kraft, kvorum_quorum
from harness import say
from histories.history import History
from histories.side import Side
from installation import sandbox

# KRaft accepts a restarted broker only after its session. The periodic elections would make the result depend on time.
SESSION_MS, HOUR_MS = "6000", "3600000"
KRAFT_SETTINGS = {**Kraft.TEST_SETTINGS, "broker.session.timeout.ms": SESSION_MS,
                  "unclean.leader.election.interval.ms": HOUR_MS}
KVORUM_FLAGS = [f"--broker-session-timeout-ms={SESSION_MS}", "--leader-balance-interval-ms=0",
                f"--unclean-leader-election-interval-ms={HOUR_MS}"]
STEPS_PER_ROUND = 20


def start_side(stack, name, target):
    box = stack.enter_context(sandbox(name))
    quorum = (Kraft(box, 1, KRAFT_SETTINGS) if target == "kraft" else
              kvorum_quorum(box, 1, Path(target), KVORUM_FLAGS if USES_OWN_SETTINGS else (), KRAFT_SETTINGS))
    cluster = clusters.Cluster(box, quorum)
    quorum.bootstrap(clusters.RELEASE, 2)
    cluster.add_brokers(1)
    return Side(cluster)


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--seeds", type=int, default=3)
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=2, help="for each half; stopped brokers restart after a round")
    arguments = parser.parse_args()
    counts = collections.Counter()
    with contextlib.ExitStack() as stack:
        sides = [start_side(stack, "history-kraft", "kraft"), start_side(stack, "history", arguments.target)]
        histories = [History(arguments.first_seed + number, *sides, counts) for number in range(arguments.seeds)]
        for level, direction in ((0, messages.SAFE_DOWNGRADE), (1, messages.UPGRADE)):
            update = messages.update_features(("eligible.leader.replicas.version", level, direction))
            for history in histories:
                history.play("switch ELR", lambda side: side.ask(update))
            for _ in range(arguments.rounds):
                for history in histories * STEPS_PER_ROUND:
                    history.step()
                for history in histories:
                    history.restart_some_brokers()
        for side in sides:
            side.cluster.brokers[1].check_no_metadata_errors()
    unexplained = [text for history in histories for text in history.unexplained]
    print(*unexplained, *(f"{count:6} {name}" for name, count in sorted(counts.items())), sep="\n")
    say(f"{len(unexplained)} unexplained differences")
    return 1 if unexplained else 0


if __name__ == "__main__":
    sys.exit(main())
