"""Routine operations on the chart, which no client may notice."""
import re
import time

from cluster import MANUAL, Cluster
from harness import wait_for
from traffic import Traffic

GROW, SHRINK = MANUAL["Scale"][:1], MANUAL["Scale"][1:]
PAUSE_S = 25  # shorter than the grace period and the liveness probe's limit
SERVED_CERTIFICATE = """
import socket, ssl, sys
context = ssl.create_default_context(cafile="/tls/ca.crt")
context.verify_flags &= ~ssl.VERIFY_X509_STRICT
context.load_cert_chain("/tls/tls.crt", "/tls/tls.key")
context.set_alpn_protocols(["h2"])
for host in sys.argv[1:]:
    with context.wrap_socket(socket.create_connection((host, 7400)), server_hostname=host) as connection:
        print(connection.getpeercert()["serialNumber"])
"""


def start_service(cluster: Cluster) -> Traffic:
    cluster.follow(MANUAL["Run the example service"][:1])
    # The scenarios expect equal numbers of shards, and no move that they have not caused.
    cluster.ctl("config", "set", "--topic=shards", "levelling.by.load=false")
    cluster.follow(MANUAL["Run the example service"][1:])
    traffic = Traffic(cluster)
    traffic.await_even_shares(2)
    return traffic


def await_rollout(cluster: Cluster, old_pods: set[str]) -> None:
    cluster.kubectl("rollout", "status", "statefulset/kvorum", "--timeout=8m")
    cluster.await_voters(3)
    assert not cluster.pod_ids() & old_pods, "a pod was not restarted"


def drain_in_turn(cluster: Cluster) -> None:
    """Evicts each of three pods as soon as the budget allows it, the leader last."""
    old_pods = cluster.pod_ids()
    leader = cluster.ctl("status")["leader_id"] - 1  # this also fills the DNS cache
    for step in (1, 2, 3):
        wait_for(lambda: cluster.evict((leader + step) % 3), "the budget allows an eviction", interval=0.5)
    wait_for(lambda: not cluster.pod_ids() & old_pods, "all pods are replaced", interval=1)
    cluster.await_voters(3)


def drain_beside_removed_voters(cluster: Cluster) -> None:
    """Checks that two of five pods, which no longer vote, do not let a drain take the majority."""
    for node in (5, 4):
        cluster.ctl("quorum", "remove-voter", f"--node-id={node}", "--yes")
    cluster.kubectl("wait", "--for=jsonpath={.status.currentHealthy}=3", "poddisruptionbudget/kvorum", "--timeout=1m")
    assert not any(map(cluster.evict, (1, 2)))


def renew_certificates(cluster: Cluster, traffic: Traffic) -> None:
    def served() -> set[str]:
        hosts = [f"kvorum-{pod}.kvorum.svc" for pod in range(3)]
        return set(cluster.kubectl(*traffic.python(SERVED_CERTIFICATE, *hosts)).split())

    old, pods = served(), cluster.pod_ids()
    secrets = ["secret/kvorum-controller-tls", "secret/kvorum-admin-tls", "secret/visits-tls"]
    cluster.kubectl("delete", *secrets)
    wait_for(lambda: cluster.succeeds("get", *secrets), "the certificates are issued again", interval=1)
    cluster.follow(MANUAL["Run the example service"][1:2])
    wait_for(lambda: not served() & old, "all controllers use the new certificate", timeout=300, interval=5)
    assert old and cluster.pod_ids() == pods


def roll_out_beside_a_paused_pod(cluster: Cluster) -> None:
    # A container's first process ignores SIGSTOP from inside, so the controller must not be the first.
    old_pods = cluster.pod_ids()
    cluster.kubectl("patch", "statefulset/kvorum", "--patch=spec: {template: {spec: {shareProcessNamespace: true}}}")
    await_rollout(cluster, old_pods)
    old_pods = cluster.pod_ids()
    [pid] = cluster.kubectl("exec", "kvorum-0", "--", "pgrep", "--full", "^kvorumd run").split()
    cluster.kubectl("exec", "kvorum-0", "--", "kill", "-STOP", pid)
    cluster.kubectl("rollout", "restart", "statefulset/kvorum")
    time.sleep(PAUSE_S)
    assert cluster.pod_ids() == old_pods, "a pod stopped although the quorum needed it"
    cluster.kubectl("exec", "kvorum-0", "--", "kill", "-CONT", pid)
    await_rollout(cluster, old_pods)


