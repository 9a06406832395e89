#!/usr/bin/env python3
"""Runs Apache Kafka's own integration tests with kvorumd in place of the KRaft controller.

A CLASS is a simple or qualified name, optionally followed by #METHOD. The default is classes.txt.
The run fails if a test fails that expected_failures.txt does not list with that message, or if a run of
all classes does not have the expected counts.
"""
import argparse
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import zipfile
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

Json = Any
FIRST_PORT, PORTS_PER_CLASS = 18000, 100
STOPPED = threading.Event()
HERE = Path(__file__).resolve().parent
VERSION = "4.4.0"
EXPECTED_COUNTS = (653, 726)  # of the tests in classes.txt that pass, and that run
KAFKA = {
    "": "kafka_2.13 kafka-tools kafka-clients kafka-server kafka-server-common kafka-metadata kafka-raft "
        "kafka-storage kafka-storage-api kafka-group-coordinator kafka-test-common-runtime "
        "kafka-test-common-internal-api kafka-shell kafka-streams connect-runtime",
    "test": "kafka_2.13 kafka-tools kafka-server kafka-storage connect-runtime",
    "test-fixtures": "kafka-clients kafka-server kafka-server-common kafka-metadata kafka-raft kafka-storage "
                     "kafka-storage-api kafka-group-coordinator kafka-share-coordinator kafka-coordinator-common "
                     "kafka-streams connect-runtime",
}
OTHERS = ("org.junit.jupiter:junit-jupiter:5.14.4", "org.junit.platform:junit-platform-launcher:1.14.4",
          "org.mockito:mockito-junit-jupiter:5.23.0", "org.bouncycastle:bcpkix-jdk18on:1.85",
          "org.hamcrest:hamcrest:3.0", "org.apache.logging.log4j:log4j-core:2.25.3",
          "org.apache.logging.log4j:log4j-api:2.25.3", "org.apache.logging.log4j:log4j-slf4j-impl:2.25.3",
          # The SASL tests start a Kerberos server on the loopback address.
          *(f"org.apache.directory.server:apacheds-{part}:2.0.0-M24" for part in (
              "core-api", "interceptor-kerberos", "protocol-shared", "protocol-kerberos", "protocol-ldap",
              "ldif-partition", "mavibot-partition", "jdbm-partition")),
          "org.apache.directory.api:api-all:1.0.2")
CLASHING = "api-ldap-schema-data,bcprov-jdk15on,xml-apis,slf4j-log4j12"
JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]


def fetch(home: Path) -> list[Path]:
    """Returns the jars. Core's test jar is first, because it has the default logging configuration."""
    libs, partial = home / "libs", home / "libs.partial"
    if not libs.exists():
        artifacts: list[tuple[str, ...]] = [
            ("org.apache.kafka", name, VERSION, kind) for kind in KAFKA for name in KAFKA[kind].split()]
        artifacts += [(*other.split(":"), "") for other in OTHERS]
        dependencies = "".join(
            "<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version>"
            "<classifier>{}</classifier></dependency>\n".format(*artifact) for artifact in artifacts)
        (home / "pom.xml").write_text(
            "<project><modelVersion>4.0.0</modelVersion><groupId>kvorum</groupId><artifactId>kafka-tests</artifactId>"
            f"<version>1</version><packaging>pom</packaging><dependencies>{dependencies}</dependencies></project>")
        subprocess.run(["mvn", "--batch-mode", "--quiet", f"-Dmaven.repo.local={home / 'm2'}",
                        f"-DoutputDirectory={partial}", f"-DexcludeArtifactIds={CLASHING}",
                        "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"],
                       cwd=home, check=True, stdout=sys.stderr)
        partial.rename(libs)
    return sorted(libs.glob("*.jar"), key=lambda jar: (jar.name != f"kafka_2.13-{VERSION}-test.jar", jar.name))


