"""Creates, alters and deletes a topic with librdkafka. The test installs confluent-kafka under build/kafka."""
import sys
from concurrent.futures import Future
from typing import Any

from confluent_kafka import libversion
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewPartitions, NewTopic

NAME = "librdkafka"


def wait(futures: dict[Any, Future[Any]]) -> None:
    for future in futures.values():
        future.result(timeout=60)


admin = AdminClient({"bootstrap.servers": sys.argv[1]})
wait(admin.create_topics([NewTopic(NAME, 1, 2)]))
wait(admin.create_partitions([NewPartitions(NAME, 2)]))
wait(admin.alter_configs([ConfigResource("topic", NAME, set_config={"retention.ms": "1000000"})]))
wait(admin.incremental_alter_configs([ConfigResource("topic", NAME, incremental_configs=[
    ConfigEntry("segment.ms", "2000000", incremental_operation=AlterConfigOpType.SET)])]))
# The test inspects the topic now, and sends a line when it is done.
print("altered with", libversion()[0], flush=True)
sys.stdin.readline()
wait(admin.delete_topics([NAME]))
