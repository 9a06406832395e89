#!/usr/bin/env python3
"""Tests the guards that replace insecure defaults, and the upgrade of set-ups that release 0.6.0 accepted.

Usage: safe_defaults_test.py BIN_DIR [unittest arguments]

It runs in a network namespace of its own, and therefore needs root. The current programs run each set-up before its
upgrade, with the settings that were then the defaults.
"""
import shutil
import socket
import sys
import unittest
from pathlib import Path

from harness import Controllers, Sandbox, call_etcd, enter_network, run, wait_for

HOST = "192.0.2.1"  # an address of this machine that is not loopback
ANONYMOUS = "--principal=User:ANONYMOUS"
TRUSTED = "--trusted-network"


class Site(Controllers):
    """Controllers on HOST. Each has its own flags, and node 1 has the default ports."""

    def __init__(self, box, ids=(1, 2, 3)):
        super().__init__(box, BIN_DIR, ids)
        self.own_flags = {}
        self.identity = []

    def _reserve_addresses(self, node):
        for offset, addresses in enumerate(self.listeners.values()):
            addresses[node] = f"{HOST}:{7390 + 10 * node + offset}"

    def etcd(self, node):
        return f"127.0.0.1:{2378 + node}"

    def launch(self, node, *flags):
        """Unlike the base class, it passes the gRPC listeners only to the nodes after the first."""
        self._reserve_addresses(node)
        listeners = [f"--{kind}-listener={addresses[node]}" for kind, addresses in self.listeners.items()
                     if node > 1 or kind == "http"]
        self.nodes[node] = self.box.spawn(
            self.bin_dir / "kvorumd", "run", *self._identity(node), *listeners, f"--etcd-listener={self.etcd(node)}",
            *self.own_flags.get(node, ()), *flags, cwd=self.box.folder)
        return self.nodes[node]

    def admin_flags(self):
        return self.identity

    def advertise_node_1(self):
        self.own_flags[1] = [f"--client-advertised={HOST}:7400", f"--controller-advertised={HOST}:7401"]

    def secure(self):
        self.ctl_text("tls", "dev-certificates", self.box.folder / "tls", "--users=thief", f"--hosts={HOST},127.0.0.1")
        self.identity = [f"--tls-directory={self.box.folder}/tls/admin"]
        self.variables["KVORUM_TLS_DIRECTORY"] = "tls/admin"
        self.own_flags = {node: [f"--tls-directory=tls/controller-{node}"] for node in self.addresses}
        self.own_flags[1] += [f"--client-advertised={HOST}:7400", f"--controller-advertised={HOST}:7401"]

    def set_password(self, verb, password):
        return self.try_shell(f"echo {password} | kvorumctl tenant {verb} app --principal User:app --password-file -")

    def put_as_app(self, password):
        """Returns the response of a put, or that of the failed login."""
        login = call_etcd(self.etcd(1), "auth/authenticate", name="app", password=password)
        return call_etcd(self.etcd(1), "kv/put", login["token"], key=b"key") if "token" in login else login


class SiteTest(unittest.TestCase):
    def make_site(self, ids=(1, 2, 3)):
        return Site(self.enterContext(Sandbox()), ids)

    def assert_stops(self, process, *texts):
        self.assertEqual(process.wait(), 1, process)
        for text in texts:
            self.assertIn(text, str(process))

    def assert_fails(self, result, text):
        self.assertNotEqual(result.returncode, 0, result.stdout)
        self.assertIn(text, result.stdout + (result.stderr or ""))


