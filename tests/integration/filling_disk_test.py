#!/usr/bin/env python3
"""Runs controllers and backups on small volumes that fill up. It needs root.

Usage: filling_disk_test.py BIN_DIR [unittest arguments]
KVORUM_TORTURE_SEED and KVORUM_TORTURE_ROUNDS set the choices and the length of the random run.
"""
import datetime
import logging
import os
import random
import shutil
import sys
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

from harness import TOP, USER_ENVIRONMENT, Controllers, Sandbox, enter_mounts, run, try_run, wait_for

sys.path.insert(0, str(TOP / "client/python"))
import kvorum  # noqa: E402

MIB = 1 << 20


def mount_volume(box: Sandbox, name: str, size: int) -> Path:
    path = box.folder / name
    path.mkdir()
    run("mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "none", path)
    box.callback(run, "umount", "--lazy", path)
    return path


def mount_btrfs(box: Sandbox, name: str, size: int) -> Path:
    path, image = box.folder / name, box.folder / f"{name}.image"
    path.mkdir()
    run("truncate", "--size", str(size), image)
    if not shutil.which("mkfs.btrfs"):
        raise unittest.SkipTest("mkfs.btrfs is not installed")
    run("mkfs.btrfs", image)
    if (mounted := try_run("mount", "-o", "loop", image, path)).returncode != 0:
        raise unittest.SkipTest(mounted.stderr)
    box.callback(run, "umount", "--lazy", path)
    return path


class SmallControllers(Controllers):
    """Controllers that each have their own volume."""

    def __init__(self, box: Sandbox, sizes_mib: list[int],
                 mount: Callable[[Sandbox, str, int], Path] = mount_volume) -> None:
        super().__init__(box, BIN_DIR, range(1, len(sizes_mib) + 1))
        self.volumes = {node: mount(box, f"volume-{node}", mib * MIB) for node, mib in enumerate(sizes_mib, 1)}
        self.init()
        self.client = box.enter_context(kvorum.Client(self.endpoints, timeout=60))

    def data_dir(self, node: int) -> Path:
        return self.volumes[node] / "data"

    def leave_free(self, node: int, size: int) -> None:
        """Grows an unrelated file until the volume has at most this much free space."""
        if (excess := shutil.disk_usage(self.volumes[node]).free - size) > 0:
            with (self.volumes[node] / "unrelated").open("ab") as file:
                os.posix_fallocate(file.fileno(), file.tell(), excess)

    def clear(self, node: int) -> None:
        (self.volumes[node] / "unrelated").unlink(missing_ok=True)

    def try_put(self, key: int, size: int) -> bool:
        """Returns False if the put is refused for lack of space."""
        try:
            self.client.put(f"key-{key}", bytes(size))
        except kvorum.CallError as error:
            if error.reason != "DISK_SPACE_LOW":
                raise
            return False
        return True

    def check_all_run(self) -> None:
        for process in self.nodes.values():
            assert process.is_running(), str(process)


class FillingDiskTest(unittest.TestCase):
    def setUp(self) -> None:
        self.box = self.enterContext(Sandbox())

    def test_own_writes_stop_no_controller_and_deletions_always_work(self) -> None:
        seed = int(USER_ENVIRONMENT.get("KVORUM_TORTURE_SEED", "1"))
        choices = random.Random(seed)
        quorum = SmallControllers(self.box, [choices.randint(64, 128) for _ in range(3)])
        rounds = int(USER_ENVIRONMENT.get("KVORUM_TORTURE_ROUNDS", "8"))
        for key in range(rounds):
            quorum.client.put(f"doomed-{key}", b"value")
        for turn in range(rounds):
            for node in quorum.volumes:
                if choices.random() < 0.2:
                    quorum.leave_free(node, choices.randint(16, 48) * MIB)
                else:
                    quorum.clear(node)
            key_count, size = choices.choice([10, 30, 200]), choices.choice([100_000, 1_000_000, 1_000_000])
            keys = [choices.randrange(key_count) for _ in range(100)]
            with ThreadPoolExecutor(4) as writers:
                accepted = sum(writers.map(quorum.try_put, keys, [size] * len(keys)))
            print(f"seed {seed}, round {turn}: {accepted} puts of {size} bytes to {key_count} keys", flush=True)
            quorum.check_all_run()
            quorum.client.delete(f"doomed-{turn}")
            if accepted < len(keys):
                self.recover(quorum)

    def recover(self, quorum: SmallControllers) -> None:
        """Deletes the unrelated files and the large entries, after which puts must work again."""
        for node in quorum.volumes:
            quorum.clear(node)
        quorum.ctl("entry", "delete", "--prefix", "key-", "--yes")
        wait_for(lambda: quorum.try_put(0, 1), "puts work again", interval=0.5)
        quorum.check_all_run()

    def test_overwrites_continue_on_a_disk_of_three_times_the_store(self) -> None:
        count, size = 100, 500_000
        quorum = SmallControllers(self.box, [3 * count * size // MIB] * 3)
        for key in range(4 * count):
            self.assertTrue(quorum.try_put(key % count, size), f"put {key}")
            # The load is moderate if it does not outrun the snapshots.
            wait_for(lambda: not any(any((quorum.data_dir(node) / "snapshots").glob("*.part"))
                                     for node in quorum.volumes), "the snapshots finish")
        quorum.check_all_run()

    def test_root_does_not_count_the_space_that_btrfs_keeps_for_its_metadata(self) -> None:
        quorum = SmallControllers(self.box, [10 * 1024], mount_btrfs)
        run("sync", "--file-system", quorum.volumes[1])
        quorum.leave_free(1, 100 * MIB)
        run("sync", "--file-system", quorum.volumes[1])
        wait_for(lambda: quorum.metrics(1)["kvorum_read_only"], "the controller refuses growth")
        self.assertFalse(quorum.try_put(0, 1))

    def test_a_full_backup_volume_gives_up_hourly_backups_first(self) -> None:
        quorum = Controllers(self.box, BIN_DIR, [1])
        quorum.init()
        quorum.ctl("entry", "put", "key", "v" * 60_000)
        volume = mount_volume(self.box, "backups", 56 * 4096)
        today = datetime.datetime.now(datetime.UTC)
        names = [f"kvorum-{today - datetime.timedelta(days=age):%F}T{hour:02}-00-00Z.backup"
                 for age, hour in [(30, 0), (5, 0), *((1, hour) for hour in range(12))]]
        for name in names:  # much smaller than the next one
            (volume / name).write_bytes(bytes(4 * 4096))
        quorum.shell(f"{TOP}/deploy/backup.sh {volume}")
        *old, new = sorted(path.name for path in volume.iterdir())
        quorum.ctl("backup", "check", volume / new)
        self.assertGreater(len(old), 4)
        self.assertEqual(old, [names[1], *names[1 - len(old):]])


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1)).resolve()
    logging.getLogger("kvorum").disabled = True
    try:
        enter_mounts()
    except OSError as problem:
        print(f"skipped: {problem}")
        sys.exit(77)
    unittest.main()
