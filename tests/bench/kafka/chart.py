#!/usr/bin/env python3
"""Draws the JSON output of kafka_bench as an SVG chart, with a pair of bars for each row."""
import argparse
import json
from pathlib import Path
from xml.sax.saxutils import escape

import report

WIDTH, MARGIN, TOP, ROW_HEIGHT = 760, 24, 78, 62
BAR_LEFT, BAR_WIDTH, BAR_HEIGHT = 80, 480, 14
# The chart has its own background, because the theme of a page can differ from that of the browser.
STYLE = """
text { font: 13px -apple-system, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.card { fill: #fff; stroke: #d0d7de } .kraft, .etcd { fill: #8c959f } .oxia { fill: #d4a72c }
.kvorum { fill: #0969da }
.heading { font-size: 18px; font-weight: 600 } .title { font-size: 14px; font-weight: 600 } .faint { fill: #59636e }
.ratio { font-size: 22px; font-weight: 600; text-anchor: end }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 } .card { fill: #0d1117; stroke: #3d444d } .kvorum { fill: #4493f8 } .faint { fill: #9198a1 }
}
"""


def text(x: float, y: float, style: str, content: str) -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" class="{style}">{escape(content)}</text>'


def bar(x: int, y: int, width: float, style: str, value: str) -> list[str]:
    return [f'<rect x="{x}" y="{y}" width="{width:.1f}" height="{BAR_HEIGHT}" class="{style}"/>',
            text(x + width + 6, y + 12, "value", value)]


def card(heading: str, note: str, content_height: int, shapes: list[str]) -> str:
    height = TOP + content_height + 12
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">',
        f"<style>{STYLE}</style>",
        f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="8" class="card"/>',
        text(MARGIN, 36, "heading", heading), text(MARGIN, 57, "faint", note), *shapes, "</svg>\n"])


def draw_row(one: report.Comparison, top: int) -> list[str]:
    shapes = [text(MARGIN, top + 12, "title", one.title + (" (more is better)" if one.row.unit == "/s" else ""))]
    for position, (system, name) in enumerate(report.SYSTEMS.items()):
        y = top + 19 + position * (BAR_HEIGHT + 3)
        width = BAR_WIDTH * one.medians[system] / max(one.medians.values())
        shapes += [text(MARGIN, y + 12, "faint", name), *bar(BAR_LEFT, y, width, system, one.value_text(system))]
    return shapes + [text(WIDTH - MARGIN, top + 42, "ratio", f"{one.ratio_text()}×")]


def draw(results: report.Results) -> str:
    """Draws the main rows that have samples of both systems."""
    rows = [one for one in report.compare(results)
            if one.ratio() is not None and "." not in one.row.key and not one.row.has_fixed_rate]
    if not rows:
        raise ValueError("no row has samples of both systems")
    settings = results["settings"]
    return card(f"Kvorum and KRaft {settings['kafka']} as Kafka's controllers",
                f"Medians of one run on one machine with {settings['cores']} cores. "
                "Each row has its own scale.", len(rows) * ROW_HEIGHT,
                [shape for number, one in enumerate(rows) for shape in draw_row(one, TOP + number * ROW_HEIGHT)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path, help="read this output of kafka_bench --json")
    parser.add_argument("svg", type=Path, help="write the chart to this file")
    options = parser.parse_args()
    try:
        options.svg.write_text(draw(json.loads(options.results.read_text(encoding="utf-8"))), encoding="utf-8")
    except (OSError, ValueError, KeyError, TypeError) as error:
        parser.error(f"cannot draw {options.results}: {error}")


if __name__ == "__main__":
    main()