class UpgradeTest(SiteTest):
    def start_as_before(self, site, old_defaults):
        """`old_defaults` has, for each node, the flags that make the current programs behave as 0.6.0 did."""
        for node in site.addresses:
            site.format(node)
            site.launch(node, *old_defaults.get(node, ()))
        site.wait_until_ready()

    def upgrade_node_1(self, site):
        self.assertEqual(site.nodes[1].stop(), 0)
        return site.launch(1)

    def assert_recovers_with(self, site, *flags):
        site.ctl("entry", "put", "meanwhile", "served")
        site.start(1, *flags)
        site.ctl("status", "--until-tolerates=1")

    def test_advertised_addresses_keep_working(self):
        site = self.make_site()
        site.advertise_node_1()
        self.start_as_before(site, {})
        self.upgrade_node_1(site).expect("kvorumd ready")
        site.ctl("status", "--until-tolerates=1")

    def test_an_observer_needs_only_its_client_address(self):
        site = self.make_site(ids=(2,))
        self.start_as_before(site, {})
        observer = "--observer", f"--quorum-bootstrap-servers={site.listeners['controller'][2]}"
        self.assert_stops(site.launch(1, *observer), 'client-listener = "0.0.0.0:7400"')
        site.start(1, *observer, f"--client-advertised={HOST}:7400")
        site.wait_until_ready()

    def test_unset_listeners_stop_the_first_controller(self):
        site = self.make_site()
        wildcards = ["--client-listener=0.0.0.0:7400", "--controller-listener=0.0.0.0:7401"]
        self.start_as_before(site, {1: wildcards})
        self.assert_stops(self.upgrade_node_1(site), 'client-listener = "0.0.0.0:7400"',
                          'controller-listener = "0.0.0.0:7401"')
        self.assert_stops(site.launch(1, wildcards[1]), 'client-listener = "0.0.0.0:7400"')
        self.assert_recovers_with(site, *wildcards)

    def test_tls_without_authorization_stops_the_first_controller(self):
        site = self.make_site()
        site.secure()
        self.start_as_before(site, dict.fromkeys(site.addresses, ["--authorization=off"]))
        self.assert_stops(self.upgrade_node_1(site), 'authorization = "on"', 'authorization = "off"')
        self.assert_recovers_with(site, "--authorization=off")

    def test_an_exposed_password_stops_the_first_controller(self):
        site = self.make_site()
        site.advertise_node_1()
        self.start_as_before(site, dict.fromkeys(site.addresses, [TRUSTED]))
        self.assertEqual(site.set_password("create", "secret").returncode, 0)
        site.ctl("status", "--until-tolerates=1")
        wait_for(lambda: "header" in site.put_as_app("secret"), "node 1 has the tenant")
        refused = self.upgrade_node_1(site)
        self.assert_stops(refused, "trusted-network = true")
        self.assertEqual(refused.find("kvorumd ready"), [])
        self.assert_recovers_with(site, TRUSTED)


