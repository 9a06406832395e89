#!/usr/bin/python3
"""Clients that can reach only a real proxy outlast its restart and a killed leader. Usage: proxy_test.py BIN_DIR"""
import importlib
import socket
import sys
import unittest
from pathlib import Path

from fleet import Fleet, built_languages
from harness import TOP, Quorum, run, wait_for

BIN = Path(sys.argv.pop(1))
sys.path.insert(0, str(TOP / "client/python"))
kvorum = importlib.import_module("kvorum")
LEASE_S, SHARDS = 60, 12


class HiddenQuorum(Quorum):
    """The advertised addresses never answer, as behind a firewall."""

    def node_flags(self, node):
        silent = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        return [*super().node_flags(node), f"--client-advertised=127.0.0.1:{silent.getsockname()[1]}"]


class ProxyTest(unittest.TestCase):
    def setUp(self):
        self.quorum = self.enterContext(HiddenQuorum(BIN, flags=[f"--max-lease-ms={LEASE_S * 1000}"]))
        self.fleet, self.address = Fleet(self.quorum), self.quorum.free_address()
        self.config, self.log = self.quorum.folder / "proxy.conf", self.quorum.folder / "access.log"
        leader = self.quorum.leader()
        self.followers = [address for node, address in self.quorum.addresses.items() if node != leader]

    def start_nginx(self, action="grpc_pass grpc://controllers"):
        """Passes each call to the next follower."""
        servers = " ".join(f"server {address};" for address in self.followers)
        folders = " ".join(f"{use}_temp_path {use};" for use in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        self.log.write_text("")
        self.config.write_text(f"""
            daemon off; master_process off; pid nginx.pid; events {{}}
            http {{
                {folders} access_log {self.log}; upstream controllers {{ {servers} }}
                server {{ listen {self.address} http2; location / {{ {action}; }} }}
            }}""")
        return self.quorum.spawn("/usr/sbin/nginx", "-e", "stderr", "-p", self.quorum.folder, "-c", self.config)

    def start_haproxy(self):
        """Passes all connections to one follower."""
        self.config.write_text(f"""global
            maxconn 200
            listen kvorum
            mode tcp
            bind {self.address}
            server one {self.followers[0]}\n""")
        return self.quorum.spawn("/usr/sbin/haproxy", "-db", "-f", self.config)

    def answer_404_to_each_renewal(self):
        proxy = self.start_nginx("return 404")
        for agent in [{"cpp": "c++"}.get(language, language) for language in built_languages(BIN)]:
            wait_for(lambda: any("ClaimPartitions" in line and f"grpc-{agent}" in line
                                 for line in self.log.read_text().splitlines()), self.fleet)
        proxy.kill()

    def check_clients(self, start_proxy, while_it_is_down=lambda: None):
        proxy = start_proxy()
        nodes = [self.fleet.add(language, LEASE_S, self.address, relayed=False) for language in built_languages(BIN)]
        self.fleet.create_shards(SHARDS)
        self.fleet.await_shares(*nodes, count=SHARDS)
        tokens = [node.owned(count=SHARDS) for node in nodes]
        run(BIN / "kvorumctl", "--endpoints", self.address, "entry", "put", "key", "before")
        client = self.enterContext(kvorum.Client(self.address, timeout=LEASE_S))
        with kvorum.Lock(client, "job", ttl=LEASE_S) as lock, client.watch("key") as watch:
            self.assertEqual(next(watch).text, "before")
            proxy.kill()
            while_it_is_down()
            start_proxy()
            leader = self.quorum.leader()
            self.quorum.nodes[leader].kill()
            self.quorum.start(leader)
            client.put("key", "after", guard=lock.guard)
            self.assertEqual(next(watch).text, "after")
        self.assertEqual([node.owned(count=SHARDS) for node in nodes], tokens)
        nodes.pop().stop()
        self.fleet.await_shares(*nodes, count=SHARDS)
        self.assertEqual(self.fleet.violations(), [])

    def test_nginx(self):
        self.check_clients(self.start_nginx, self.answer_404_to_each_renewal)

    def test_haproxy(self):
        self.check_clients(self.start_haproxy)


if __name__ == "__main__":
    unittest.main()
