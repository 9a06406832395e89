#!/usr/bin/env python3
"""Draws docs/images/deploy.svg from the table of deploys in docs/internals/benchmarks.md."""
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.append(str(TOP / "tests/bench/kafka"))
import chart  # noqa: E402

LABELS = {  # by the first words of the table's row
    "`on_prepare`": "Kvorum as below, loading in advance",
    "The same without": "Kvorum, 16 loads at once, levelling delay",
    "etcd, rendezvous": "etcd, 16 loads at once",
    "The defaults": "Kvorum's defaults, one load at a time",
}
BAR_LEFT, BAR_WIDTH, ROW_HEIGHT = 300, 385, 26


def seconds(cell: str) -> float:
    number, unit = cell.split()
    return float(number) * {"s": 1, "ms": 0.001}[unit]


def draw(page: str) -> str:
    gaps = {label: page.split(f"\n| {row}")[1].split(" | ")[2] for row, label in LABELS.items()}
    shapes = []
    for number, (label, gap) in enumerate(gaps.items()):
        y, width = chart.TOP + number * ROW_HEIGHT, BAR_WIDTH * seconds(gap) / max(map(seconds, gaps.values()))
        style = "kvorum" if label.startswith("Kvorum") else "faint"
        shapes += [chart.text(chart.MARGIN, y + 12, "label", label), *chart.bar(BAR_LEFT, y, width, style, gap)]
    return str(chart.card("Longest outage of a shard during a rolling deploy",
                          "60 shards on four nodes, and 2 s to load a shard. One run on one machine with 2 cores.",
                          len(gaps) * ROW_HEIGHT, shapes))


if __name__ == "__main__":
    picture = draw((TOP / "docs/internals/benchmarks.md").read_text(encoding="utf-8"))
    (TOP / "docs/images/deploy.svg").write_text(picture, encoding="utf-8")
