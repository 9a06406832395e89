#!/usr/bin/env python3
"""Checks that the C++ headers of a release are still installed, and that its metrics are still listed.

The changelog can excuse metrics in an entry that starts with "Removed metrics:".
MetricTableTest compares the list of metrics in this directory with the server.
Usage: lists_kept.py BUILD_DIR RELEASED_DIR
"""
import re
import subprocess
import sys
import tempfile
from pathlib import Path


def lines(path: Path) -> list[str]:
    return path.read_text(encoding="utf-8").splitlines()


def main(build_dir: str, released_dir: str) -> int:
    headers, metrics = (lines(Path(released_dir, name)) for name in ("headers.txt", "metrics.txt"))
    with tempfile.TemporaryDirectory() as prefix:
        subprocess.run(["cmake", "--install", build_dir, "--prefix", prefix, "--component", "client"],
                       stdout=subprocess.DEVNULL, check=True)
        gone = [header for header in headers if not Path(prefix, "include/kvorum-client", header).exists()]
    names_and_types = {" ".join(line.split()[:2]) for line in lines(Path(__file__).with_name("metrics.txt"))}
    changelog = (Path(__file__).parents[2] / "CHANGELOG.md").read_text(encoding="utf-8")
    removed = re.findall(r"`(\w+)`", "".join(re.findall(r"^- Removed metrics:.*?(?=\n\S)", changelog, re.M | re.S)))
    gone += [metric for metric in metrics if metric not in names_and_types and metric.split()[0] not in removed]
    print(f"{len(headers)} headers and {len(metrics)} metrics, {len(gone)} missing", *gone, sep="\n")
    return 1 if gone or not headers or not metrics else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
