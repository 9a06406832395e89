#!/usr/bin/env python3
"""Validates the alert rules and the dashboard in deploy/ with promtool, and checks that their metrics exist.

Usage: check_monitoring.py [PAGE ...], each PAGE a file with the answer of one /metrics. Without any, the names are
those of server/observability/metric_table.h. Exits with 77 where promtool is missing.
"""

import json
import re
import shutil
import subprocess
import sys
import tempfile
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
RULES = ROOT / "deploy/prometheus/kvorum.rules.yaml"
DASHBOARD = ROOT / "deploy/grafana/kvorum.json"
ALERT_TESTS = ROOT / "tests/tools/alerts.test.yaml"
RELEASED = ROOT / "tests/released/metrics.txt"
METRIC_TABLE = ROOT / "server/observability/metric_table.h"
RUNBOOKS = "docs/operations/troubleshooting.md"
SKIPPED = 77

# Labels that Prometheus adds to every scraped series, or that its functions use.
ADDED_LABELS = {"job", "instance", "namespace", "le"}
ADDED_METRICS = {"up": ADDED_LABELS, "kvorum:cluster": ADDED_LABELS}
# PromQL keywords that are not metrics, with the label lists that follow them.
GROUPING = re.compile(r"\b(?:by|without|on|ignoring|group_left|group_right)\s*\([^)]*\)")
OPERATORS = {"and", "or", "unless", "offset", "bool"}
SELECTOR = re.compile(r'([a-zA-Z_:][a-zA-Z0-9_:]*)\s*(\()?(?:\{((?:[^}"]|"[^"]*")*)\})?')

Labels = dict[str, set[str]]  # by metric


def promtool(*arguments: str, text: str = "") -> list[str]:
    """Runs promtool and returns the problems that it reports."""
    result = subprocess.run(["promtool", *arguments], input=text, capture_output=True, text=True, check=False)
    return [] if result.returncode == 0 else [f"promtool {' '.join(arguments)}:\n{result.stdout}{result.stderr}"]


def expressions(node: Any) -> Iterator[str]:
    """Yields the expressions of all panels, at any depth."""
    if isinstance(node, dict):
        if "expr" in node:
            # Any range is good enough for parsing.
            yield node["expr"].replace("$__rate_interval", "5m")
        for value in node.values():
            yield from expressions(value)
    elif isinstance(node, list):
        for value in node:
            yield from expressions(value)


def as_rules(exprs: list[str]) -> str:
    """Wraps the expressions in a rule file (as JSON, which is YAML), because promtool cannot parse bare ones."""
    rules = [{"record": f"panel:{number}", "expr": expr} for number, expr in enumerate(exprs)]
    return json.dumps({"groups": [{"name": "dashboard", "rules": rules}]})


def rule_expressions() -> list[str]:
    """Returns the alerts' expressions, from the `expr:` line or the folded block below it."""
    text = RULES.read_text(encoding="utf-8")
    return [re.sub(r"\s+", " ", folded or line)
            for folded, line in re.findall(r"^ +expr: (?:>-\n((?: {10}.*\n)+)|(.*))", text, re.MULTILINE)]


def selectors(expr: str) -> Iterator[tuple[str, set[str]]]:
    """Yields each metric in the expression, with the labels that select it."""
    expr = GROUPING.sub("", re.sub(r"\[[^]]*\]", "", expr))
    expr = re.sub(r"\boffset\s+\w+", "", expr)
    for name, call, matchers in SELECTOR.findall(expr):
        if not call and name not in OPERATORS:
            yield name, set(re.findall(r'(\w+)\s*(?:=~|!~|!=|=)\s*"', matchers))


def labels_of_pages(pages: list[str]) -> Labels:
    labels: Labels = defaultdict(set)
    for line in "\n".join(pages).splitlines():
        if sample := re.match(r"([a-z_]+)(?:\{(.*)\})? ", line):
            labels[sample[1]] |= set(re.findall(r'(\w+)="', sample[2] or ""))
    return labels


