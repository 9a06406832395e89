"""Talks to java/Driver.java, the JVM that runs Kafka's client code for a test."""
import json
import os
import subprocess
import threading
from pathlib import Path
from typing import Any, Iterable

from harness import run
from installation import HERE, KafkaSandbox, built_once, digest, kafka_bin

Json = Any


class Driver:
    def __init__(self, box: KafkaSandbox, main_class: str = "Driver", more_sources: Iterable[Path] = ()) -> None:
        sources = [*HERE.glob("java/*.java"), *more_sources]
        classes = built_once(f"driver/{digest(sources)}", lambda directory: run(
            "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", f"{kafka_bin().parent}/libs/*",
            "-d", directory, *sources))
        log = box.enter_context(open(box.folder / f"{main_class.lower()}.log", "w", encoding="utf-8"))
        self._box, self._lock = box, threading.Lock()
        self._java = box.enter_context(subprocess.Popen(
            [kafka_bin() / "kafka-run-class", main_class], env={**os.environ, "CLASSPATH": str(classes)},
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, encoding="utf-8"))
        box.callback(self._java.kill)

    def execute(self, op: str, **arguments: Json) -> Json:
        """In a secured cluster, the client is `admin` unless the argument `client` holds other properties."""
        assert self._java.stdin and self._java.stdout
        if arguments.get("client") is None:
            arguments["client"] = self._box.security.client() if self._box.security else {}
        with self._lock:
            print(json.dumps({"op": op, **arguments}), file=self._java.stdin, flush=True)
            line = self._java.stdout.readline()
        assert line, "the driver exited"
        answer = json.loads(line)
        assert "result" in answer, f"{op} {str(arguments)[:300]} failed: {answer['failure']}"
        return answer["result"]

    def wire(self, address: str, api: str, body: Json, version: int = -1, *, client: Json = None,
             forwarded: tuple[str, str] | None = None) -> Json:
        """Sends one request. `body` and the result are in the JSON form of Kafka's generated classes.

        `forwarded` puts the request in an Envelope with that principal and client address.
        """
        return self.execute("wire", address=address, api=api, body=body, version=version, client=client,
                            forwarded=forwarded)

    def admin(self, address: str, api: str, body: Json, controllers: bool = False, client: Json = None) -> Json:
        """Makes the Admin call that corresponds to the request `body`."""
        bootstrap = "bootstrap.controllers" if controllers else "bootstrap.servers"
        return self.execute("admin", bootstrap=bootstrap, address=address, api=api, body=body, client=client)