def class_path(entries: list[Path]) -> str:
    return os.pathsep.join(map(str, entries))


def javac(output: Path, jars: list[Path], *arguments: object) -> None:
    subprocess.run(["javac", *(f"-J{flag}" for flag in JVM), "-nowarn", "-proc:none", "-parameters", "-d", output,
                    "-cp", class_path(jars), *map(str, arguments)], check=True)


def build_shim(home: Path, jars: list[Path]) -> Path:
    sources = sorted((HERE / "shim").rglob("*.java"))
    output = home / f"shim-{zlib.crc32(b''.join(source.read_bytes() for source in sources)):08x}"
    service = output / "META-INF/services/org.junit.jupiter.api.extension.Extension"
    if not service.exists():
        javac(output, jars, *sources)
        service.parent.mkdir(parents=True, exist_ok=True)
        service.write_text("kvorum.Runner$Filter\n")
    return output


def resolve(names: list[str], jars: list[Path]) -> dict[str, Path]:
    """Maps each selector to the jar of its class."""
    files: dict[str, Path] = {}
    for jar in jars:
        if jar.name.endswith("-test.jar"):
            files |= dict.fromkeys(zipfile.ZipFile(jar).namelist(), jar)
    classes = {file.removesuffix(".class").replace("/", "."): files[file] for file in files if file.endswith(".class")}
    selectors: dict[str, Path] = {}
    for name in names:
        wanted, mark, method = name.partition("#")
        found = {known + mark + method: classes[known] for known in classes if f".{known}".endswith(f".{wanted}")}
        if not found:
            print(f"not run: {name} is in no published jar", file=sys.stderr)
        selectors |= found
    return selectors


def read(results: Path) -> list[Json]:
    return [json.loads(line) for line in results.read_text().splitlines()]


