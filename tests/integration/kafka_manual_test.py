#!/usr/bin/env python3
"""Runs the controllers' runbooks of manual_test.py on `kvorumd kafka start`, while a client writes.

tests/kafka has the runbooks that need Kafka's brokers. Usage: kafka_manual_test.py BIN_DIR
"""
import contextlib
import subprocess
import sys

import kafka_files
import machines
import manual_test
import steady_writer
import typed_manual
from harness import wait_for


class KafkaNight(manual_test.Night):
    def __init__(self, programs):
        hosts = [*manual_test.CONTROLLERS, *manual_test.SPARES]
        self.machines = machines.Machines(programs, hosts)
        for node, host in enumerate(hosts, 1):
            kafka_files.install(self.machines, node, host)
        for host in manual_test.CONTROLLERS:
            self.machines.on(host, "systemctl start kvorum")
        (machines.HOME / "deploy").symlink_to(typed_manual.TOP / "deploy")
        wait_for(lambda: "fault tolerance 1" in manual_test.poll("status"), "the controllers to found a cluster")
        self.writer = steady_writer.Writer(manual_test.ENVIRONMENT)
        self.writer.start()

    def unmount_disk(self):
        with contextlib.suppress(subprocess.CalledProcessError):  # the controller exits without its directory
            super().unmount_disk()


def main():
    typed_manual.enter_namespaces()
    runbooks = manual_test.read_all_runbooks()
    resume = runbooks["backup", "Restore a backup"]
    resume[-1] = typed_manual.Block([command.replace("cluster resume", "cluster resume --brokers-stopped")
                                     for command in resume[-1].commands], resume[-1].prints[1:])
    manual_test.run_all(KafkaNight(sys.argv[1]), {key: list(map(kafka_files.adapt, blocks))
                                                  for key, blocks in runbooks.items() if key[0] != "brokers"})


if __name__ == "__main__":
    main()
