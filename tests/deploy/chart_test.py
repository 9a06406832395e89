#!/usr/bin/env python3
"""Checks that the chart follows Helm's conventions, and keeps the meaning of released values. It needs only Helm.

kubernetes_test.py checks the fields of the rendered objects.
"""
import json
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any

import yaml
from kubernetes_test import CHART, ROOT, Manifest, helm, skip

ALL_PODS = {"backup": {"enabled": True}, "rescueClaim": "claim"}
ALL_PARTS = {"tls": {"enabled": True}, "backup": {"enabled": True}, "monitoring": {"podMonitor": True, "alerts": True}}

TRUSTED = {"settings": {"trusted-network": True}}
PASSWORD = {"name": "app", "passwordSecret": {"name": "own"}}
UNTRUSTED_ETCD = {"etcd": {"enabled": True, "tenants": {"app": {"users": [PASSWORD]}}}}
ETCD = UNTRUSTED_ETCD | TRUSTED


class Refusal(Exception):
    pass


def render(values: dict[str, Any], chart: Path = CHART, release: str = "kvorum", *options: str) -> list[Manifest]:
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        json.dump(values, file)
        file.flush()
        done = helm("template", release, chart, "--namespace=default", "--values", file.name, *options)
    if done.returncode:
        raise Refusal(done.stderr)
    return list(yaml.safe_load_all(done.stdout))


def names(manifests: list[Manifest], kind: str) -> list[str]:
    return sorted(manifest["metadata"]["name"] for manifest in manifests if manifest["kind"] == kind)


def pods(manifests: list[Manifest]) -> dict[str, Manifest]:
    """Returns the pods and the pod templates, by the name of their container."""
    found = []
    for manifest in manifests:
        if manifest["kind"] == "Pod":
            found.append(manifest)
        elif manifest["kind"] in ("StatefulSet", "CronJob", "Job"):
            found.append(manifest["spec"].get("jobTemplate", manifest)["spec"]["template"])
    return {container(pod)["name"]: pod for pod in found}


def container(pod: Manifest) -> Manifest:
    [only] = pod["spec"]["containers"]
    return only


def flags(manifests: list[Manifest]) -> list[str]:
    return container(pods(manifests)["kvorumd"])["args"]


def variables(values: dict[str, Any], name: str) -> list[Manifest]:
    """Returns a controller's variables of this name."""
    return [each for each in container(pods(render(values))["kvorumd"])["env"] if each["name"] == name]


def peers(manifests: list[Manifest], port: str | int) -> list[Manifest]:
    [policy] = [each for each in manifests if each["kind"] == "NetworkPolicy"]
    return [peer for rule in policy["spec"]["ingress"] if rule.get("ports") == [{"port": port}]
            for peer in rule["from"]]