def labels_of_table() -> Labels:
    """Returns the daemon's metrics with their labels."""
    labels: Labels = {}
    table = METRIC_TABLE.read_text(encoding="utf-8")
    for name, kind, names in re.findall(r'\{"((?:kvorum|process)_\w+)",\s*(\w+),\s*"([^"]*)"', table):
        parts = ("_bucket", "_sum", "_count") if kind == "kHistogram" else ("",)
        labels |= {name + part: set(re.findall(r"\w+", names)) for part in parts}
    return labels


def released() -> Iterator[tuple[str, str, set[str]]]:
    """Yields the name, type and labels of every released metric."""
    for line in RELEASED.read_text(encoding="utf-8").splitlines():
        name, kind, labels = line.split(maxsplit=2)
        yield name, kind, set(re.findall(r"\w+", labels))


def check_names(exprs: list[str], known: Labels) -> Iterator[str]:
    for expr in exprs:
        for name, labels in selectors(expr):
            if name not in known:
                yield f"nobody serves {name}: {expr}"
            elif unknown := labels - known[name] - ADDED_LABELS:
                yield f"{name} has no label {', '.join(sorted(unknown))}: {expr}"


def check_pages(pages: list[str]) -> Iterator[str]:
    """Checks that all released metrics are served, and follow Prometheus's conventions."""
    types = dict(re.findall(r"^# TYPE (\w+) (\w+)$", "\n".join(pages), re.MULTILINE))
    served = labels_of_pages(pages)
    for name, kind, labels in released():
        found = served[f"{name}_count" if kind == "histogram" else name]
        if types.get(name) != kind:
            yield f"{name} is a {kind} and was served as {types.get(name, 'nothing')}"
        elif found != labels:
            yield f"{name} has the labels {sorted(labels)} and was served with {sorted(found)}"
    for page in pages:
        ours = [line for line in page.splitlines(keepends=True) if re.match(r"(# \w+ )?(kvorum|process)_", line)]
        yield from promtool("check", "metrics", text="".join(ours))


def check_tests() -> Iterator[str]:
    yield from promtool("test", "rules", str(ALERT_TESTS))
    tested = set(re.findall(r'alertname="(\w+)"', ALERT_TESTS.read_text(encoding="utf-8")))
    for alert in re.findall(r"- alert: (\w+)", RULES.read_text(encoding="utf-8")):
        if alert not in tested:
            yield f"{ALERT_TESTS.name} has no test of {alert}"


def check_runbooks() -> Iterator[str]:
    """Each alert must link to its own section of the troubleshooting page."""
    rules = RULES.read_text(encoding="utf-8")
    sections = re.findall(r"^### (Kvorum\w+)$", (ROOT / RUNBOOKS).read_text(encoding="utf-8"), re.MULTILINE)
    alerts = dict(re.findall(r"- alert: (\w+)\n(.*?)(?=- alert: |\Z)", rules, re.DOTALL))
    for alert in sorted(set(sections) ^ set(alerts)):
        yield f"{alert} must be both an alert and a section of {RUNBOOKS}"
    for alert, rule in alerts.items():
        if (annotation := f"runbook: {RUNBOOKS}#{alert.lower()}") + "\n" not in rule:
            yield f"{alert} lacks the annotation `{annotation}`"


def main() -> None:
    if shutil.which("promtool") is None:
        print("skipped: promtool is missing; deploy/install-deps.sh --test installs it")
        sys.exit(SKIPPED)
    pages = [Path(page).read_text(encoding="utf-8") for page in sys.argv[1:]]
    panels = list(expressions(json.loads(DASHBOARD.read_text(encoding="utf-8"))))
    alerts = rule_expressions()
    problems = promtool("check", "rules", str(RULES))
    problems += check_runbooks()
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(as_rules(panels))
        file.flush()
        problems += promtool("check", "rules", file.name)
    known = labels_of_pages(pages) if pages else labels_of_table()
    problems += check_names(alerts + panels, {**known, **ADDED_METRICS})
    problems += check_pages(pages) if pages else check_tests()
    print(*problems, sep="\n", end="\n" if problems else "")
    print(f"{len(alerts)} rules, {len(panels)} expressions of panels, {len(known)} metrics: {len(problems)} problems")
    sys.exit(1 if problems else 0)


if __name__ == "__main__":
    main()
