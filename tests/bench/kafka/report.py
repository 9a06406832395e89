"""The rows of kafka_bench, their targets, and the table that compares the systems."""
import dataclasses
import statistics
from typing import Any

SYSTEMS = {"kraft": "KRaft", "kvorum": "Kvorum"}
# The JSON output: {"settings": {...}, "samples": {SYSTEM: {ROW: [number, ...]}}, "notes": [text, ...]}
Results = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Row:
    key: str
    title: str  # may name settings in braces
    unit: str
    target_ratio: float | None = None
    target_value: float | None = None  # the most that Kvorum's value may be
    has_fixed_rate: bool = False  # the driver's pace sets the time, so the chart omits the row


def fleet_rows(key: str, title: str, has_fixed_rate: bool = False, has_cost_targets: bool = True) -> list[Row]:
    """Returns the rows of one workload on simulated brokers."""
    return [Row(key, title, "ms", 1, has_fixed_rate=has_fixed_rate),
            Row(f"{key}.cpu", "  CPU of the controllers", "ms", 4 if has_cost_targets else None),
            Row(f"{key}.kernel", "    In the kernel, for Kvorum's Kafka sockets", "ms"),
            Row(f"{key}.sent", "  Sent to the brokers", "kB", 0.953 if has_cost_targets else None)]


# The row, its title, and the most milliseconds until the fence.
LOSSES = (("vanish", "Broker killed and its address gone", 1000), ("silent", "A broker's machine silent", 2500),
          ("two", "Two of six machines silent", 2500), ("machine", "Active controller's machine silent", None))
ROWS = (
    Row("failover", "Active controller killed, until a topic is created", "ms", 25),
    Row("producer", "Leader broker killed, longest wait of a producer", "ms", 20),
    Row("spread", "  With six partitions, led by all brokers", "ms"),
    Row("topic", "Creating a topic, until all brokers know it", "ms", 2),
    Row("topic.missed", "  Topics that a broker lacked after the answer", "of 1,000", target_value=1),
    Row("configs", "Config changes, {in_flight} in flight", "/s", 5),
    Row("change", "One change, until {brokers:,} brokers have it", "ms", 1),
    *fleet_rows("create", "Creating {partitions:,} partitions on {brokers:,} brokers"),
    *fleet_rows("trickle", "Config changes at 100 a second", has_fixed_rate=True),
    *fleet_rows("fence", "One broker restarts"),
    *fleet_rows("bulk", "One request creates 9,900 partitions"),
    *fleet_rows("rack", "A rack returns, until all ISRs are full"),
    *fleet_rows("cold", "All brokers start without metadata"),
    *fleet_rows("behind", "Most brokers return, far behind"),
    *fleet_rows("restart", "Restarting all controllers, {partitions:,} partitions"),
    # A switch includes KRaft's work and sends each broker a snapshot.
    *fleet_rows("switch", "KRaft's controllers are replaced in turn", has_cost_targets=False),
    Row("memory", "Controller memory after creating {partitions:,} partitions", "MiB"),
    Row("memory.peak", "Peak controller memory, {brokers:,} brokers", "MiB", 3),
    Row("hang", "Active controller hung, until a topic is created", "ms"),
    Row("hang.election", "  Until another controller is active", "ms"),
    *(row for event, title, limit in LOSSES for row in (
        Row(f"{event}.default", f"{title}, until the fence", "ms", target_value=limit),
        Row(f"{event}.default.producer", "  Longest wait of a producer", "ms"),
        Row(f"{event}.tuned", "  With the recommended timeouts, until the fence", "ms", target_value=limit),
        Row(f"{event}.tuned.producer", "  With them, longest wait of a producer", "ms"))),
)


@dataclasses.dataclass(frozen=True)
class Comparison:
    row: Row
    title: str
    medians: dict[str, float]  # of the systems that were measured

    def ratio(self) -> float | None:
        """Returns how many times better Kvorum is, or None if the row has no ratio."""
        if len(self.medians) < len(SYSTEMS) or self.row.target_value is not None:
            return None
        kraft, kvorum = self.medians["kraft"], self.medians["kvorum"]
        return kvorum / kraft if self.row.unit == "/s" else kraft / kvorum

    def is_met(self) -> bool | None:
        """Returns None if the row has no target, or lacks a system that the target needs."""
        if self.row.target_value is not None and "kvorum" in self.medians:
            return self.medians["kvorum"] <= self.row.target_value
        ratio = self.ratio()
        return None if ratio is None or self.row.target_ratio is None else ratio >= self.row.target_ratio

    def value_text(self, system: str) -> str:
        if system not in self.medians:
            return "-"
        return f"{self.medians[system]:,.0f}{'' if self.row.unit == '/s' else ' '}{self.row.unit}"

    def ratio_text(self) -> str:
        """Rounds down, so that a miss never looks like its target."""
        ratio = self.ratio()
        return "-" if ratio is None else f"{int(ratio * 10 + 1e-9) / 10:.1f}"

    def target_text(self) -> str:
        if self.row.target_value is not None:
            return f"at most {self.row.target_value:g}"
        return "-" if self.row.target_ratio is None else f"{self.row.target_ratio:g}"


def compare(results: Results) -> list[Comparison]:
    """Returns the rows that have samples."""
    comparisons = [Comparison(row, row.title.format(**results["settings"]), {
        system: statistics.median(rows[row.key]) for system, rows in results["samples"].items() if rows.get(row.key)
    }) for row in ROWS]
    return [comparison for comparison in comparisons if comparison.medians]


def table(results: Results) -> str:
    cells = [["Work", *SYSTEMS.values(), "Ratio", "Target", ""]]
    for one in compare(results):
        cells.append([one.title, *map(one.value_text, SYSTEMS), one.ratio_text(), one.target_text(),
                      {True: "met", False: "missed", None: ""}[one.is_met()]])
    widths = [max(map(len, column)) for column in zip(*cells)]
    lines = ["  ".join([title.ljust(widths[0]), *map(str.rjust, rest, widths[1:])]).rstrip() for title, *rest in cells]
    return "\n".join(lines + [f"Note: {note}" for note in results["notes"]])