class ChartTest(unittest.TestCase):
    def setUp(self) -> None:
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def parent(self, name: str, *aliases: str) -> Path:
        """Creates a chart that depends on Kvorum's, once for each alias if there are any."""
        folder = self.work / name
        shutil.copytree(CHART, folder / "charts/kvorum")
        dependency = {"name": "kvorum", "version": "*"}
        (folder / "Chart.yaml").write_text(json.dumps({
            "apiVersion": "v2", "name": name, "version": "1.0.0",
            "dependencies": [dependency | {"alias": alias} for alias in aliases] or [dependency]}))
        return folder

    def test_each_pod_takes_its_own_values(self) -> None:
        def own(name: str, memory: str) -> dict[str, Any]:
            return {"podLabels": {name: "a"}, "podAnnotations": {name: "b"},
                    "extraEnv": [{"name": name, "value": "c"}], "resources": {"limits": {"memory": memory}}}

        limits = {"kvorumd": "3Gi", "backup": "2Gi", "rescue": "1Gi"}
        rendered = pods(render({**own("kvorumd", "3Gi"), "backup": {"enabled": True, **own("backup", "2Gi")},
                                "rescueClaim": "claim", "rescue": own("rescue", "1Gi")}))
        for name, memory in limits.items():
            pod = rendered[name]
            self.assertEqual(pod["metadata"]["labels"].keys() & limits, {name})
            self.assertEqual(pod["metadata"]["annotations"], {name: "b"})
            self.assertEqual({variable["name"] for variable in container(pod)["env"]} & limits.keys(), {name})
            self.assertEqual(container(pod)["resources"]["limits"], {"memory": memory})

    def test_the_other_pods_default_to_the_resources_of_a_controller(self) -> None:
        resources = {"requests": {"cpu": "1", "memory": "2Gi"}, "limits": {"memory": "2Gi"}}
        rendered = pods(render({**ALL_PODS, "resources": resources}))
        self.assertEqual([container(pod)["resources"] for pod in rendered.values()], [resources] * 3)

    def test_all_pods_use_the_service_account(self) -> None:
        for account, used, created in (({}, None, []), ({"name": "own"}, "own", []),
                                       ({"create": True}, "kvorum", ["kvorum"]),
                                       ({"create": True, "name": "own", "automount": True}, "own", ["own"])):
            manifests = render({**ALL_PODS, "serviceAccount": account})
            self.assertEqual(names(manifests, "ServiceAccount"), created)
            self.assertEqual([(pod["spec"].get("serviceAccountName"), pod["spec"]["automountServiceAccountToken"])
                              for pod in pods(manifests).values()], [(used, "automount" in account)] * 3)

    def test_the_global_registry_applies_unless_the_repository_names_one(self) -> None:
        for image, expected in (({}, "mirror.test/kvorum"), ({"repository": "team/kv"}, "mirror.test/team/kv"),
                                ({"registry": "own.test"}, "mirror.test/kvorum"),
                                ({"repository": "own.test/kvorum"}, "own.test/kvorum"),
                                ({"repository": "own:5000/kvorum"}, "own:5000/kvorum"),
                                ({"repository": "localhost/kvorum"}, "localhost/kvorum")):
            rendered = pods(render({**ALL_PODS, "global": {"imageRegistry": "mirror.test"},
                                    "image": {"tag": "1", **image}}))
            self.assertEqual([container(pod)["image"] for pod in rendered.values()], [f"{expected}:1"] * 3)
        [pod] = pods(render({"image": {"registry": "own.test/", "tag": "1"}})).values()
        self.assertEqual(container(pod)["image"], "own.test/kvorum:1")

    def test_global_pull_secrets_are_added_in_either_form(self) -> None:
        values = {"global": {"imagePullSecrets": ["a", {"name": "b"}]},
                  "kvorum": {**ALL_PODS, "image": {"pullSecrets": ["b", "c"]}}}
        rendered = pods(render(values, self.parent("shop")))
        self.assertEqual([[secret["name"] for secret in pod["spec"]["imagePullSecrets"]] for pod in rendered.values()],
                         [["b", "c", "a"]] * 3)

    def test_a_subchart_keeps_the_name_of_its_release(self) -> None:
        for release, parent in (("prod", self.parent("shop")), ("prod", self.parent("bank", "locks")),
                                ("kvorum", self.parent("kvorum"))):
            self.assertEqual(names(render({}, parent, release), "StatefulSet"), [release])

    def test_a_subchart_refuses_the_name_of_its_parent(self) -> None:
        parent = self.parent("shop")
        with self.assertRaisesRegex(Refusal, "nameOverride.*fullnameOverride=shop-eu"):
            render({}, parent, "shop-eu")
        for values, name in (({"nameOverride": "kvorum"}, "shop-eu-kvorum"),
                             ({"fullnameOverride": "shop-eu"}, "shop-eu")):
            self.assertEqual(names(render({"kvorum": values}, parent, "shop-eu"), "StatefulSet"), [name])

    def test_two_aliases_share_no_name_and_select_only_their_own_pods(self) -> None:
        parent = self.parent("shop", "locks", "shards")
        with self.assertRaisesRegex(Refusal, "nameOverride"):
            render({}, parent, "prod")
        values = {**ALL_PARTS, "serviceAccount": {"create": True}}
        manifests = render({"locks": values, "shards": values | {"nameOverride": "shards"}}, parent, "prod")
        self.assertEqual(names(manifests, "StatefulSet"), ["prod", "prod-shards"])
        self.assertEqual(len({(each["kind"], each["metadata"]["name"]) for each in manifests}), len(manifests))
        selectors = [each["spec"]["selector"] for each in manifests if each["kind"] == "StatefulSet"]
        self.assertNotEqual(*selectors)

    def test_the_chart_needs_no_symbolic_link(self) -> None:
        self.assertEqual([path for path in CHART.rglob("*") if path.is_symlink()], [])
        original, copy = ROOT / "deploy/prometheus/kvorum.rules.yaml", CHART / "alerts.yaml"
        self.assertEqual(copy.read_text(), original.read_text(), f"Run: cp {original} {copy}")

    def test_the_chart_has_the_version_of_the_project(self) -> None:
        [version] = re.findall(r"project\(kvorum VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())
        chart = yaml.safe_load((CHART / "Chart.yaml").read_text())
        self.assertEqual((chart["version"], chart["appVersion"]), (version, version), f"Update {CHART}/Chart.yaml")

    def test_a_new_chart_version_gives_valid_labels_and_restarts_no_pod(self) -> None:
        copy = Path(shutil.copytree(CHART, self.work / "kvorum"))
        chart = yaml.safe_load((copy / "Chart.yaml").read_text())
        (copy / "Chart.yaml").write_text(json.dumps(chart | {"version": "9.0.0+1a2b3c"}))  # as Flux sets it
        manifests = render(ALL_PARTS, copy)
        self.assertEqual({each["metadata"]["labels"]["helm.sh/chart"] for each in manifests}, {"kvorum-9.0.0_1a2b3c"})
        self.assertEqual(pods(manifests), pods(render(ALL_PARTS)))

    def test_only_an_explicit_value_turns_auto_join_off(self) -> None:
        parent = self.parent("shop")
        for settings, expected in ((None, ["--auto-join=true"]), ({}, ["--auto-join=true"]), ({"auto-join": None}, []),
                                   ({"auto-join": False}, ["--auto-join=false"])):
            for manifests in (render({"settings": settings}), render({"kvorum": {"settings": settings}}, parent)):
                self.assertEqual(flags(manifests), ["statefulset", *expected], settings)

    def test_a_parent_chart_removes_defaults_without_nulls(self) -> None:
        parent = self.parent("shop")
        (parent / "values.yaml").write_text(json.dumps({"kvorum": ALL_PODS | {
            "settings": {"auto-join": ""}, "resources": {"requests": {"cpu": ""}},
            "podSecurityContext": {"runAsUser": "", "runAsGroup": 0, "fsGroup": "", "seccompProfile": ""}}}))
        manifests = render({}, parent)
        self.assertEqual(flags(manifests), ["statefulset"])
        for pod in pods(manifests).values():
            self.assertEqual(pod["spec"]["securityContext"],
                             {"runAsNonRoot": True, "runAsGroup": 0, "fsGroupChangePolicy": "OnRootMismatch"})
            self.assertEqual(container(pod)["resources"], {"requests": {"memory": "512Mi"}})

    def test_admin_stays_a_super_user(self) -> None:
        for own, expected in (("User:ops", "User:admin;User:ops"), ("User:admins", "User:admin;User:admins"),
                              ("User:ops;User:admin", "User:ops;User:admin"), ("", "User:admin")):
            manifests = render({"tls": {"enabled": True}, "settings": {"super-users": own}})
            self.assertIn(f"--super-users={expected}", flags(manifests))

    def test_a_variable_cannot_replace_one_that_the_chart_needs(self) -> None:
        for name in ("KVORUM_SUPER_USERS", "KVORUM_DATA_DIR", "POD_SERVICES"):
            with self.assertRaisesRegex(Refusal, name):
                render({"tls": {"enabled": True}, "extraEnv": [{"name": name, "value": "a"}]})
        with self.assertRaisesRegex(Refusal, "KVORUM_ENDPOINTS"):
            render({"backup": {"enabled": True, "extraEnv": [{"name": "KVORUM_ENDPOINTS", "value": "a"}]}})

    def test_a_default_variable_can_be_replaced(self) -> None:
        off, on = ({"name": "KVORUM_HTTP_PAGE", "value": value} for value in ("false", "true"))
        self.assertEqual(variables({}, "KVORUM_HTTP_PAGE"), [off])
        self.assertEqual(variables({"extraEnv": [on]}, "KVORUM_HTTP_PAGE"), [on])

    def test_a_label_cannot_change_which_pods_are_selected(self) -> None:
        own = {"podLabels": {"app.kubernetes.io/name": "other"}}
        rendered = pods(render({**own, "backup": {"enabled": True, **own}, "rescueClaim": "claim", "rescue": own}))
        self.assertEqual({name: pod["metadata"]["labels"]["app.kubernetes.io/name"] for name, pod in rendered.items()},
                         {"kvorumd": "kvorum", "backup": "kvorum-backup", "rescue": "kvorum-rescue"})

    def test_only_an_installation_with_initialize_creates_a_cluster(self) -> None:
        self.assertEqual(names(render({"initialize": True}, CHART, "prod", "--no-hooks"), "Job"), ["prod-init"])
        self.assertEqual(names(render({"initialize": True}, CHART, "prod", "--is-upgrade"), "Job"), [])
        self.assertNotIn("kvorum-init", names(render({"etcd": {"enabled": True}}), "Job"))
        self.assertEqual(names(render({**ETCD, "initialize": True, "replicas": 0}), "Job"), [])

    def test_the_tenants_job_follows_the_revision_and_is_replaced_by_argo_cd(self) -> None:
        [job] = [each["metadata"] for each in render(ETCD, CHART, "kvorum", "--no-hooks") if each["kind"] == "Job"]
        self.assertEqual(job["name"], "kvorum-tenants-1")
        self.assertEqual(job["annotations"], {"argocd.argoproj.io/sync-options": "Force=true,Replace=true"})

    def test_the_job_of_the_most_tenants_can_be_executed(self) -> None:
        tenants = {f"tenant-{number}": {"users": [{"name": f"user-{number}", "passwordSecret": {"name": "own"}}]}
                   for number in range(1000)}
        pod = pods(render({**TRUSTED, "etcd": {"enabled": True, "tenants": tenants}}))["setup"]
        subprocess.run(["true", *container(pod)["args"]], check=True)
        self.assertLess(len(json.dumps(pod)), 1 << 20)

    def test_the_namespace_reaches_only_the_etcd_port_and_the_jobs_reach_the_native_one(self) -> None:
        manifests = render(ETCD)
        self.assertEqual(peers(manifests, "etcd"), [{"podSelector": {}}])
        self.assertNotIn({"podSelector": {}}, peers(manifests, "clients"))
        self.assertIn({"podSelector": {"matchLabels": pods(manifests)["setup"]["metadata"]["labels"]}},
                      peers(manifests, "clients"))
        self.assertIn({"name": "etcd", "containerPort": 2379}, container(pods(manifests)["kvorumd"])["ports"])
        for service in (each for each in manifests if each["kind"] == "Service"):
            self.assertIn(2379, [port["port"] for port in service["spec"]["ports"]])
        self.assertEqual(peers(render({**ETCD, "networkPolicy": {"etcd": []}}), "etcd"), [])
        self.assertEqual(peers(render({}), "etcd"), [])

    def test_a_tenants_service_leads_to_ready_controllers_and_is_in_the_certificate(self) -> None:
        def tenants(*services: str) -> dict[str, Any]:
            return {"tls": {"enabled": True}, "etcd": {"enabled": True, "tenants": {
                f"t{number}": {"users": [], "serviceName": name} for number, name in enumerate(services)}}}

        specs = {(each["kind"], each["metadata"]["name"]): each["spec"]
                 for each in render(tenants("{{ .Release.Name }}-etcd"))}
        self.assertEqual(specs["Service", "kvorum-etcd"], {
            "selector": specs["Service", "kvorum"]["selector"],
            "ports": [{"name": "client", "port": 2379, "targetPort": "etcd", "appProtocol": "tcp"}]})
        self.assertIn("kvorum-etcd.default.svc.cluster.local", specs["Certificate", "kvorum-controller"]["dnsNames"])
        for services in (["a", "a"], ["kvorum"], ["kvorum-4"], ["a.b"]):
            with self.assertRaisesRegex(Refusal, "serviceName"):
                render(tenants(*services))

    def test_a_tenant_with_a_port_has_its_own_service_and_clients(self) -> None:
        calico = {"podSelector": {"matchLabels": {"app": "calico"}}}
        users = [{"name": "ANONYMOUS"}]
        manifests = render({"tls": {"enabled": True}, "etcd": {"enabled": True, "tenants": {
            "calico": {"port": 2401, "users": users, "clients": [calico]},
            "closed": {"port": 2402, "users": users, "clients": [], "serviceName": "store"},
            "open": {"port": 3400, "users": [PASSWORD]}, "first": {"port": "main", "users": [PASSWORD]}}}})
        specs = {(each["kind"], each["metadata"]["name"]): each["spec"] for each in manifests}
        for service, port, clients in (("kvorum-calico", 2401, [calico]), ("store", 2402, []),
                                       ("kvorum-open", 3400, [{"podSelector": {}}])):
            self.assertEqual(specs["Service", service]["ports"],
                             [{"name": "client", "port": 2379, "targetPort": port, "appProtocol": "tcp"}])
            self.assertIn(service, specs["Certificate", "kvorum-controller"]["dnsNames"])
            self.assertIn(port, [each["port"] for each in specs["Service", "kvorum-2"]["ports"]])
            self.assertEqual(peers(manifests, port), clients)
        self.assertNotIn(("Service", "kvorum-first"), specs)
        self.assertEqual({port.get("appProtocol") for (kind, _), spec in specs.items() if kind == "Service"
                          for port in spec["ports"]}, {"tcp"})
        self.assertIn({"name": "KVORUM_ETCD_TENANT_PORTS", "value": "2401-3400"},
                      container(pods(manifests)["kvorumd"])["env"])

    def test_tenants_raise_only_the_default_memory_request(self) -> None:
        two = {"a": {"users": []}, "b": {"users": [], "maxBytes": "1Gi", "maxHistoryBytes": "100MiB"}}
        for tenants, resources, expected in (({}, {}, "1472Mi"), (two, {}, f"{512 + 960 + 2560 + 125}Mi"),
                                             (two, {"requests": {"memory": "1Gi"}}, "1Gi"),
                                             (two, {"limits": {"memory": "1Gi"}}, "512Mi")):
            rendered = pods(render({"etcd": {"enabled": True, "tenants": tenants}, "resources": resources}))
            self.assertEqual(container(rendered["kvorumd"])["resources"]["requests"]["memory"], expected)

    def test_the_tenants_memory_is_the_request_unless_there_is_a_limit(self) -> None:
        request = {"name": "KVORUM_MEMORY_BYTES", "valueFrom": {"resourceFieldRef": {"resource": "requests.memory"}}}
        for resources, expected in (({}, [request]), ({"limits": {"memory": ""}}, [request]),
                                    ({"limits": {"memory": "4Gi"}}, []), ({"requests": {"memory": ""}}, [])):
            self.assertEqual(variables(ETCD | {"resources": resources}, "KVORUM_MEMORY_BYTES"), expected, resources)
        self.assertEqual(variables({}, "KVORUM_MEMORY_BYTES"), [])

    def test_bad_tenants_are_refused(self) -> None:
        user = {"users": [{"name": "app"}]}
        for tenants, named in (({"a; b": user}, "a; b"), ({"a": {}}, "users"), ({"a": user, "b": user}, "only one"),
                               ({"a": user | {"port": 2401}, "b": user | {"port": 2402}}, "only one"),
                               ({"a": user | {"port": 2401}, "b": {"users": [], "port": 2401}}, "Two tenants"),
                               ({"a": user | {"port": 2379}}, "port"), ({"a": user | {"clients": []}}, "numeric port"),
                               ({"a": user | {"maxBytes": "1GB"}}, "maxBytes"),
                               ({"a": {"users": [{"name": "it's"}]}}, "name"),
                               ({"a": {"users": [{"name": "a", "password": "b"}]}}, "password")):
            with self.assertRaisesRegex(Refusal, named):
                render({"etcd": {"enabled": True, "tenants": tenants}})
        for values, named in (({"etcd": {"tenants": {"a": user}}}, "etcd.enabled"),
                              ({**ETCD, "kafka": {"enabled": True}}, "exclude each other"),
                              ({"settings": {"etcd-listener": "0.0.0.0:1"}}, "etcd-listener")):
            with self.assertRaisesRegex(Refusal, named):
                render(values)

    def test_a_missing_value_is_named(self) -> None:
        for values, named in (({"stopDelaySeconds": None}, "stopDelaySeconds"),
                              ({"networkPolicy": {"etcd": None}}, "networkPolicy.*etcd")):
            with self.assertRaisesRegex(Refusal, named):
                render(ETCD | values)

    def test_released_values_need_only_the_required_newer_ones(self) -> None:
        """`helm upgrade --reuse-values` replaces the chart's defaults with those of the installed release."""
        released = sorted(ROOT.glob("tests/released/*/helm-values.yaml"))
        self.assertTrue(released)
        copy = Path(shutil.copytree(CHART, self.work / "kvorum"))
        for path in released:
            shutil.copyfile(path, copy / "values.yaml")
            required = ["--set-json=stopDelaySeconds=5", '--set-json=networkPolicy.etcd=[{"podSelector": {}}]']
            manifests = render(ALL_PARTS | ALL_PODS, copy, "prod", *required)
            self.assertEqual(manifests, render(ALL_PARTS | ALL_PODS, release="prod"))
            self.assertEqual(names(manifests, "Service"),
                             ["prod", *(f"prod-{ordinal}" for ordinal in range(5)), "prod-controllers"])
            self.assertEqual(names(manifests, "PersistentVolumeClaim"), ["prod-backups"])
            self.assertEqual(names(manifests, "Pod"), ["rescue-claim"])
            closed = ETCD | {"networkPolicy": {"clients": []}}  # the released default is an explicit value here
            self.assertEqual(render(closed, copy, "kvorum", *required), render(closed))


if __name__ == "__main__":
    if not shutil.which("helm"):
        skip("helm is not installed")
    unittest.main()
