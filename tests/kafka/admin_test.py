#!/usr/bin/env python3
"""Runs the same Admin scenarios on KRaft and on Kvorum, and compares results and error codes.

Every difference must be listed in differences.toml, and every entry there must still be a difference.
KRaft's results are cached in ~/.cache/kvorum/kraft until a scenario or the harness changes.
With the target "kraft", a second KRaft run is compared with the first, which finds unstable scenarios.
"""
import json
import re
import sys
import tomllib

import clusters
from controllers import USES_OWN_SETTINGS, Kraft
from harness import say
from installation import HERE, NEWEST, VERSIONS, digest
from messages import error_codes
from placeholder_broker import PlaceholderBroker
from reference import Reference
from scenarios import access, cluster, configs, directories, partitions, topics
from scenarios.steps import comparable, create_marker_topic

FLAGS = ["--kafka-default-replication-factor=1", "--leader-balance-interval-ms=0"] if USES_OWN_SETTINGS else []
# Both sides run on this file. Its values are not the defaults, so that a property without effect shows.
SETTINGS = {} if USES_OWN_SETTINGS else {
    **Kraft.TEST_SETTINGS, "num.partitions": "2", "default.replication.factor": "2", "log.retention.hours": "100",
    "log.segment.bytes": "50000000", "message.max.bytes": "2000000", "compression.type": "lz4"}


def run_scenarios(name, target, only=""):
    results = {}
    with clusters.cluster(name, target, controllers=1, release="4.0", min_insync_replicas=1 if USES_OWN_SETTINGS else 2,
                          flags=FLAGS, settings=SETTINGS) as running:
        running.add_brokers(1, 2, static_voters=[2])
        PlaceholderBroker(running, 3)
        create_marker_topic(running)
        for module in (cluster, configs, access, topics, partitions, directories):
            for scenario in module.scenarios():
                for title, route, version in scenario.variants():
                    assert title not in results, f"two scenarios are named {title}"
                    if scenario.required or re.search(only, title):
                        try:
                            results[title] = scenario.run(running, title, route, version)
                        except Exception:
                            say(f"the scenario {title!r} did not finish")
                            raise
            say(f"{len(results)} scenarios have run, up to {module.__name__}")
    return results


def kraft_reference():
    shared = [file for file in HERE.glob("*.py") if not file.name.endswith(("_test.py", "_run.py"))]
    key = digest([HERE / "admin_test.py", *shared, *HERE.glob("scenarios/*.py"), *HERE.glob("java/*.java")])
    key += "-defaults" if USES_OWN_SETTINGS else ""
    return Reference(f"admin-{'-'.join(VERSIONS)}-{key}", lambda: run_scenarios("admin-kraft", "kraft"), comparable)


def differing_parts(kraft, kvorum, path="outcome"):
    """Yields the smallest parts that differ. A part with different error codes is shown whole, with its messages."""
    if comparable(kraft) == comparable(kvorum):
        return
    if isinstance(kraft, dict) and isinstance(kvorum, dict) and kraft.get("errorCode") == kvorum.get("errorCode") \
            and kraft.keys() & kvorum.keys():
        for key in sorted((kraft.keys() | kvorum.keys()) - {"errorMessage"}):
            yield from differing_parts(kraft.get(key, "(absent)"), kvorum.get(key, "(absent)"), f"{path}.{key}")
    elif isinstance(kraft, list) and isinstance(kvorum, list) and len(kraft) == len(kvorum):
        for index, pair in enumerate(zip(kraft, kvorum)):
            yield from differing_parts(*pair, f"{path}[{index}]")
    else:
        yield f"    {path}\n      KRaft:  {json.dumps(kraft)[:400]}\n      Kvorum: {json.dumps(kvorum)[:400]}"


def compare(kraft, kvorum, entries, complete):
    """Yields one complaint for each unlisted difference and each stale entry."""
    different = {name for name in kvorum if comparable(kraft[name]) != comparable(kvorum[name])}
    listed = set()
    for entry in entries:
        assert entry["reason"].strip(), f"no reason is given for {entry['scenarios']}"
        for pattern in entry["scenarios"]:
            expression = re.compile(".*".join(map(re.escape, pattern.split("*"))))
            if not any(map(expression.fullmatch, kraft)):
                yield f"STALE {pattern}: no scenario has this name"
            for name in filter(expression.fullmatch, kvorum):
                if name not in different:
                    if complete:
                        yield f"STALE {pattern}: {name} does not differ"
                elif error_codes(kvorum[name]) == set(entry["errors"]):
                    listed.add(name)
    for name in kvorum:
        if name in different - listed:
            heading = f"DIFFERENT {name} (Kvorum's errors: {sorted(error_codes(kvorum[name]))})"
            yield "\n".join([heading, *list(differing_parts(kraft[name], kvorum[name]))[:12]])
    say(f"{len(kvorum)} scenarios: {len(kvorum) - len(different)} equal, {len(listed)} listed differences")


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="run only the scenarios whose name matches")
    arguments = parser.parse_args()
    listed = tomllib.loads((HERE / "differences.toml").read_text()).get("difference", [])
    entries = [] if arguments.target == "kraft" else listed
    results = run_scenarios("admin", arguments.target, arguments.only)
    # Older brokers reject some requests themselves, so a listed difference may not show with them.
    complaints = kraft_reference().check(lambda kraft: list(compare(kraft, results, entries, VERSIONS == [NEWEST])),
                                         is_complete=not arguments.only)
    print(*complaints, sep="\n")
    return 1 if complaints else 0


if __name__ == "__main__":
    sys.exit(main())
