"""Breaks an installation of the chart, and repairs it with the manual's runbooks."""
import json
import time

from cluster import CONTROLLERS, MANUAL, Cluster
from harness import say, wait_for
from routine import GROW, start_service
from traffic import Traffic

WATCH_S = 15  # several times the interval in which an empty controller looks for a cluster
STALE_READ = """
import sys, kvorum
with kvorum.Client("kvorum-0.kvorum:7400,kvorum-1.kvorum:7400,kvorum-2.kvorum:7400", tls=kvorum.Tls("/tls")) as client:
    read = {"consistency": kvorum.v1.CONSISTENCY_LOCAL}
    print(client.get_entry(kvorum.v1.GetEntryRequest(namespace="shards", key=sys.argv[1], options=read)))
"""


def wipe(cluster: Cluster, *pods: int) -> None:
    """Takes the volumes of these pods at once, and checks that their replacements stay outside any cluster."""
    say(f"== wipe the pods {pods}")
    cluster.kubectl("delete", "--wait=false", *(f"pvc/data-kvorum-{pod}" for pod in pods))
    cluster.kubectl("delete", "--now", *(f"pod/kvorum-{pod}" for pod in pods))
    for pod in pods:
        wait_for(lambda: cluster.succeeds("exec", f"kvorum-{pod}", "--", "kvorumd", "check", "live"), interval=1)
    time.sleep(WATCH_S)
    for pod in pods:
        assert not cluster.ctl("cluster", "describe", pod=pod)["initialized"], f"pod {pod} belongs to a cluster"
    assert not cluster.get("statefulset/kvorum")["status"].get("readyReplicas")


def put(cluster: Cluster, key: str) -> None:
    cluster.ctl("entry", "put", "--namespace=shards", key, "kept")


def has(cluster: Cluster, key: str) -> bool:
    return cluster.succeeds("exec", "kvorum-0", "--", "kvorumctl", "entry", "get", "--namespace=shards", key)


def expect_repair(cluster: Cluster, traffic: Traffic, voters: int, key: str) -> None:
    cluster.await_voters(voters)
    assert has(cluster, key)
    traffic.await_even_shares(2)
    with traffic.during("after the repair"):
        cluster.await_voters(voters)


def install_with_a_mistake(cluster: Cluster) -> None:
    cluster.follow(MANUAL["Install"][:1], {"tls.enabled=true": "tls.enabled=true,settings.log-levle=debug"})
    wait_for(lambda: json.dumps(cluster.get("pods", CONTROLLERS)).count('"lastState": {"terminated"') == 3, interval=2)
    assert "log-levle" in cluster.kubectl("logs", CONTROLLERS)
    cluster.follow(MANUAL["Repair a stalled rollout"] + MANUAL["Install"][1:])


def disasters(cluster: Cluster) -> None:
    install_with_a_mistake(cluster)
    traffic = start_service(cluster)
    inspect, recover = MANUAL["Recover from a lost majority"]

    put(cluster, "three")
    wipe(cluster, 0, 1)
    assert "kept" in cluster.kubectl(*traffic.python(STALE_READ, "three"))
    cluster.follow([inspect, *MANUAL["Keep the old volumes"], recover], {"data-kvorum-0": "data-kvorum-2"})
    expect_repair(cluster, traffic, 3, "three")

    cluster.follow(GROW)
    put(cluster, "five")
    wipe(cluster, 0, 1, 2)
    cluster.follow([inspect], {"data-kvorum-0": "data-kvorum-3"})
    cluster.follow([inspect, recover], {"data-kvorum-0": "data-kvorum-4", "replicas=3": "replicas=5"})
    expect_repair(cluster, traffic, 5, "five")

    put(cluster, "before-backup")
    cluster.follow(MANUAL["Monitor and back up"])
    assert "KvorumNoLeader" in json.dumps(cluster.get("podmonitor/kvorum", "prometheusrule/kvorum"))
    put(cluster, "after-backup")
    wipe(cluster, *range(5))
    cluster.follow(MANUAL["Restore a backup"])
    expect_repair(cluster, traffic, 3, "before-backup")
    assert not has(cluster, "after-backup")

    cluster.follow(MANUAL["Uninstall"])
    cluster.kubectl("wait", "--for=delete", "pod", CONTROLLERS, "--timeout=5m")
    assert "initialized already" in cluster.follow(MANUAL["Install"])
    assert has(cluster, "before-backup") and cluster.succeeds("get", "pvc/kvorum-backups")
