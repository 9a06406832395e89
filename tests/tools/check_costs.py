#!/usr/bin/env python3
"""Checks that only work.h and memory_use.h have the tenants' prices, and that only FairQueue takes tenants in turn.

The type Work already rejects a bare number, so this looks for the ways around it.
It lists every breach and exits with 1.
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
SOURCES = ("server/etcd/**/*", "server/*/tenants/*", "server/controller/tenant_*", "server/node/tenant_*",
           "server/node/write_*")
PRICE_FILES = {"work.h", "memory_use.h"}

# Each rule has a pattern, an example that it must find, and its advice.
PRICES = [
    (r"\bWork(?: \w+)?[({](?![)}])\s*-?\d", "budget -= tenants::Work(4);", "name this amount in work.h"),
    (r"\bconstexpr (?:tenants::)?Work k\w+", "constexpr Work kTurn = 4 * kSlice;", "move this amount to work.h"),
    (r"\bconstexpr \w+ k\w*(?:Work|Weight|Units)\w* =", "constexpr int64_t kWorkOfAnswer = 4;", "move it to work.h"),
    (r"\bconstexpr \w+ k(?:BytesPer(?!Response|Permission)|Per[A-Z]|MemoryOf)\w* = \d", "constexpr int kPerKey = 64;",
     "move this price to memory_use.h"),
]
TURNS = [
    (r"map<TenantId, std::(?:deque|queue|list)<", "std::map<TenantId, std::deque<Job>> jobs;", "use FairQueue"),
    (r"\bTenantId last\w*|\brotate\(", "TenantId last_served_{0};", "use FairQueue instead of a rotation"),
]


def main() -> int:
    breaches = [f"the pattern {pattern} misses its example" for pattern, example, _ in PRICES + TURNS
                if not re.search(pattern, example)]
    for sources in SOURCES:
        paths = [path for path in sorted(ROOT.glob(sources)) if path.suffix in (".h", ".cc")]
        if not paths:
            breaches.append(f"no file matches {sources}")
        for path in paths:
            code = re.sub(r"//[^\n]*", "", path.read_text())
            for pattern, _, advice in TURNS + ([] if path.name in PRICE_FILES else PRICES):
                breaches += [f"{path.relative_to(ROOT)}: {found}: {advice}" for found in re.findall(pattern, code)]
    for breach in breaches:
        print(breach)
    print(f"{len(breaches)} breaches")
    return 1 if breaches else 0


if __name__ == "__main__":
    sys.exit(main())
