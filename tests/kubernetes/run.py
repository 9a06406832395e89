#!/usr/bin/env python3
"""Tests the chart and the image layer on a disposable Kubernetes cluster. See README.md."""
import argparse
import contextlib
import signal
import sys
import traceback
from pathlib import Path

import bad_releases
import brokers
import crashes
import disasters
import layer
import manifests
import operators
import routine
import subchart
from cluster import LAYER, MANUAL, Cluster
from harness import say

SCENARIOS = {scenario.__name__: scenario for scenario in (
    routine.rollouts, routine.service, bad_releases.bad_releases, crashes.crashes, routine.securing,
    routine.membership, disasters.disasters, brokers.brokers, manifests.kafka, layer.layer,
    layer.layer_with_provider, layer.layer_loses_two_claims, subchart.subchart)}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kubeconfig", type=Path, help="use the current context of this file")
    parser.add_argument("programs", type=Path, help="take kvorumctl from this folder")
    parser.add_argument("scenarios", nargs="*", help=f"run only some of: {', '.join(SCENARIOS)}")
    arguments = parser.parse_args()
    if not arguments.kubeconfig.is_file():
        parser.error(f"{arguments.kubeconfig} is not a file")
    if unknown := set(arguments.scenarios) - set(SCENARIOS):
        parser.error(f"there is no scenario {', '.join(unknown)}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the namespaces are deleted
    failures, followed = [], []
    for name in arguments.scenarios or SCENARIOS:
        say(f"==== {name}")
        with contextlib.ExitStack() as stack:
            cluster = Cluster(arguments.kubeconfig, arguments.programs.resolve(), stack)
            operators.add_missing(cluster, stack)
            try:
                SCENARIOS[name](cluster)
            except (AssertionError, SystemExit):  # a failed command of a runbook raises the latter
                traceback.print_exc()
                cluster.print_diagnostics()
                failures.append(name)
            followed += cluster.followed
    if not arguments.scenarios and not failures:
        failures = [f"no scenario runs all of {title!r}" for page in (MANUAL, LAYER)
                    for title, blocks in page.items() if any(block not in followed for block in blocks)]
    say(f"==== failed: {', '.join(failures)}" if failures else "==== passed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