def run(java: list[str], entries: list[Path], selector: str, output: Path) -> list[Json]:
    """Starts one JVM after another until the selector is finished. Earlier results in `output` are kept.

    The module's own jar must be the first entry, because its tests rely on its logging configuration.
    """
    output.mkdir(exist_ok=True)
    results, done = output / "results.jsonl", output / "done"
    results.touch()
    while {"finished": selector} not in (before := read(results)):
        if STOPPED.is_set():
            sys.exit("interrupted")
        done.write_text("".join(line["id"] + "\n" for line in before if "id" in line))
        with tempfile.TemporaryDirectory() as folder, open(output / "output.log", "a") as log:
            jvm = subprocess.Popen([*java, f"-Djava.io.tmpdir={folder}", "-cp", class_path(entries),
                                    "kvorum.Runner", results, done, selector],
                                   cwd=folder, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
            while not (os.waitid(os.P_PID, jvm.pid, os.WEXITED | os.WNOWAIT | os.WNOHANG) or STOPPED.wait(0.2)):
                pass
            os.killpg(jvm.pid, signal.SIGKILL)  # the JVM's own process group, with its controllers
            jvm.wait()
        if read(results) == before and not STOPPED.is_set():
            return [*before, {"id": selector, "name": selector, "status": "failed", "controller": True,
                              "message": f"the JVM exited with code {jvm.returncode}"}]
    return before


def is_expected_failure(test: Json) -> bool:
    message = " ".join(test["message"].split())
    for line in (HERE / "expected_failures.txt").read_text().splitlines():
        method, _, parts = line.partition("  ")
        if method == method_of(test) and parts and "kvorumd exited" not in message:
            return any(part in message for part in parts.split(" | "))
    return False


def method_of(test: Json) -> str:
    """Returns CLASS#METHOD, without the package and the parameters."""
    found = re.search(r"\[class:[\w.]*?([\w$]+)\].*?\[(?:method|test-template):(\w+)", test["id"])
    return f"{found[1]}#{found[2]}" if found else str(test["name"])


def report(lines: list[Json], is_stock: bool, has_all_classes: bool) -> int:
    tests = [line for line in lines if "id" in line and (line["controller"] or is_stock)]
    counted = [test for test in tests if test["status"] != "skipped"]
    failed = [test for test in counted if test["status"] != "passed"]
    unexpected = [test for test in failed if not is_expected_failure(test)]
    for test in unexpected:
        print(f"{test['status']}: {test['name']}: {' '.join(test['message'].split())[:300]}")
    combined, listed = (sum(test["message"] == reason for test in tests) for reason in ("combined", "skips.txt"))
    print(f"not counted: {combined} repeats in combined mode, {listed} in skips.txt, "
          f"{len(tests) - len(counted) - combined - listed} that Kafka disables")
    print(f"{len(counted) - len(failed)} of {len(counted)} pass, and {len(unexpected)} fail unexpectedly")
    if has_all_classes and not is_stock and (len(counted) - len(failed), len(counted)) != EXPECTED_COUNTS:
        print("{} of {} should pass; if the change is intended, update EXPECTED_COUNTS".format(*EXPECTED_COUNTS))
        return 1
    return 1 if unexpected or not counted else 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin_dir", metavar="BIN_DIR", type=Path, help="the folder with kvorumd and kvorumctl")
    parser.add_argument("classes", metavar="CLASS", nargs="*")
    parser.add_argument("--stock", action="store_true", help="use Kafka's own controller, for comparison")
    parser.add_argument("--keep-going", action="store_true",
                        help="continue a test after a failed assertion, to see what a different message hides")
    parser.add_argument("--jobs", type=int, default=3, help="run this many classes at once (default: 3)")
    parser.add_argument("--list", action="store_true", help="only list the tests in results.jsonl")
    parser.add_argument("--output", type=Path, help="keep results.jsonl and output.log here, and resume from them")
    parser.add_argument("--timeout", type=int, default=180, help="seconds for each test (default: 180)")
    options = parser.parse_intermixed_args()
    for stop in (signal.SIGTERM, signal.SIGINT):
        signal.signal(stop, lambda *_: STOPPED.set())
    bin_dir = options.bin_dir.resolve()
    home = HERE.parents[2] / f"build/kafka/tests-{VERSION}"
    home.mkdir(parents=True, exist_ok=True)
    output = (options.output or home / "last-run").resolve()
    if not options.output:
        shutil.rmtree(output, ignore_errors=True)
    output.mkdir(parents=True, exist_ok=True)
    names = options.classes or [line for line in (HERE / "classes.txt").read_text().splitlines()
                                if line and not line.startswith("#")]
    jars = fetch(home)
    with tempfile.TemporaryDirectory(prefix="kafka-suite") as folder:
        scratch = Path(folder)
        shutil.copytree(build_shim(home, jars), scratch / "shim")
        if options.stock:
            shutil.rmtree(scratch / "shim/kafka")
        java = ["java", *JVM, "-Xmx3g", "-Xss4m", "-ea",
                f"-javaagent:{next(jar for jar in jars if jar.name.startswith('mockito-core'))}",
                f"-Dkvorum.bin={bin_dir}",
                f"-Dkvorum.timeout={options.timeout}", f"-Dkvorum.list={options.list}",
                f"-Dkvorum.skips={HERE / 'skips.txt'}", f"-Dkvorum.keepGoing={options.keep_going}"]
        selectors = resolve(names, jars)
        with ThreadPoolExecutor(options.jobs) as pool:
            runs = [pool.submit(run, [*java, f"-Dkvorum.ports={FIRST_PORT + index % 60 * PORTS_PER_CLASS}"],
                                [jar, scratch / "shim", *jars], selector, output / selector)
                    for index, (selector, jar) in enumerate(selectors.items())]
            lines = [line for one in runs for line in one.result()]
    print(f"The logs are in {output}", file=sys.stderr)
    return 0 if options.list else report(lines, options.stock, not options.classes)


if __name__ == "__main__":
    sys.exit(main())
