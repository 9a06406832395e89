#!/usr/bin/env python3
"""Checks that the import of a log segment of 1 GiB needs less than 200 MiB. Usage: large_segment_test.py BIN_DIR"""
import json
import resource
import sys
from pathlib import Path

from admission.site import Site
from harness import run, say
from installation import KafkaSandbox
from life.wire import END, pack, text, varint


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return crc ^ 0xffffffff


def batch_without_offset():
    value = b"\1\4\0\4" + text("") + text("plugin.key") + text("x" * 3000) + END  # a cluster-wide ConfigRecord
    record = b"\0\0\0\1" + varint(2 * len(value)) + value + END
    checked = pack("hiqqqhii", 0, 0, 1, 1, -1, -1, -1, 1) + varint(2 * len(record)) + record
    return pack("iibI", 9 + len(checked), 1, 2, crc32c(checked)) + checked


with KafkaSandbox() as box:
    site, batch = Site(box, Path(sys.argv[1]), None, {}), batch_without_offset()
    count, folder = (1 << 30) // len(batch), site.directory / "__cluster_metadata-0"
    folder.mkdir(exist_ok=True)
    with open(folder / f"{0:020}.log", "wb") as segment:
        segment.writelines(pack("q", offset) + batch for offset in range(count))
        segment.truncate(segment.tell() + (40 << 20))  # zeros, as after a crash
    report = json.loads(run(site.kvorumd, "kafka", "check", site.file(), "--output", "json"))
    peak_mib = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss >> 10
    say(f"{count} batches were imported in {peak_mib} MiB")
    assert int(report["directories"][0]["end_offset"]) == count and peak_mib < 200, report
