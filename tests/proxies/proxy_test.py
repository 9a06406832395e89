#!/usr/bin/env python3
"""Clients that can reach only a real proxy outlast its restart and a killed leader.

Usage: proxy_test.py BIN_DIR [--outlast-leases] [UNITTEST_OPTION...]
With --outlast-leases, each test also waits until a lock or a lease without renewals would have expired.
"""
import json
import shutil
import sys
import time
import unittest
from pathlib import Path
from typing import Any

from fleet import Fleet, built_languages
from harness import run, wait_for
from proxies import Haproxy, HiddenQuorum, Nginx, Proxy, Traefik

BIN = Path(sys.argv.pop(1))
OUTLASTS_LEASES = sys.argv[1:2] == ["--outlast-leases"] and bool(sys.argv.pop(1))
LEASE_S, SHARDS = 60, 12
needs_traefik = unittest.skipUnless(shutil.which("traefik"), "traefik is not on the PATH")


class ProxyTest(unittest.TestCase):
    def setUp(self) -> None:
        self.quorum = self.enterContext(HiddenQuorum(BIN, flags=[f"--max-lease-ms={LEASE_S * 1000}"]))
        self.fleet = Fleet(self.quorum)

    def answer_404_to_each_renewal(self, proxy: Nginx) -> None:
        proxy.action = "return 404"
        proxy.launch()
        for agent in [{"cpp": "c++"}.get(language, language) for language in built_languages(BIN)]:
            wait_for(lambda: any("ClaimPartitions" in line and f"grpc-{agent}" in line
                                 for line in proxy.log.read_text().splitlines()), self.fleet)
        proxy.process.kill()
        proxy.action = Nginx.action

    def write_and_watch(self, value: str) -> None:
        for node in self.fleet.members:
            self.assertNotEqual(node.ask("put", f"key-{node.id}", value), ["failed"])
            node.process.expect(f"^saw {value}$")

    def check_cli(self, proxy: Proxy) -> None:
        def ctl(*words: str) -> Any:
            return json.loads(run(*proxy.ctl_command(), "-o", "json", *words))

        leader = self.quorum.leader()
        ctl("entry", "put", "key", "value")
        self.assertEqual(ctl("topic", "get", "shards")["header"]["node_id"], leader)
        status = ctl("status")
        self.assertEqual((status["health"], status["leader_id"]), ("healthy", leader), status["verdict"])

    def check_clients(self, proxy: Proxy) -> None:
        proxy.start()
        nodes = [self.fleet.add(language, LEASE_S, proxy.endpoints, relayed=False) for language in built_languages(BIN)]
        self.fleet.create_shards(SHARDS)
        self.fleet.await_shares(*nodes, count=SHARDS)
        tokens = [node.owned(count=SHARDS) for node in nodes]
        for node in nodes:
            node.ask("lock", f"key-{node.id}")
        self.write_and_watch("before")
        self.check_cli(proxy)

        proxy.process.kill()
        if isinstance(proxy, Nginx):
            self.answer_404_to_each_renewal(proxy)
        proxy.start()
        self.write_and_watch("restarted")
        self.quorum.nodes[self.quorum.leader()].kill()
        self.write_and_watch("elected")
        if OUTLASTS_LEASES:
            time.sleep(1.1 * LEASE_S)
        self.write_and_watch("renewed")

        for node in nodes:
            self.assertEqual(node.process.find("^saw (.*)$"), ["before", "restarted", "elected", "renewed"])
        self.assertEqual([node.owned(count=SHARDS) for node in nodes], tokens)
        self.assertIn("quorum degraded, fault tolerance 0", run(*proxy.ctl_command(), "status"))
        nodes.pop().stop()
        self.fleet.await_shares(*nodes, count=SHARDS)
        self.assertEqual(self.fleet.violations(), [])

    def test_nginx(self) -> None:
        self.check_clients(Nginx(self.quorum))

    def test_two_nginx_addresses(self) -> None:
        self.check_clients(Nginx(self.quorum, 2))

    def test_haproxy(self) -> None:
        self.check_clients(Haproxy(self.quorum))

    def test_two_haproxy_addresses(self) -> None:
        self.check_clients(Haproxy(self.quorum, 2))

    @needs_traefik
    def test_traefik(self) -> None:
        self.check_clients(Traefik(self.quorum))

    @needs_traefik
    def test_three_traefik_addresses(self) -> None:
        self.check_clients(Traefik(self.quorum, 3))


if __name__ == "__main__":
    unittest.main()
