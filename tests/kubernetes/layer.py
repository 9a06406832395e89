"""Scenarios that switch a Kafka cluster with the image layer."""
from cluster import LAYER, Cluster
from harness import wait_for
from kafka_cluster import CONTROLLERS, IMAGE, Kafka

ROLL_OUT, ENABLE = LAYER["Switch a StatefulSet"]
UNSET, HAND_BACK, REMOVE = LAYER["Return a StatefulSet to KRaft"]


def delete_claims(cluster: Cluster, *pods: str) -> None:
    cluster.kubectl("delete", "pvc", "--wait=false", *(f"data-{pod}" for pod in pods))
    cluster.kubectl("delete", "pod", *pods)


def hand_back_beside_a_paused_pod(kafka: Kafka) -> None:
    paused = CONTROLLERS[2]
    kafka.cluster.kubectl("exec", paused, "--", "pkill", "-STOP", "--exact", "kvorumd")
    kafka.cluster.follow([HAND_BACK], {f" {paused}": ""})
    wait_for(lambda: [kafka.program(pod) for pod in CONTROLLERS[:2]] == ["java"] * 2, "KRaft", timeout=300, interval=2)
    kafka.cluster.kubectl("exec", paused, "--", "pkill", "-CONT", "--exact", "kvorumd")


def switch_and_return(cluster: Cluster, is_secured: bool) -> None:
    kafka = Kafka(cluster, is_secured)
    cluster.follow([ROLL_OUT])
    kafka.await_program("java")
    kafka.reach("with-the-layer")
    cluster.follow([ENABLE])
    kafka.await_program("kvorumd")
    kafka.reach("switched")
    if is_secured:
        kafka.check_key_is_on_no_disk()
    delete_claims(cluster, CONTROLLERS[1])
    kafka.await_program("kvorumd")
    cluster.follow([ENABLE])
    kafka.reach("replaced")
    cluster.follow([UNSET])
    kafka.await_program("kvorumd")
    if is_secured:
        hand_back_beside_a_paused_pod(kafka)
    else:
        cluster.follow([HAND_BACK])
    kafka.await_program("java")
    kafka.reach("returned")
    cluster.follow([REMOVE], {"YOUR_KAFKA_IMAGE": IMAGE})
    kafka.reach("without-the-layer")
    kafka.finish()


def layer(cluster: Cluster) -> None:
    switch_and_return(cluster, is_secured=False)


def layer_with_provider(cluster: Cluster) -> None:
    switch_and_return(cluster, is_secured=True)


def layer_loses_two_claims(cluster: Cluster) -> None:
    kafka = Kafka(cluster, is_secured=False, image="localhost/kafka-with-kvorum:test", variable="KVORUM_ENABLED")
    cluster.follow([UNSET])
    delete_claims(cluster, *CONTROLLERS[1:])
    for pod in CONTROLLERS[1:]:
        wait_for(lambda: kafka.program(pod), f"{pod} listens", timeout=300, interval=2)
        assert kafka.program(pod) == "kvorumd"
        wait_for(lambda: "has no leader" in cluster.kubectl("logs", pod), f"{pod} explains its wait", interval=2)
    kafka.await_records()
    kafka.finish()
