"""Runs the producer and the transactional copier of java/Traffic.java against a cluster."""
import messages
from clusters import Cluster
from harness import say, wait_for

SOURCE, COPY = "source", "copy"
PARTITIONS = 3


class Traffic:
    def __init__(self, cluster: Cluster, records_per_second: int) -> None:
        self._cluster = cluster
        cluster.admin(messages.create_topics(*(messages.topic(name, PARTITIONS, 3) for name in (SOURCE, COPY))))
        cluster.sync()
        cluster.driver.execute("start_traffic", address=cluster.servers(), source=SOURCE, copy=COPY,
                               rate=records_per_second)
        self.wait_for_progress()

    def wait_for_progress(self) -> None:
        """Waits until more records are acknowledged and more are copied."""
        before = self._cluster.driver.execute("traffic_progress")
        for count in ("acknowledged", "copied"):
            wait_for(lambda: bool(self._cluster.driver.execute("traffic_progress")[count] > before[count]),
                     f"more {count} records", timeout=180)

    def take_longest_wait(self) -> float:
        """Returns the most seconds that a record has waited for its acknowledgement since the last call."""
        return float(self._cluster.driver.execute("take_longest_wait"))

    def finish(self, allows_failures: bool = True) -> None:
        """Checks that every acknowledged record is in both topics exactly once."""
        result = self._cluster.driver.execute("finish_traffic")
        say(f"traffic: {result}")
        assert result["acknowledged"] > 0 and not any(result["violations"].values()), result
        assert allows_failures or result["failed_sends"] == 0, result