class AccessTest(SiteTest):
    def test_unset_listeners_bind_loopback(self):
        site = self.make_site(ids=(1,))
        site.start(1)
        for port in 7400, 7401:
            socket.create_connection(("127.0.0.1", port)).close()
            self.assertRaises(ConnectionRefusedError, socket.create_connection, (HOST, port))
        site.addresses[1] = "127.0.0.1:7400"
        site.ctl("cluster", "init")
        self.assertEqual(site.set_password("create", "secret").returncode, 0)
        site.nodes[1].stop()
        site.launch(1).expect("kvorumd ready")

    def test_formatted_voters_elsewhere_stop_the_first_start(self):
        site = self.make_site()
        site.format(1)
        self.assert_stops(site.launch(1), 'controller-listener = "0.0.0.0:7401"')

    def test_a_controller_refuses_the_certificate_of_another(self):
        site = self.make_site()
        site.secure()
        for name, fault in ("admin", "is not a controller"), ("controller-3", "may not act as node 2"):
            site.own_flags[2] = [f"--tls-directory=tls/{name}", "--authorization=off"]
            self.assert_stops(site.launch(2), fault, "KVORUM_TLS_DIRECTORY")

    def test_a_block_applies_without_authorization(self):
        site = self.make_site(ids=(1,))
        site.secure()
        site.start(1, "--authorization=off")
        site.ctl("cluster", "init")
        site.ctl("entry", "put", "key", "value")
        thief = BIN_DIR / "kvorumctl", f"--endpoints={site.endpoints}", f"--tls-directory={site.box.folder}/tls/thief"
        watch, lock = site.box.spawn(*thief, "watch"), site.box.spawn(*thief, "lock", "job", "--ttl=1h")
        watch.expect("key")
        lock.expect("is held by")
        site.ctl("acl", "block", "User:thief")
        self.assertNotEqual(watch.wait(), 0)
        self.assertIn("is blocked", str(watch))
        site.shell("kvorumctl lock job --max-wait 30s -- true")
        for command in "entry put key other", "entry get key", "backup save taken", "acl unblock User:thief":
            self.assert_fails(site.try_shell(f"kvorumctl --tls-directory tls/thief {command}"), "is blocked")
        for principal in "User:*", "User:admin":
            self.assert_fails(site.try_ctl("acl", "block", principal), "no super-user to undo it")
        site.ctl("acl", "unblock", "User:thief")
        site.shell("kvorumctl --tls-directory tls/thief entry put key other")

    def test_a_deny_rule_must_match_its_host(self):
        site = self.make_site(ids=(2,))
        site.init()
        rule = "acl", "create", "--deny", "--principal=User:a", "--operation=read", "--resource-type=topic", "--name=t"
        self.assert_fails(site.try_ctl(*rule, "--host=10.0.0.*"), "matches no client")
        site.ctl(*rule, "--host=10.0.0.0/24")
        self.assertEqual(len(site.ctl("acl", "list")["acls"]), 1)

    def test_a_block_that_a_caller_could_evade_is_refused(self):
        site = self.make_site(ids=(1,))
        site.secure()
        site.start(1, "--tls-mode=allow")
        site.ctl("cluster", "init")
        self.assert_fails(site.try_ctl("acl", "block", "User:thief"), "require mutual TLS")
        self.assertEqual(site.ctl("acl", "blocked")["blocks"], [])

    def test_one_exposed_controller_prevents_the_first_credential(self):
        site = self.make_site(ids=(2,))
        site.init()
        self.assert_fails(site.set_password("create", "secret"), "controller 2 must not hold")
        site.ctl("tenant", "create", "app", ANONYMOUS)
        self.assertIn("trusted-network", call_etcd(site.etcd(2), "auth/user/add", name="a", password="b")["message"])
        self.assert_fails(site.try_ctl("tenant", "alter", "app", "--require-certificate"), "has no TLS")
        site.nodes[2].stop()
        site.start(2, TRUSTED)
        observer = "--observer", f"--quorum-bootstrap-servers={site.listeners['controller'][2]}"
        site.start(3, *observer)
        site.wait_until_ready()
        self.assert_fails(site.try_ctl("tenant", "bind", "app", "--principal=User:app"), "controller 3 must not hold")
        site.nodes[3].stop()
        site.start(3, *observer, TRUSTED)
        site.wait_until_ready()
        site.ctl("tenant", "unbind", "app", ANONYMOUS)
        self.assertEqual(site.set_password("bind", "secret").returncode, 0)

    def test_an_exposed_controller_neither_joins_nor_restores(self):
        site = self.make_site(ids=(2,))
        site.own_flags[2] = [TRUSTED]
        site.init()
        self.assertEqual(site.set_password("create", "secret").returncode, 0)
        site.ctl("backup", "save", site.box.folder / "backup")
        observer = "--observer", f"--quorum-bootstrap-servers={site.listeners['controller'][2]}"
        self.assert_stops(site.launch(3, *observer), "trusted-network = true")
        site.discard(3)
        site.start(4)
        restore = f"kvorumctl --endpoints {site.addresses[4]} cluster init --from-backup backup"
        self.assert_fails(site.try_shell(restore),
                          "trusted-network = true")
        self.assert_fails(site.try_shell(f"kvorumctl --endpoints {site.addresses[2]} --timeout 5s quorum add-voter "
                                         f"--node-id 4 --at {site.addresses[4]}"), "")
        self.assert_stops(site.nodes[4], "trusted-network = true")
        site.discard(4)

        # Credentials that were revoked stay in the log, but stop no controller.
        site.ctl("tenant", "unbind", "app", "--principal=User:app")
        site.start(5, *observer)
        site.wait_until_ready()
        site.nodes[2].stop()
        site.own_flags[2] = []
        site.start(2)
        site.ctl("entry", "put", "key", "value")


