"""Real proxies in front of a quorum that clients cannot reach directly."""
import abc
import json
import socket
from pathlib import Path
from typing import Sequence

from harness import Quorum, try_run, wait_for


class HiddenQuorum(Quorum):
    """The advertised addresses never answer, as behind a firewall."""

    def node_flags(self, node: int) -> Sequence[str]:
        silent = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        return [*super().node_flags(node), f"--client-advertised=127.0.0.1:{silent.getsockname()[1]}"]


class Proxy(abc.ABC):
    """Listens on `count` addresses. It leads only to the followers of the moment when it starts."""

    def __init__(self, quorum: Quorum, count: int = 1) -> None:
        self.quorum, self.addresses = quorum, [quorum.free_address() for _ in range(count)]
        self.endpoints = ",".join(self.addresses)

    @abc.abstractmethod
    def configure(self, followers: list[str]) -> list[str | Path]:
        """Writes the configuration, and returns the command."""

    def write(self, name: str, text: str) -> Path:
        (self.quorum.folder / name).write_text(text)
        return self.quorum.folder / name

    def launch(self) -> None:
        leader = self.quorum.leader()
        followers = [address for node, address in self.quorum.addresses.items() if node != leader]
        self.process = self.quorum.spawn(*self.configure(followers))

    def start(self) -> None:
        """Launches the proxy, and waits until it passes calls on."""
        self.launch()
        wait_for(lambda: try_run(*self.ctl_command(), "entry", "list").returncode == 0, self.process)

    def ctl_command(self) -> list[str | Path]:
        return [self.quorum.bin_dir / "kvorumctl", "--endpoints", self.endpoints]


class Nginx(Proxy):
    """Passes each call to the next follower."""

    action = "grpc_pass grpc://controllers"

    def configure(self, followers: list[str]) -> list[str | Path]:
        servers = " ".join(f"server {address};" for address in followers)
        listeners = " ".join(f"listen {address} http2;" for address in self.addresses)
        folders = " ".join(f"{use}_temp_path {use};" for use in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        self.log = self.write("access.log", "")
        config = self.write("nginx.conf", f"""
            daemon off; master_process off; pid nginx.pid; events {{}}
            http {{
                {folders} access_log {self.log}; upstream controllers {{ {servers} }}
                server {{ {listeners} location / {{ {self.action}; }} }}
            }}""")
        return ["/usr/sbin/nginx", "-e", "stderr", "-p", self.quorum.folder, "-c", config]


class Haproxy(Proxy):
    """Passes all connections to one follower."""

    def configure(self, followers: list[str]) -> list[str | Path]:
        return ["/usr/sbin/haproxy", "-db", "-f", self.write("haproxy.conf", f"""global
            maxconn 200
            listen kvorum
            mode tcp
            bind {self.endpoints}
            server one {followers[0]}\n""")]


class Traefik(Proxy):
    """Passes each call to the next follower, and answers 404 until it has loaded its routes."""

    def configure(self, followers: list[str]) -> list[str | Path]:
        servers = [{"url": f"h2c://{address}"} for address in followers]
        routes = self.write("routes.yaml", json.dumps({"http": {
            "routers": {"kvorum": {"rule": "PathPrefix(`/`)", "service": "kvorum"}},
            "services": {"kvorum": {"loadBalancer": {"servers": servers}}}}}))
        return ["traefik", "--global.checknewversion=false", "--global.sendanonymoususage=false",
                f"--providers.file.filename={routes}",
                *(f"--entrypoints.e{number}.address={address}" for number, address in enumerate(self.addresses))]
