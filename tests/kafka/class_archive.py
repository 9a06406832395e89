#!/usr/bin/env python3
"""Creates a class data sharing archive of Kafka's jars, which halves the CPU time of each JVM start.

kafka-run-class uses the archive if it exists. A JVM ignores an archive that another JDK has created.
"""
import os
from pathlib import Path

from controllers import CLUSTER_ID
from harness import run
from installation import KafkaSandbox, built_once, kafka_bin, sandbox

HOME = kafka_bin().parent
ARCHIVE = HOME / "classes.jsa"
JAVA = f"{os.environ['JAVA_HOME']}/bin/java" if os.environ.get("JAVA_HOME") else "java"


def record_classes(box: KafkaSandbox) -> list[str]:
    """Returns the classes that are loaded to format a node, to start it and to create a topic."""
    broker, controller = box.free_address(), box.free_address()
    properties = box.write_properties("node", {
        "process.roles": "broker,controller", "node.id": 1, "log.dirs": box.folder / "data",
        "listeners": f"PLAINTEXT://{broker},CONTROLLER://{controller}", "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": controller})

    def recorded(tool: str) -> list[str | Path]:
        return ["env", f"KAFKA_OPTS=-XX:DumpLoadedClassList={box.folder / tool}.classes", HOME / "bin" / tool]

    run(*recorded("kafka-storage"), "format", "--config", properties, "--cluster-id", CLUSTER_ID, "--standalone")
    node = box.spawn(*recorded("kafka-server-start"), properties, name="node")
    node.expect("Kafka Server started")
    run(*recorded("kafka-topics"), "--bootstrap-server", broker, "--create", "--topic", "example")
    node.stop()
    # Java 21 numbers the classes, and the numbers of different runs conflict.
    return list(dict.fromkeys(line.partition(" id: ")[0] for file in box.folder.glob("*.classes")
                              for line in file.read_text().splitlines() if " source: " not in line))


def create_archive(directory: Path) -> None:
    with sandbox("class-archive") as box:
        classes = box.folder / "classes"
        classes.write_text("\n".join(record_classes(box)) + "\n")
        run(JAVA, "-Xshare:dump", f"-XX:SharedClassListFile={classes}",
            f"-XX:SharedArchiveFile={directory / ARCHIVE.name}", "-cp", f"{HOME}/libs/*")


def main() -> None:
    jdk = run(JAVA, "--full-version").split()[-1]
    ARCHIVE.unlink(missing_ok=True)
    ARCHIVE.symlink_to(built_once(f"{HOME.name}/classes-{jdk}", create_archive) / ARCHIVE.name)


if __name__ == "__main__":
    main()
