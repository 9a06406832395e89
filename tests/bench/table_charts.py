#!/usr/bin/env python3
"""Draws deploy.svg and store.svg in docs/images from their tables in docs/internals/benchmarks.md."""
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.append(str(TOP / "tests/bench/kafka"))
import chart  # noqa: E402

DEPLOY_LABELS = {  # by the first words of the table's row
    "`on_prepare`": "Kvorum, 16 loads at once, in advance",
    "The same without": "Kvorum, 16 loads at once",
    "etcd, rendezvous": "Hashing on etcd, 16 loads at once",
    "The defaults": "Kvorum's defaults, one load at a time",
}
STORES = {"etcd": "etcd", "Oxia": "oxia", "Kvorum": "kvorum"}  # the style of each store's bars


def cells(page: str, first_words: str) -> list[str]:
    """Returns the cells after the first, of the only table row that begins with `first_words`."""
    [row] = [line for line in page.splitlines() if line.startswith(f"| {first_words}")]
    return [cell.strip() for cell in row.split("|")[2:-1]]


def seconds(cell: str) -> float:
    number, unit = cell.split()
    return float(number) * {"s": 1, "ms": 0.001}[unit]


def rate(cell: str) -> int:
    return int(cell.split()[0].replace(",", ""))


def draw_deploy(page: str) -> str:
    bar_left, bar_width, row_height = 300, 385, 26
    gaps = {label: cells(page, row)[1] for row, label in DEPLOY_LABELS.items()}
    shapes = []
    for number, (label, gap) in enumerate(gaps.items()):
        y, width = chart.TOP + number * row_height, bar_width * seconds(gap) / max(map(seconds, gaps.values()))
        style = "kvorum" if label.startswith("Kvorum") else "faint"
        shapes += [chart.text(chart.MARGIN, y + 12, "label", label), *chart.bar(bar_left, y, width, style, gap)]
    return str(chart.card("Longest outage of a shard during a rolling deploy",
                          "60 shards on four nodes, 2 s per load. The first two rows delay levelling. "
                          "One run on a 2-core machine.",
                          len(gaps) * row_height, shapes))


def draw_store(page: str) -> str:
    """Draws puts and gets side by side, with a bar for each store and each number of goroutines."""
    name_left, bar_width, title_height, group_height = 130, 215, 26, 62
    bar_lefts = {"Puts": 188, "Gets": 470}
    goroutines = cells(page, "Goroutines")

    def top(group: int, position: int) -> int:
        return int(chart.TOP + title_height + group * group_height + position * (chart.BAR_HEIGHT + 3))

    shapes = []
    for group, count in enumerate(goroutines):
        shapes.append(chart.text(chart.MARGIN, top(group, 1) + 12, "label", f"{count} callers"))
        shapes += [chart.text(name_left, top(group, position) + 12, "faint", store)
                   for position, store in enumerate(STORES)]
    for call, left in bar_lefts.items():
        rates = {store: [rate(cell) for cell in cells(page, f"{call}: {store}")] for store in STORES}
        highest = max(value for row in rates.values() for value in row)
        shapes.append(chart.text(left, chart.TOP + 14, "title", f"{call} per second"))
        for position, (store, style) in enumerate(STORES.items()):
            for group, value in enumerate(rates[store]):
                shapes += chart.bar(left, top(group, position), bar_width * value / highest, style, f"{value:,}")
    return str(chart.card("The same Go program on each store's own library",
                          "Oxia and Kvorum batch calls, and etcd does not. Three members on one 2-core machine. "
                          "The two scales differ.",
                          title_height + len(goroutines) * group_height, shapes))


def main() -> None:
    page = (TOP / "docs/internals/benchmarks.md").read_text(encoding="utf-8")
    for name, draw in (("deploy.svg", draw_deploy), ("store.svg", draw_store)):
        (TOP / "docs/images" / name).write_text(draw(page), encoding="utf-8")


if __name__ == "__main__":
    main()
