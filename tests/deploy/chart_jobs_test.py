#!/usr/bin/env python3
"""Runs the chart's Jobs and its stop hook against real controllers, with the files that Kubernetes would mount.

Usage: chart_jobs_test.py BIN_DIR
"""
import os
import shutil
import sys
import time
import unittest
from pathlib import Path
from typing import Any, Sequence

from chart_test import CHART, TRUSTED, container, flags, pods, render, variables
from harness import Controllers, Sandbox, call_etcd, wait_for
from kubernetes_test import skip

PROGRAMS = Path(sys.argv.pop(1)).resolve()


class ChartJobsTest(unittest.TestCase):
    def setUp(self) -> None:
        self.box = self.enterContext(Sandbox())
        self.use_controllers(1)

    def use_controllers(self, *ids: int) -> None:
        self.cluster = Controllers(self.box, PROGRAMS, ids)
        self.cluster.listeners["etcd"] = {}

    def run_jobs(self, tenant: dict[str, Any] | None, secret: dict[str, str], options: Sequence[str] = ()) -> None:
        """Starts all Jobs before any controller that is not running yet, and waits for their success."""
        values = {**TRUSTED, "initialize": not self.cluster.nodes, "replicas": len(self.cluster.addresses),
                  "etcd": {"enabled": True, "tenants": {"shop": tenant} if tenant else {}}}
        jobs = []
        for job in (each for each in render(values, CHART, "prod", *options) if each["kind"] == "Job"):
            pod = job["spec"]["template"]
            for source in (source for volume in pod["spec"]["volumes"] for source in volume["projected"]["sources"]):
                self.assertEqual(source["secret"]["name"], "prod-etcd")
                for item in source["secret"]["items"]:
                    (self.box.folder / item["path"]).write_text(secret[item["key"]])
            environment = {each["name"]: each["value"] for each in container(pod)["env"]}
            endpoints = environment["KVORUM_ENDPOINTS"].replace("prod:7400", [*self.cluster.addresses.values()][-1])
            for node, address in self.cluster.addresses.items():
                endpoints = endpoints.replace(f"prod-{node - 1}:7400", address)
            jobs.append(self.box.spawn(
                *(word.replace("/etc/kvorum-passwords", str(self.box.folder)) for word in container(pod)["args"]),
                env={**environment, "KVORUM_ENDPOINTS": endpoints, "PATH": f"{PROGRAMS}:{os.environ['PATH']}"}))
        for node in self.cluster.addresses.keys() - self.cluster.nodes.keys():
            self.cluster.start(node)
        for job in jobs:
            self.assertEqual(job.wait(), 0, job)
            for password in secret.values():
                self.assertNotIn(password, "".join(job.lines))

    def can_log_in(self, name: str, password: str) -> bool:
        address = self.cluster.listeners["etcd"][1]
        return "token" in call_etcd(address, "auth/authenticate", name=name, password=password)

    def bindings(self) -> dict[str, Any]:
        return {each["principal"].removeprefix("User:"): each
                for each in self.cluster.ctl("tenant", "describe", "shop")["bindings"]}

    def test_an_installation_and_an_upgrade_apply_the_tenants(self) -> None:
        self.use_controllers(1, 2, 3)
        user = {"name": "shop", "passwordSecret": {"name": "{{ .Release.Name }}-etcd"}}
        self.run_jobs({"users": [user]}, {"password": "first sesame"})
        wait_for(lambda: self.can_log_in("shop", "first sesame"), "the first password works")
        created = self.cluster.ctl("tenant", "describe", "shop")

        auditor = {"name": "an auditor", "readOnly": True, "passwordSecret": user["passwordSecret"] | {"key": "other"}}
        self.run_jobs({"maxBytes": "1Gi", "maxLeases": 7, "users": [user, auditor]},
                      {"password": "second sesame", "other": "third sesame"}, ["--is-upgrade"])
        wait_for(lambda: self.can_log_in("an auditor", "third sesame"), "the new user can log in")
        self.assertEqual([self.can_log_in("shop", each) for each in ("first sesame", "second sesame")], [False, True])
        changed = self.cluster.ctl("tenant", "describe", "shop")
        self.assertEqual(changed["id"], created["id"])
        self.assertEqual([int(limit) for limit in changed["limits"].values()], [1 << 30, 1 << 30, 7, 3_600_000])
        self.assertEqual([binding["read_only"] for binding in changed["bindings"]], [True, False])

    def test_the_values_are_the_whole_truth_for_their_users_only(self) -> None:
        def bound() -> dict[str, tuple[bool, bool]]:
            return {name: (each["read_only"], each["has_password"]) for name, each in self.bindings().items()}

        secret = {"name": "prod-etcd"}
        self.run_jobs({"users": [{"name": "stays", "readOnly": True, "passwordSecret": secret}, {"name": "stays ?"}]},
                      {"password": "sesame"})
        self.cluster.ctl("tenant", "bind", "shop", "--principal=User:manual")
        self.assertEqual(bound(), {"stays": (True, True), "stays ?": (False, False), "manual": (False, False)})
        self.run_jobs({"users": [{"name": "stays"}]}, {}, ["--is-upgrade"])
        self.assertEqual(bound(), {"stays": (False, False), "manual": (False, False)})
        self.run_jobs(None, {}, ["--is-upgrade"])
        self.assertEqual(bound(), {"manual": (False, False)})

    def test_an_upgrade_keeps_the_authentication_that_a_client_has_enabled(self) -> None:
        tenant: dict[str, Any] = {"port": "main", "users": [{"name": "ANONYMOUS"}]}
        self.run_jobs(tenant, {})
        self.assertEqual(self.cluster.ctl("tenant", "describe", "shop")["port"]["port"], "main")
        address = self.cluster.listeners["etcd"][1]
        for path, fields in (("user/add", {"name": "root", "password": "sesame"}),
                             ("user/grant", {"user": "root", "role": "root"}), ("enable", {})):
            self.assertIn("header", call_etcd(address, f"auth/{path}", **fields))
        tenant["users"].append({"name": "manager", "root": True})
        self.run_jobs(tenant, {}, ["--is-upgrade"])
        self.assertEqual({each["principal"]: each["roles"]
                          for each in self.cluster.ctl("tenant", "describe", "shop")["bindings"]},
                         {"User:manager": ["root"], "User:root": ["root"]})

    def test_authentication_stays_enabled_for_a_root_from_the_values(self) -> None:
        root = {"name": "root", "root": True, "passwordSecret": {"name": "prod-etcd"}}
        tenant = {"port": "main", "keepAnonymous": True, "users": [{"name": "ANONYMOUS"}, root]}
        self.run_jobs(tenant, {"password": "sesame"})
        wait_for(lambda: self.can_log_in("root", "sesame"), "root can log in")
        address = self.cluster.listeners["etcd"][1]
        token = call_etcd(address, "auth/authenticate", name="root", password="sesame")["token"]
        self.assertIn("header", call_etcd(address, "auth/enable", token))
        users = [{"name": "ANONYMOUS", "readOnly": True}, root]
        self.run_jobs(tenant | {"maxLeases": 7, "users": users}, {"password": "rotated"}, ["--is-upgrade"])
        wait_for(lambda: self.can_log_in("root", "rotated"), "the new password works")
        self.assertNotIn("header", call_etcd(address, "kv/range", key=b"key"))

    def test_the_value_that_keeps_anonymous_access_also_confirms_a_later_password(self) -> None:
        tenant: dict[str, Any] = {"keepAnonymous": True, "users": [{"name": "ANONYMOUS"}, {"name": "app"}]}
        self.run_jobs(tenant, {})
        tenant["users"][1]["passwordSecret"] = {"name": "prod-etcd"}
        self.run_jobs(tenant, {"password": "sesame"})
        self.assertEqual({name: each["has_password"] for name, each in self.bindings().items()},
                         {"ANONYMOUS": False, "app": True})

    def test_only_a_changed_value_or_secret_replaces_an_operators_change(self) -> None:
        def run(password: str, **options: bool) -> None:
            users = [{"name": name, "passwordSecret": {"name": "prod-etcd"}, **options} for name in ("gone", "reset")]
            self.run_jobs({"maxLeases": 7 + len(options), "users": users}, {"password": password})

        run("leaked")
        self.cluster.ctl("tenant", "unbind", "shop", "--principal=User:gone")
        self.cluster.ctl("tenant", "bind", "shop", "--principal=User:reset", "--password-file=-", stdin="emergency")
        self.cluster.ctl("tenant", "alter", "shop", "--max-bytes=1GiB")
        run("leaked", readOnly=True)
        self.assertEqual({name: each["read_only"] for name, each in self.bindings().items()}, {"reset": True})
        self.assertTrue(self.can_log_in("reset", "emergency"))
        limits = self.cluster.ctl("tenant", "describe", "shop")["limits"]
        self.assertEqual((int(limits["max_bytes"]), int(limits["max_leases"])), (1 << 30, 8))

        run("rotated", readOnly=True)
        wait_for(lambda: self.can_log_in("gone", "rotated") and self.can_log_in("reset", "rotated"), "both log in")
        self.assertTrue(self.bindings()["gone"]["read_only"])
        record = self.cluster.ctl_text("entry", "get", "applied/shop User:gone", "--namespace=kvorum-chart", "--raw")
        self.assertNotIn("rotated", record)

    def test_a_deleted_tenant_returns_only_when_it_is_added_again(self) -> None:
        tenant = {"users": [{"name": "ANONYMOUS"}]}
        self.run_jobs(tenant, {})
        self.cluster.ctl("tenant", "delete", "shop", "--yes")
        self.run_jobs({"maxLeases": 7, "users": [{"name": "ANONYMOUS"}, {"name": "added"}]}, {})
        self.assertEqual(self.cluster.ctl("tenant", "list")["tenants"], [])
        self.run_jobs(None, {})
        self.run_jobs(tenant, {})
        self.assertEqual(list(self.bindings()), ["ANONYMOUS"])

    def test_the_users_of_the_released_chart_are_adopted_as_they_are(self) -> None:
        self.cluster.init()
        self.cluster.ctl("tenant", "create", "shop", "--principal=User:stays")
        self.cluster.ctl("tenant", "bind", "shop", "--principal=User:removed")
        self.cluster.ctl("entry", "put", "users", "shop User:stays\nshop User:removed\nshop User:unbound",
                         "--namespace=kvorum-chart")
        users = [{"name": name, "passwordSecret": {"name": "prod-etcd"}} for name in ("stays", "unbound", "added")]
        self.run_jobs({"users": users}, {"password": "sesame"}, ["--is-upgrade"])
        self.assertEqual({name: each["has_password"] for name, each in self.bindings().items()},
                         {"stays": True, "added": True})

    def test_the_port_of_the_metrics_has_a_web_ui_only_on_request(self) -> None:
        self.use_controllers(1, 2)
        for node, settings in enumerate(({}, {"http-page": True}), start=1):
            values = {"settings": settings | {"auto-join": False}}
            [default] = variables(values, "KVORUM_HTTP_PAGE")
            self.cluster.launcher = ["env", f"{default['name']}={default['value']}"]
            self.cluster.start(node, *flags(render(values))[1:])
            self.assertIsNotNone(self.cluster.get(node, "/metrics"))
            self.assertEqual(self.cluster.get(node, "/") is not None, bool(settings))

    def test_the_stop_hook_delays_even_a_pod_that_no_quorum_needs(self) -> None:
        self.cluster.start(1)
        hook = container(pods(render({"stopDelaySeconds": 2}))["kvorumd"])["lifecycle"]["preStop"]["exec"]["command"]
        began = time.monotonic()
        process = self.box.spawn(*hook, env={"KVORUM_HTTP_LISTENER": self.cluster.listeners["http"][1],
                                             "PATH": f"{PROGRAMS}:{os.environ['PATH']}"})
        self.assertEqual(process.wait(), 0, process)
        self.assertGreaterEqual(time.monotonic() - began, 2)


if __name__ == "__main__":
    if not shutil.which("helm"):
        skip("helm is not installed")
    unittest.main()
