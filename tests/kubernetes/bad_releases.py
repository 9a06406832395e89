"""Releases of the example service that cannot load any shard, or that one shard kills."""
import json
import time

from cluster import MANUAL, Cluster
from harness import wait_for
from routine import start_service
from traffic import SERVICE, SHARDS

POISONOUS_SHARD = 7
STALL_S = 60  # several times minReadySeconds and the probe's period
# Runs the example with the statement FAULT before each load.
FAULTY_RELEASE = """
import os, sys
sys.path.insert(0, "/opt")
import sharded_service
prepare = sharded_service.Service.prepare_shard
async def prepare_with_fault(self, shard):
    FAULT
    await prepare(self, shard)
sharded_service.Service.prepare_shard = prepare_with_fault
sharded_service.main()
"""
METRICS = r'exec 3<>/dev/tcp/127.0.0.1/7402; printf "GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n" >&3; cat <&3'


def deployment(cluster: Cluster, *words: str) -> str:
    return cluster.kubectl(*words, "--namespace=visits", "deployment/visits")


def release_with(cluster: Cluster, fault: str) -> None:
    container = {"name": "visits", "command": ["python3", "-c", FAULTY_RELEASE.replace("FAULT", fault)]}
    deployment(cluster, "patch", f"--patch={json.dumps({'spec': {'template': {'spec': {'containers': [container]}}}})}")


def problems(cluster: Cluster) -> str:
    """Returns the output of `status`, whose exit code is not 0 while partitions are offline."""
    return " ".join(cluster.kubectl("exec", "kvorum-0", "--", "sh", "-c", "kvorumctl status || true").split())


def ready_pods(cluster: Cluster) -> dict[str, bool]:
    return {pod["metadata"]["name"]: any(each["ready"] for each in pod["status"].get("containerStatuses", []))
            for pod in cluster.get("pods", *SERVICE)["items"]}


def bad_releases(cluster: Cluster) -> None:
    cluster.follow(MANUAL["Install"])
    traffic = start_service(cluster)
    old_pods = ready_pods(cluster)
    with traffic.during("roll out a release that cannot load"):
        release_with(cluster, "raise OSError('the database refuses the password')")
        wait_for(lambda: "failed to open" in problems(cluster), "the new pod declines", timeout=300, interval=1)
        time.sleep(STALL_S)
        pods = ready_pods(cluster)
        assert len(pods) == 3 and {name for name, is_ready in pods.items() if is_ready} == set(old_pods), pods

    # Without the old pods, nothing shields the service from the shard.
    deployment(cluster, "scale", "--replicas=0")
    wait_for(lambda: not ready_pods(cluster), "all pods are gone", timeout=300, interval=2)
    release_with(cluster, f"if shard.partition == {POISONOUS_SHARD}: os._exit(137)")
    deployment(cluster, "scale", "--replicas=4")
    wait_for(lambda: f"Partition {POISONOUS_SHARD} of topic shards is parked" in problems(cluster),
             "status names the partition", timeout=1200, interval=3)
    # The rule tests show that this series raises KvorumUnservedPartitions with its topic.
    wait_for(lambda: any('kvorum_service_unserved_partitions{topic="shards"} 1\n'
                         in cluster.kubectl("exec", f"kvorum-{pod}", "--", "bash", "-c", METRICS) for pod in range(3)),
             f"the other {SHARDS - 1} shards are served", timeout=600, interval=3)
