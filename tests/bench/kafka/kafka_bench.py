#!/usr/bin/env python3
"""Runs the same brokers and clients on KRaft controllers and on Kvorum, and prints the medians side by side.

The exit code does not depend on the results. docs/internals/benchmarks.md defines the rows.
"""
import argparse
import contextlib
import json
import os
import sys
from pathlib import Path
from typing import Callable, Collection

sys.path.append(str(Path(__file__).resolve().parents[2] / "kafka"))
import lost_machines  # noqa: E402
import report  # noqa: E402
import simulated_brokers  # noqa: E402
import stock_brokers  # noqa: E402
from installation import NEWEST, sandbox  # noqa: E402
from machine_network import network  # noqa: E402
from security import Security  # noqa: E402
from testbed import Testbed  # noqa: E402

ROWS = (*stock_brokers.ROWS, *simulated_brokers.ROWS, *simulated_brokers.OWN_CLUSTER_ROWS)


def list_of(choices: Collection[str]) -> Callable[[str], list[str]]:
    def parse(text: str) -> list[str]:
        if unknown := set(text.split(",")) - set(choices):
            raise argparse.ArgumentTypeError(f"'{min(unknown)}' is not one of {', '.join(choices)}")
        return list(dict.fromkeys(text.split(",")))
    return parse


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive integer")
    return int(text)


def key_and_value(text: str) -> tuple[str, str]:
    key, equals, value = text.partition("=")
    if not key or not equals:
        raise argparse.ArgumentTypeError(f"'{text}' does not have the form KEY=VALUE")
    return key, value


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("bin_dir", type=Path, help="use kvorumd and kvorumctl from this directory")
    add("--rows", type=list_of(ROWS + lost_machines.ROWS), default=ROWS,
        help=f"measure only these rows ({','.join(ROWS)}); as root, there are also {','.join(lost_machines.ROWS)}")
    add("--systems", type=list_of(report.SYSTEMS), default=list(report.SYSTEMS),
        help="measure only these systems (kraft,kvorum)")
    add("--rounds", type=positive, help="take this many samples (failover, producer and spread 5, topic and "
                                        "configs 3, others 1)")
    add("--brokers", type=positive, default=300, help="simulate this many brokers, from 9 to 2000 (300)")
    add("--fetch-mib", type=int, choices=(1, 8), default=1, help="fetch as brokers from Kafka 4.3 on (1), or before")
    add("--tls", action="store_true", help="give the simulated brokers and their controllers TLS and ACLs")
    add("--partitions", type=positive, default=200_000, help="give the simulated brokers this many (200000)")
    add("--topics", type=positive, default=1000, help="create this many single topics (1000)")
    add("--in-flight", type=positive, default=64, help="keep this many config changes in flight (64)")
    add("--seconds", type=positive, default=2, help="change configs for this long in each round (2)")
    add("--warm-up", type=positive, default=10, help="first change configs for this many seconds (10)")
    for kind, owner in (("kraft", "KRaft's controllers"), ("broker", "the stock brokers")):
        add(f"--{kind}-property", type=key_and_value, action="append", default=[], metavar="KEY=VALUE",
            help=f"set a property of {owner}")
    add("--kvorumd-flag", action="append", default=[], metavar="FLAG",
        help="pass a flag to kvorumd, as in --kvorumd-flag=--max-partitions=20000000")
    add("--json", type=Path, metavar="FILE", help="also write all samples to this file, which chart.py reads")
    options = parser.parse_args()
    if not 9 <= options.brokers <= 2000:
        parser.error("--brokers must be from 9 to 2000")
    if options.partitions % simulated_brokers.PARTITIONS_PER_TOPIC:
        parser.error(f"--partitions must be a multiple of {simulated_brokers.PARTITIONS_PER_TOPIC}")
    if "kvorum" in options.systems and not (options.bin_dir / "kvorumd").is_file():
        parser.error(f"{options.bin_dir} has no kvorumd; build it first")
    if options.json and (options.json.is_dir() or not os.access(options.json.parent, os.W_OK)):
        parser.error(f"cannot write {options.json}")
    return options


def measure(options: argparse.Namespace, results: report.Results) -> None:
    for system in options.systems if set(stock_brokers.ROWS) & set(options.rows) else ():
        with sandbox(f"bench-stock_brokers-{system}") as box:
            stock_brokers.measure(Testbed(box, system, options, results).with_clients())
    for rows in (simulated_brokers.ROWS, *zip(simulated_brokers.OWN_CLUSTER_ROWS)):
        for system in options.systems if set(rows) & set(options.rows) else ():
            with sandbox(f"bench-{rows[0]}-{system}") as box:
                box.security = Security(box.folder, "SSL") if options.tls else None
                bed = Testbed(box, system, options, results, simulated_brokers.RELEASE, "switch" in rows)
                simulated_brokers.measure(bed, rows[0])
    for system in options.systems if set(lost_machines.ROWS) & set(options.rows) else ():
        for is_tuned in (False, True):
            with network(f"bench-lost_machines-{system}") as machines:
                machines.guests = lost_machines.GUESTS
                lost_machines.measure(Testbed(machines, system, options, results).with_clients(), machines, is_tuned)


def main() -> None:
    options = parse_options()
    settings = {name: value for name, value in vars(options).items() if not isinstance(value, Path)}
    results: report.Results = {"settings": {**settings, "kafka": NEWEST, "cores": os.cpu_count()},
                               "samples": {}, "notes": []}
    try:
        with contextlib.redirect_stdout(sys.stderr):
            measure(options, results)
    except BaseException:
        results["notes"].append("the run failed, so the results are incomplete.")
        raise
    finally:
        print(report.table(results))
        if options.json:
            options.json.write_text(json.dumps(results) + "\n")


if __name__ == "__main__":
    main()
