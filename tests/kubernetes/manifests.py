"""The scenario with the plain manifests of the example's Kafka brokers."""
from cluster import MANUAL, Cluster


def kafka(cluster: Cluster) -> None:
    cluster.follow(MANUAL["Install"] + MANUAL["Run Kafka brokers"])

    def run_tool(name: str, *flags: str, stdin: str = "") -> str:
        return cluster.kubectl("exec", "-i", "kafka-101", "--", f"/opt/kafka/bin/kafka-{name}.sh", "--topic=orders",
                               "--bootstrap-server=kafka:9092", "--command-config=/etc/kafka-client/client.properties",
                               *flags, stdin=stdin)

    run_tool("topics", "--create", "--replication-factor=3")
    run_tool("console-producer", "--sync", stdin="hello\n")
    assert "hello" in run_tool("console-consumer", "--partition=0", "--offset=earliest", "--max-messages=1")
    assert "User:CN=kafka" in cluster.kubectl("exec", "kvorum-0", "--", "kvorumctl", "history")
