#!/usr/bin/env python3
"""Compares a write of each library with one of a plain stub in the same process, through each proxy.

The two kinds of writes alternate. Each cell has the ratio of their medians, and the stub's median.
"""
import argparse
import statistics
from pathlib import Path

from fleet import Fleet, Member, built_languages
from proxies import Haproxy, HiddenQuorum, Nginx, Traefik


def compare(node: Member, writes: int) -> str:
    pairs = [[int(node.ask("time", kind)[0]) for kind in ("library", "stub")] for _ in range(writes)]
    library, stub = (statistics.median(pair[side] for pair in pairs) for side in (0, 1))
    node.stop()
    return f"{library / stub:.2f} ({stub / 1e6:.1f} ms)"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin_dir", type=Path)
    parser.add_argument("--writes", type=int, default=200)
    options = parser.parse_args()
    languages = built_languages(options.bin_dir)
    print("proxy", "addresses", *languages, sep=" | ")
    with HiddenQuorum(options.bin_dir) as quorum:
        fleet = Fleet(quorum)
        for proxy in (each for n in (1, 3) for each in (Nginx(quorum, n), Haproxy(quorum, n), Traefik(quorum, n))):
            proxy.start()
            cells = [compare(fleet.add(each, 10, proxy.endpoints, relayed=False), options.writes) for each in languages]
            print(type(proxy).__name__, len(proxy.addresses), *cells, sep=" | ", flush=True)
            proxy.process.kill()


if __name__ == "__main__":
    main()
