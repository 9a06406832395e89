"""One controller that runs KRaft or Kvorum, and the clients that try to write to it."""
import contextlib
import ssl
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Iterator, Mapping

from controllers import CLUSTER_ID
from harness import run, try_run, wait_for
from installation import NEWEST, KafkaSandbox
from life.wire import END, Client, array, pack, text
from security import jaas, password_of

from .pki import Pki

PREFIX = "listener.name.controller."
SASL = {"sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN",
        PREFIX + "plain.sasl.jaas.config":
            jaas("PLAIN", "kafka", options="".join(f' user_{one}="{password_of(one)}"' for one in ("kafka", "alice")))}


@dataclass(frozen=True)
class Caller:
    uses_tls: bool = True
    certificate: str = ""
    user: str = ""
    source: str = "127.0.0.1"
    version: ssl.TLSVersion | None = None
    suites: str = "DEFAULT"  # of TLS 1.2

    def context(self, pki: Pki) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_ciphers(f"{self.suites}:@SECLEVEL=0")
        if self.version:
            context.minimum_version = context.maximum_version = self.version
        if self.certificate:
            context.load_cert_chain(pki.keys(self.certificate))
        return context


class Site:
    def __init__(self, box: KafkaSandbox, bin_dir: Path, pki: Pki, properties: Mapping[str, object]) -> None:
        self.box, self.kvorumd, self.pki, self.address = box, bin_dir / "kvorumd", pki, box.free_address()
        self.directory = Path(tempfile.mkdtemp(dir=box.folder))
        self.environment: list[str] = []
        self.process: Any = None
        self.properties: dict[str, object] = {
            "process.roles": "controller", "node.id": 1, "log.dirs": self.directory,
            "listeners": f"CONTROLLER://{self.address}", "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@{self.address}"}
        run(self.kvorumd, "kafka", "format", "-c", self.file(), "-t", CLUSTER_ID)
        self.properties |= properties

    def file(self) -> Path:
        return self.box.write_properties(self.directory.name, self.properties)

    def command(self, verb: str, *flags: str | Path) -> tuple[int, str]:
        """Runs `kvorumd kafka VERB` to its end, and returns its exit code and its output on one line."""
        done = try_run("env", *self.environment, self.kvorumd, "kafka", verb, self.file(), *flags)
        return done.returncode, " ".join((done.stdout + done.stderr).split())

    def launch(self, as_kraft: bool = False) -> None:
        if self.process:
            self.process.kill()
        self.process = (self.box.start_kafka("kraft", NEWEST, self.file(), self.environment) if as_kraft else
                        self.box.spawn("env", *self.environment, self.kvorumd, "kafka", "start", self.file()))

    def start(self, admin: Caller, as_kraft: bool = False) -> None:
        self.launch(as_kraft)
        wait_for(lambda: not self.process.is_running() or self.writes(admin), self.process, interval=0.2)
        assert self.process.is_running(), self.process

    @contextlib.contextmanager
    def connect(self, caller: Caller) -> Iterator[Client]:
        with contextlib.closing(Client(caller.context(self.pki) if caller.uses_tls else None, caller.source)) as client:
            if caller.user:
                client.ask(self.address, 17, 1, pack("h", 5) + b"PLAIN", is_flexible=False)
                login = text(f"\0{caller.user}\0{password_of(caller.user)}") + END
                if client.ask(self.address, 36, 2, login).unpack("h")[0]:
                    raise ConnectionError("the login failed")
            yield client

    def store(self, caller: Caller, key: str, value: object, node: str = "1") -> int | None:
        """Sets a config of a node, or of all. Returns the error code, or None if the caller is not admitted."""
        change = array(pack("b", 4) + text(node) + array(text(key) + pack("b", 0) + text(str(value)) + END) + END)
        try:
            with self.connect(caller) as client:
                return int(client.ask(self.address, 44, 1, change + pack("?", False) + END).unpack("5xh")[0])
        except OSError:
            return None

    def outcome(self, caller: Caller) -> int | None:
        return self.store(caller, "log.retention.ms", 86_400_000, node="")

    def writes(self, caller: Caller) -> bool:
        return self.outcome(caller) == 0