class RestoreTest(SiteTest):
    def setUp(self):
        self.site = self.make_site(ids=(1,))
        self.site.addresses[1] = "127.0.0.1:7400"
        self.site._reserve_addresses = lambda node: None  # noqa: SLF001
        self.site.own_flags[1] = ["--max-lease-ms=1000", "--etcd-tenant-ports=2401-2410"]
        self.site.init()
        self.backup = self.site.box.folder / "backup"

    def lock_problems(self):
        problems = self.site.ctl("status")["health_report"].get("problems", [])
        return [problem for problem in problems if problem["kind"] == "locks_waiting"]

    def test_every_tenant_waits_for_the_resume(self):
        site = self.site
        site.set_password("create", "leaked")
        site.ctl("tenant", "create", "public", ANONYMOUS, "--port=2401")
        site.ctl("backup", "save", self.backup)
        site.restore(self.backup)
        site.set_password("bind", "new")
        revisions = {tenant["name"]: int(tenant["revision"]) for tenant in site.ctl("tenant", "list")["tenants"]}
        self.assertLess(max(revisions.values()), 10)
        self.assertNotIn("header", site.put_as_app("new"))
        site.ctl("cluster", "resume")
        wait_for(lambda: "header" in site.put_as_app("new"), "the tenant serves")
        wait_for(lambda: "header" in call_etcd("127.0.0.1:2401", "kv/put", key=b"key"), "the public tenant serves")
        site.ctl("config", "set", "--broker-default", "broker.unfence.enable=false")
        site.nodes[1].stop()
        site.start(1)
        wait_for(lambda: "header" in site.put_as_app("new"), "a tenant that has jumped is not held")

    def test_no_lock_is_granted_for_the_longest_time_to_live(self):
        site = self.site
        site.shell("kvorumctl lock job --ttl 1h -- true")
        site.ctl("backup", "save", self.backup)
        site.restore(self.backup)
        site.ctl("cluster", "resume")
        site.nodes[1].stop()
        site.start(1)
        self.assertEqual(site.try_shell("kvorumctl lock other --max-wait 2s -- true").returncode, 4)
        [problem] = self.lock_problems()
        self.assertRegex(str(problem), r"another 35\d\d s")
        waiter = site.box.spawn(BIN_DIR / "kvorumctl", f"--endpoints={site.endpoints}", "lock", "job", "--", "true")
        wait_for(lambda: any(session["is_waiting"] for session in site.ctl("session", "list")["sessions"]), waiter)
        site.ctl("cluster", "resume", "--lock-holders-stopped")
        self.assertEqual(waiter.wait(), 0)
        self.assertEqual(self.lock_problems(), [])

    def test_the_wait_for_locks_ends_automatically(self):
        self.site.ctl("backup", "save", self.backup)
        self.site.restore(self.backup)
        self.site.shell("kvorumctl lock job --max-wait 30s -- true")

    def test_a_script_needs_yes_to_delete_keys(self):
        site = self.site
        site.ctl("tenant", "create", "app", ANONYMOUS)
        wait_for(lambda: "header" in call_etcd(site.etcd(1), "kv/put", key=b"key"), "the tenant serves")
        self.assert_fails(site.try_ctl("tenant", "delete", "app"), "add --yes")
        self.assertEqual(call_etcd(site.etcd(1), "kv/range", key=b"key")["count"], "1")
        site.ctl("tenant", "delete", "app", "--yes")


class StandbyTest(SiteTest):
    def test_an_observer_is_recovered_from_its_stale_backup(self):
        site = self.make_site(ids=(2,))
        site.init()
        observer = "--observer", f"--quorum-bootstrap-servers={site.listeners['controller'][2]}"
        site.start(3, *observer)
        standby = f"kvorumctl --endpoints {site.addresses[3]}"
        site.wait_until_ready()
        site.ctl("entry", "put", "key", "value")
        site.shell(f"{standby} entry get key && {standby} snapshot make")
        site.ctl("entry", "put", "later", "value")
        site.shell(f"{standby} entry get later")
        site.nodes[2].kill()
        site.shell(f"{standby} backup save --stale running")
        site.nodes[3].stop()
        advice = site.kvorumd("recover", "inspect", "--data-dir=data-3")
        self.assertIn("backup save --stale", advice)
        self.assertNotIn("recover apply", advice)
        site.start(3, *observer)
        wait_for(lambda: site.try_shell(f"{standby} backup save --stale restarted").returncode == 0, "the backup")
        site.discard(3)
        for backup in "running", "restarted":
            site.nodes[2].kill()
            shutil.rmtree(site.data_dir(2))
            site.init("--from-backup", site.box.folder / backup)
            site.ctl("entry", "get", "later")


if __name__ == "__main__":
    BIN_DIR = Path(sys.argv.pop(1)).resolve()
    try:
        enter_network()
    except OSError as error:
        print(f"skipped: {error}")
        sys.exit(77)
    run("ip", "address", "add", HOST, "dev", "lo")
    unittest.main()
