#!/usr/bin/env python3
"""Imports the directory of a killed KRaft controller, takes over, exports, and starts KRaft again.

It runs the commands of docs/kafka/other-machines.md, and checks their guards. The brokers are only registrations.
"""
import signal
from pathlib import Path

import clusters
import messages
from clusters import Cluster
from installation import NEWEST, sandbox
from messages import TOPIC, Json
from placeholder_broker import PlaceholderBroker
from runbook import KraftOnMachines, Runbook


def describe(cluster: Cluster) -> Json:
    """Returns what a controller tells about the topics, and about the features."""
    configs = cluster.ask_controller(messages.describe_configs((TOPIC, "orders"), keys=["retention.ms"]))
    features = cluster.ask_controller(messages.api_versions())["finalizedFeatures"]
    return {"reassignments": cluster.ask_controller(messages.list_reassignments(None))["topics"],
            "retention": [config["value"] for config in configs["results"][0]["configs"]],
            "features": sorted((feature["name"], feature["maxVersionLevel"]) for feature in features)}


def move_in(runbook: Runbook) -> None:
    assert "can be imported" in runbook.run("1. Check")
    assert "is running" in runbook.refusal(
        "kvorumctl kafka import --config controller.properties --to early $MACHINES/9001/kraft")
    runbook.run("2. Stop KRaft", "3. Import")
    assert sorted(path.name for path in runbook.folder.iterdir()) == [
        "check", "controller.properties", "kraft", "kraft.backup"]
    assert "add --take-over" in runbook.refusal("kvorumctl cluster init --from-backup kraft.backup")
    runbook.run("4. Take over")
    runbook.shell("kvorumctl cluster init --from-backup kraft.backup --take-over; kvorumctl backup save plain")
    assert "accepts only" in runbook.refusal("kvorumctl cluster init --from-backup plain --take-over")


def check_export_guards(runbook: Runbook) -> None:
    """The controller is running at first and at the end."""
    export = "kvorumd kafka export --data-dir $MACHINES/9001/kvorum --static-quorum --output-dir "
    assert "in use" in runbook.refusal(export + ".")
    runbook.shell("ssh 9001 systemctl disable --now kvorum")
    assert "not a directory" in runbook.refusal(export + "missing")
    runbook.shell(export + ".")
    assert "cancel-export" in runbook.refusal(export + ".")
    start = "timeout 60 kvorumd run --data-dir $MACHINES/9001/kvorum"
    listeners = "".join(f" --{kind}-listener={nodes[9001]}" for kind, nodes in runbook.kvorum.listeners.items())
    assert "was exported to KRaft" in runbook.refusal(start + listeners)
    runbook.shell("kvorumd kafka cancel-export --data-dir $MACHINES/9001/kvorum")
    runbook.shell("ssh 9001 systemctl enable --now kvorum")
    runbook.run("2. Stop Kvorum", "3. Export", "Return to Kvorum before step 4")


def main() -> None:
    bin_dir = Path(clusters.argument_parser(__doc__).parse_args().target)
    with sandbox("migration") as box:
        kraft = KraftOnMachines(box, 1, NEWEST, is_static=False)
        cluster, runbook = Cluster(box, kraft), Runbook(kraft, bin_dir)
        runbook.stop_signal = signal.SIGKILL
        kraft.bootstrap(NEWEST[:3], 2)
        first = PlaceholderBroker(cluster, 1)
        PlaceholderBroker(cluster, 2)  # stays fenced, so the reassignment never ends
        with first.unfenced():
            cluster.ask_controller(messages.create_topics(
                messages.topic("orders", on=[[1]], configs=[("retention.ms", "12345")])))
            cluster.ask_controller(messages.reassign(("orders", 0, [2])))
        before = describe(cluster)
        assert before["reassignments"] and before["retention"] == ["12345"], before
        move_in(runbook)
        assert describe(cluster) == before
        with first.unfenced():  # with the epoch that KRaft gave it
            cluster.ask_controller(messages.create_topics(messages.topic("later", on=[[1]])))
        check_export_guards(runbook)
        runbook.run("1. Format KRaft", "2. Stop Kvorum", "3. Export", "4. Start KRaft")
        assert describe(cluster) == before
        with first.unfenced():
            cluster.ask_controller(messages.delete_topics("later"))


if __name__ == "__main__":
    main()
