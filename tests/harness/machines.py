"""Models machines as network namespaces, so that a test can cut them off. It needs root."""
import contextlib
import itertools
import sys
from typing import Iterator

from .namespaces import enter_network
from .processes import Process, run
from .sandbox import Sandbox

NETWORK = "10.77.0"
SKIPPED = 77


class Machine:
    """A network namespace on the bridge of the test's own namespace."""

    def __init__(self, box: Sandbox, number: int) -> None:
        self._box, self._number, self._link = box, number, f"machine{number}"
        self.host = f"{NETWORK}.{number}"
        self.ports = itertools.count(9092)
        self.processes: list[Process] = []
        self._boot()

    def _boot(self) -> None:
        holder = self._box.spawn("unshare", "--net", "sh", "-c", "echo ready; exec cat")
        holder.expect("ready")
        self.enter = ["nsenter", f"--net=/proc/{holder.popen.pid}/ns/net"]
        run("ip", *f"link add name {self._link} up master switch type veth peer name eth0".split(),
            "address", f"02:00:00:00:01:{self._number:02x}", "netns", str(holder.popen.pid))
        for command in (f"address add {self.host}/24 dev eth0", "link set eth0 up", "link set lo up"):
            run(*self.enter, "ip", *command.split())

    def connect(self, is_connected: bool) -> None:
        """A machine that is off the bridge drops packets without an error."""
        run("ip", "link", "set", self._link, *(["master", "switch"] if is_connected else ["nomaster"]))

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
        self.processes.clear()

    def kill_and_vanish(self) -> None:
        """The connections close, and afterwards the address answers nothing."""
        self._filter("input", "")
        self.kill()

    def replace(self) -> None:
        """Boots a new machine at the same address. The old one closes no connection."""
        run("ip", "link", "delete", self._link)
        self.kill()
        self._boot()

    def _filter(self, hook: str, match: str) -> None:
        run(*self.enter, "nft", "-f", "-", input=f"""table inet test {{ chain {hook} {{
            type filter hook {hook} priority 0; {match} counter drop; }}; }}""")

    @contextlib.contextmanager
    def dropping(self, hook: str, match: str) -> Iterator[None]:
        """Drops the packets that an nftables expression matches at the hook `input` or `output`."""
        self._filter(hook, match)
        yield
        assert "packets 0 " not in run(*self.enter, "nft", "list", "table", "inet", "test"), f"nothing had {match}"
        run(*self.enter, "nft", "delete", "table", "inet", "test")


def enter_bridged_network() -> None:
    """Moves the calling thread into a new network namespace with a bridge. Skips the test without root."""
    try:
        enter_network()
    except OSError as error:
        print(f"skipped: {error}")
        sys.exit(SKIPPED)
    for command in ("link add name switch address 02:00:00:00:00:01 up type bridge",
                    f"address add {NETWORK}.100/24 dev switch"):
        run("ip", *command.split())
