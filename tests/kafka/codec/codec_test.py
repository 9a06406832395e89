#!/usr/bin/env python3
"""Compiles the Java programs of this folder against each Kafka release, and runs them."""
import argparse
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent))
from harness import TOP, run, say  # noqa: E402
from installation import NEWEST, VERSIONS, built_once, digest, kafka_bin  # noqa: E402

CHECKS = ["Messages", "Histories", "Configs", "Coverage"]
IMAGE_FILES = ["deploy/compose.kafka.yaml", "deploy/example-brokers/brokers.yaml"]


def numbers(version):
    return [int(part) for part in version.split(".")]


def check_release(version, tool, checks):
    libs = f"{kafka_bin(version).parent}/libs/*"
    sources = list(HERE.glob("*.java"))
    classes = built_once(f"codec/{version}-{digest(sources)}", lambda directory: run(
        "javac", "-J-XX:TieredStopAtLevel=1", "-encoding", "UTF-8", "-proc:none", "-cp", libs, "-d", directory,
        *sources))
    is_newest = numbers(version) >= numbers(NEWEST)
    failed = []
    for check in checks:
        say(f"{check} with Kafka {version}")
        if subprocess.call(["java", "-Xmx400m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dlog4j2.level=OFF",
                            f"-Dtool={tool}", f"-Dnewest={is_newest}", f"-Domissions={HERE}/omissions.txt",
                            "-cp", f"{classes}:{libs}", check]):
            failed.append(f"{check} with Kafka {version}")
    return failed


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("bin", type=Path, help="the directory that contains kafka_codec_tool")
    parser.add_argument("check", nargs="?", choices=CHECKS, help="runs only this program")
    arguments = parser.parse_args()
    checks = [arguments.check] if arguments.check else CHECKS
    tool = arguments.bin.resolve() / "kafka_codec_tool"
    failed = [name for version in VERSIONS for name in check_release(version, tool, checks)]
    failed += [f"{file} does not use Kafka {NEWEST}" for file in IMAGE_FILES if NEWEST not in (TOP / file).read_text()]
    if failed:
        sys.exit("failed: " + ", ".join(failed))


if __name__ == "__main__":
    main()
