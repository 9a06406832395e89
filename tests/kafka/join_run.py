#!/usr/bin/env python3
"""Measures how a stock broker joins a cluster with many partitions that it does not host.

Reports the time until the broker serves, and the controller's peak memory during that time.
"""
import time
from pathlib import Path

import clusters
from harness import say
from placeholder_broker import WIDE_PARTITIONS, wide_topics


def main() -> None:
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("topics", type=int, nargs="?", default=100, help="how many topics of 1000 partitions (100)")
    arguments = parser.parse_args()
    with clusters.cluster("join", arguments.target) as cluster:
        with wide_topics(cluster, arguments.topics) as names:
            active = cluster.controllers.nodes[cluster.leader()]
            before, earlier_peak = active.memory_mib("VmRSS"), active.memory_mib("VmHWM")
            # Writing 5 resets the peak resident size of the process.
            Path(f"/proc/{active.popen.pid}/clear_refs").write_text("5")
            start = time.monotonic()
            cluster.add_brokers(1)
            seconds, peak = time.monotonic() - start, active.memory_mib("VmHWM")
            say(f"the broker joined {len(names) * WIDE_PARTITIONS} partitions in {seconds:.1f} s, "
                "including the start of its JVM")
            say(f"active controller's memory: {before} MiB before, peak {peak} MiB during the join, "
                f"peak {earlier_peak} MiB while the topics were created")
            for name in (names[0], names[-1]):
                assert len(cluster.partitions(name)) == WIDE_PARTITIONS


if __name__ == "__main__":
    main()
