#!/usr/bin/env python3
"""Checks that only replay and the automatic raise know the metadata levels below 12.

It rejects a named level with a lower value, a comparison of the metadata level with a lower number, and a comparison
with the lowest written level, which could only select the rules of a lower one. It lists every breach and exits with 1.
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]

# These replay the lower levels, or raise them.
ALLOWED = {"metadata_delta.cc", "level_raise.h", "level_raise.cc", "level_check.cc"}

LEVEL = r"\bmetadata_level(?:\(\))?"
OLD = r"(?:[1-9]|1[0-2]|k(?:First|TenantIsolation|MinMetadata)Level)\b"
COMPARISON = re.compile(rf"{LEVEL}\s*(?:[<>]=?|[=!]=)\s*{OLD}|\b{OLD}\s*(?:[<>]=?|[=!]=)\s*[\w.()>-]*{LEVEL}"
                        r"|(?:[<>]=?|[=!]=)\s*k(?:First|TenantIsolation|MinMetadata)Level\b")
OLD_CONSTANT = re.compile(r"\bk(?!(?:First|Kraft|Security)Level\b)\w+Level\s*=\s*(?:[1-9]|1[01])\b")


def find_breaches(code: str) -> list[str]:
    code = re.sub(r"//[^\n]*", "", code)
    return [" ".join(match[0].split()) for pattern in (COMPARISON, OLD_CONSTANT) for match in pattern.finditer(code)]


def main() -> int:
    for bad in ("image.features().metadata_level() < 9", "7 <= image.features().metadata_level()",
                "level >= kTenantIsolationLevel", "constexpr int32_t kClaimsLevel = 8;"):
        assert find_breaches(bad), f"the check misses `{bad}`"
    breaches = [f"{path.relative_to(ROOT)}: `{breach}` depends on a metadata level below 12"
                for top in ("server", "client/cli", "client/cpp") for path in sorted((ROOT / top).rglob("*"))
                if path.suffix in (".h", ".cc") and path.name not in ALLOWED
                for breach in find_breaches(path.read_text())]
    print(*breaches, f"{len(breaches)} breaches", sep="\n")
    return 1 if breaches else 0


if __name__ == "__main__":
    sys.exit(main())