def rollouts(cluster: Cluster) -> None:
    notes = cluster.follow(MANUAL["Install"])
    assert "initialized already" in cluster.shell.type_command(re.findall(r"kubectl exec .* --if-needed", notes)[0])
    traffic = start_service(cluster)
    with traffic.during("upgrade"):
        old_pods = cluster.pod_ids()
        cluster.follow(MANUAL["Roll out a change"], {"VERSION": "next"})
        await_rollout(cluster, old_pods)
        assert '"level":' in cluster.kubectl("logs", "kvorum-0"), "the setting has no effect"
    with traffic.during("renew the certificates"):
        renew_certificates(cluster, traffic)
    with traffic.during("restart"):
        old_pods = cluster.pod_ids()
        cluster.kubectl("rollout", "restart", "statefulset/kvorum")
        await_rollout(cluster, old_pods)
    with traffic.during("evict in turn"):
        drain_in_turn(cluster)
    with traffic.during("roll out beside a paused pod"):
        roll_out_beside_a_paused_pod(cluster)


def service(cluster: Cluster) -> None:
    cluster.follow(MANUAL["Install"])
    traffic = start_service(cluster)
    for nodes in (6, 2):
        with traffic.during(f"scale the service to {nodes}", moves_shards=True):
            cluster.kubectl("scale", "--namespace=visits", "deployment/visits", f"--replicas={nodes}")
            cluster.kubectl("rollout", "status", "--namespace=visits", "deployment/visits", "--timeout=5m")
            traffic.await_even_shares(nodes)
    with traffic.during("roll the service", moves_shards=True):
        cluster.kubectl("rollout", "restart", "--namespace=visits", "deployment/visits")
        cluster.kubectl("rollout", "status", "--namespace=visits", "deployment/visits", "--timeout=5m")
        traffic.await_even_shares(2)


def securing(cluster: Cluster) -> None:
    """Installs without TLS, and enables it in the manual's steps. A step that split the quorum would stall."""
    cluster.follow(MANUAL["Install"], {"tls.enabled=true": "kafka.enabled=true,firstNodeId=9001"})
    assert {voter["node_id"] for voter in cluster.await_voters(3)} == {9001, 9002, 9003}
    for values in ("tls.enabled=true,settings.tls-mode=allow,settings.authorization=off", "settings.tls-mode=prefer",
                   "settings.tls-mode=null,settings.authorization=null"):
        output = cluster.follow(MANUAL["Roll out a change"], {",settings.log-format=json": f" --set {values}"})
    assert output.count("tls, acls") == 3
    cluster.ctl("kafka", "enable", "--release=4.2", "--min-insync-replicas=2")
    cluster.await_voters(3)
    properties = cluster.kubectl("exec", "kvorum-0", "--", "kvorumctl", "kafka", "broker-config")
    assert "kvorum-1.kvorum.svc.cluster.local:9093" in properties, properties
    assert cluster.succeeds("exec", "kvorum-0", "--", "nc", "-z", "kvorum-1.kvorum", "9093")


def membership(cluster: Cluster) -> None:
    cluster.follow(MANUAL["Install"])
    traffic = start_service(cluster)
    with traffic.during("delete each claim in turn"):
        directories = {voter["directory_id"] for voter in cluster.await_voters(3)}
        for pod in range(3):
            cluster.follow(MANUAL["Replace a lost disk"], {"pod=kvorum-1": f"pod=kvorum-{pod}"})
        assert not directories & {voter["directory_id"] for voter in cluster.await_voters(3)}
    first_pods = cluster.pod_ids()
    for blocks, count in ((GROW, 5), (SHRINK, 3), (GROW, 5)):
        with traffic.during(f"scale to {count}"):
            cluster.follow(blocks)
            cluster.await_voters(count)
            assert first_pods <= cluster.pod_ids(), "scaling restarted a pod"
    with traffic.during("drain beside removed voters"):
        drain_beside_removed_voters(cluster)
