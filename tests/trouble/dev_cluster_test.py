#!/usr/bin/env python3
"""Tests `kvorumd dev --controllers N`, its relays, and `broker check` with an externally started broker."""

import json
import queue
import socket
import subprocess
import tempfile
import unittest
import urllib.request

import grpc
from harness import FREE_PORTS, dev_cluster, try_run, wait_for

KINDS = {"leader-moves", "leader-down", "slow-node", "node-behind", "lost-answers", "cut-commit", "cut-snapshot",
         "reset", "new-generation", "go-away", "silence", "unregister", "cut-off"}


def only(*kinds):
    return ["--trouble=5", "--trouble-without", ",".join(KINDS - set(kinds))]


def channel_to(endpoint):
    return grpc.insecure_channel(endpoint, [("grpc.enable_http_proxy", 0)])


def verdicts(cluster):
    done = cluster.ctl("-o", "json", "broker", "check", "--id=7")
    points = json.loads(done.stdout or "{}").get("points", [])
    return {point["name"]: point["verdict"].removeprefix("VERDICT_") for point in points}


def call_etcd(address, path, request):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{address}/v3/{path}", json.dumps(request).encode(), 30) as response:
        return json.load(response)


class DevClusterTest(unittest.TestCase):
    def expect(self, done, exit_code, text=""):
        self.assertEqual(done.returncode, exit_code, done)
        self.assertIn(text, done.stdout + done.stderr)

    def start_broker(self, cluster):
        broker = self.enterContext(subprocess.Popen(
            ["demo_broker", "--id=7", "--endpoints", cluster.endpoints, "--heartbeat-interval-ms=200"],
            stdout=subprocess.DEVNULL))
        self.addCleanup(broker.kill)
        return broker

    def test_three_controllers_keep_their_data_and_watch_nobody(self):
        with tempfile.TemporaryDirectory() as data:
            with dev_cluster("--controllers=3", "--data-dir", data) as cluster:
                self.expect(cluster.ctl("entry", "put", "greeting", "hello"), 0)
                self.assertEqual(len(json.loads(cluster.ctl("-o", "json", "quorum", "describe").stdout)["voters"]), 3)
                self.expect(cluster.ctl("broker", "check", "--id=7"), 4, "--trouble")
            for count in "15":
                self.expect(try_run("kvorumd", "dev", *FREE_PORTS, "--controllers", count, "--data-dir", data), 1,
                            "was created for --controllers 3")
            with dev_cluster("--trouble=1", "--data-dir", data) as cluster:
                self.expect(cluster.ctl("entry", "get", "greeting"), 0, "hello")

    def test_etcd_has_a_tenant_once_ready_and_keeps_it(self):
        for count in 1, 3:
            with self.subTest(count), tempfile.TemporaryDirectory() as data:
                for version in "12":
                    with dev_cluster("--etcd", "--etcd-listener=127.0.0.1:0", f"--controllers={count}",
                                     "--data-dir", data) as cluster:
                        addresses = cluster.next_line("  etcdctl --endpoints").split()[2].split(",")
                        self.assertEqual(len(set(addresses)), count)
                        call_etcd(addresses[0], "kv/put", {"key": "YQ=="})
                        found = call_etcd(addresses[-1], "kv/range", {"key": "YQ=="})
                        self.assertEqual(found["kvs"][0]["version"], version)

    def test_refuses_what_does_not_fit(self):
        for words, text in {"run --trouble 1": "--trouble", "run --controllers 3": "--controllers",
                            "dev --controllers 0": "1 to 7", "dev --controllers 8": "1 to 7",
                            "dev --trouble -1": "whole number", "dev --trouble often": "whole number",
                            "dev --trouble 1 --controllers 2": "3 or more", "dev --trouble-without reset": "--trouble",
                            "dev --trouble 1 --trouble-without rest": "cut-commit",
                            "dev " + " ".join(only()): "no kind of trouble is left",
                            "dev --controllers 3 --node-id 2": "node-id",
                            "dev --controllers 3 --tls-directory none": "TLS is not supported",
                            "dev --etcd --tls-directory none": "tenant create",
                            "dev --etcd --kafka-listener 127.0.0.1:0": "exclude each other",
                            "dev --controllers 3 --client-advertised localhost:65530": "too few ports"}.items():
            with self.subTest(words):
                self.expect(try_run("kvorumd", *words.split(), *FREE_PORTS), 1, text)

    def test_names_a_port_that_is_taken(self):
        with socket.create_server(("127.0.0.1", 0)) as taken:
            address = f"127.0.0.1:{taken.getsockname()[1]}"
            for flag in "--controllers=3", "--trouble=1":
                self.expect(try_run("kvorumd", "dev", flag, "--client-listener", address, *FREE_PORTS[1:]), 73, address)

    def test_a_node_that_is_behind_lacks_what_was_committed(self):
        def stands_still():
            step = cluster.next_line("trouble: step")
            behind = cluster.endpoints.split(",")[int(step.split(" node ")[1].split()[0]) - 1]
            for key in "a", "b", "c":  # a follower that fetches has the first long before the last is written
                self.expect(cluster.ctl("entry", "put", key, step), 0)
            with channel_to(behind) as channel:
                local_read = b"\x1a\x02\x08\x02"
                return step.encode() not in channel.unary_unary("/kvorum.v1.EntryService/List")(local_read, 30)

        with dev_cluster(*only("node-behind")) as cluster:
            wait_for(stands_still)

    def test_passes_on_services_that_it_does_not_know(self):
        with dev_cluster(*only("slow-node")) as cluster, channel_to(cluster.endpoints.split(",")[0]) as channel:
            questions = queue.Queue()
            answers = channel.stream_stream("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo")(
                iter(questions.get, None), timeout=30)
            for _ in range(3):
                questions.put(b"\x3a\x00")  # list_services
                self.assertIn(b"kvorum.v1.BrokerService", next(answers))
            questions.put(None)
            self.assertEqual(list(answers), [])
            self.assertEqual(channel.unary_unary("/grpc.health.v1.Health/Check")(b"\x0a\x08liveness"), b"\x08\x01")
            for method, request, code in [("v1.NoService/Nothing", b"", "UNIMPLEMENTED"),
                                          ("v1.BrokerService/Heartbeat", b"\xff", "INVALID_ARGUMENT"),
                                          ("v1.EntryService/Put", bytes(5 << 20), "RESOURCE_EXHAUSTED"),
                                          ("dev.v1.TroubleService/CheckBroker", b"\xff", "INVALID_ARGUMENT")]:
                self.assertEqual(channel.unary_unary(f"/kvorum.{method}").future(request, 30).code().name, code)

    def test_each_process_of_a_broker_meets_the_same_steps_and_is_judged_by_itself(self):
        with dev_cluster(*only("leader-moves", "cut-commit"), "--broker-session-timeout-ms=3000") as cluster:
            def first_steps():
                cluster.next_line("trouble: a broker has registered")
                return [cluster.next_line("trouble: step") for _ in range(3)]

            self.expect(cluster.ctl("broker", "check", "--id=7"), 3, "has not called")
            self.expect(cluster.ctl("broker", "check", "--id=7", "--for=soon"), 2, "unit")
            self.expect(cluster.ctl("broker", "check", "--id=8", "--", "/no/such/broker"), 1, "cannot run")
            self.expect(cluster.ctl("broker", "check", "--id=8", "--", "false"), 1, "ended before it had an epoch")
            broker = self.start_broker(cluster)
            steps = first_steps()
            self.expect(cluster.ctl("broker", "check", "--id=7"), 6, "no verdict on")
            broker.kill()
            self.expect(cluster.ctl("broker", "check", "--id=7", "--for=1m"), 1, "vanished without want_shutdown")
            self.assertEqual(list(verdicts(cluster).values()).count("FAILED"), 1)

            broker = self.start_broker(cluster)
            self.assertEqual(first_steps(), steps)
            wait_for(lambda: "stop the broker" in cluster.ctl("broker", "check", "--id=7").stderr)
            broker.terminate()
            self.expect(cluster.ctl("broker", "check", "--id=7", "--for=1m"), 0, "0 failed")
            self.assertEqual(verdicts(cluster)["reset"], "NOT_EXERCISED")


if __name__ == "__main__":
    unittest.main()
