#!/usr/bin/env python3
"""Checks the chart and the examples' manifests without a cluster. The types of npm's kubernetes-models
find misspelt fields, wrong values and wrong kinds.

Usage: kubernetes_test.py WORK_DIR     where the types are kept from one run to the next
Needs Helm and npm, and a registry that npm reaches the first time; else it is skipped (77).
"""
import copy
import json
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path
from typing import Any, ClassVar

import yaml

ROOT = Path(__file__).resolve().parents[2]
CHART = ROOT / "deploy/helm/kvorum"
TLS_PATCH = ROOT / "deploy/example-brokers/tls-patch.yaml"
ALL_PARTS = ("tls.enabled=true,kafka.enabled=true,backup.enabled=true,monitoring.podMonitor=true,"
             "monitoring.alerts=true,monitoring.labels.team=a,rescueClaim=data-kvorum-0")
OWN_CHOICES = (f"{ALL_PARTS},fullnameOverride=other,replicas=7,tls.existingSecrets.controller=a,"
               "tls.existingSecrets.admin=b,image.pullSecrets={c},storage.className=fast,nodeSelector.disk=ssd,"
               "tolerations[0].operator=Exists,priorityClassName=high,podLabels.a=b,podAnnotations.a=b,"
               "networkPolicy.clients=null,serviceAccount.create=true,serviceAccount.annotations.a=b,"
               "extraEnv[0].name=A,extraEnv[0].valueFrom.fieldRef.fieldPath=metadata.name,backup.podAnnotations.a=b,"
               "rescue.podAnnotations.a=b,rescue.extraEnv[0].name=A,global.imagePullSecrets[0].name=d")
ETCD_PARTS = ("initialize=true,tls.enabled=true,etcd.enabled=true,etcd.tenants.a.users[0].name=a,"
              "etcd.tenants.a.users[0].passwordSecret.name=b,etcd.tenants.a.serviceName=c,jobs.podAnnotations.a=b,"
              "etcd.tenants.a.port=2401")
SKIPPED = 77
TYPES = {"kubernetes-models": "5.1.0", "@kubernetes-models/prometheus-operator": "6.0.0",
         "@kubernetes-models/cert-manager": "6.0.0", "typescript": "5.9.3"}

Manifest = dict[str, Any]


def skip(why: str) -> None:
    print(f"skipped: {why}")
    sys.exit(SKIPPED)


def install_types(work: Path) -> None:
    """Installs the npm types, unless they are already installed."""
    wanted = {"private": True, "dependencies": TYPES}
    package = work / "package.json"
    if package.exists() and json.loads(package.read_text(encoding="utf-8")) == wanted:
        return
    work.mkdir(parents=True, exist_ok=True)
    package.write_text(json.dumps(wanted), encoding="utf-8")
    done = subprocess.run(["npm", "install", "--no-package-lock", "--no-audit", "--no-fund"], cwd=work,
                          capture_output=True, text=True, check=False)
    if done.returncode:
        package.unlink()
        skip(f"npm cannot install the types of Kubernetes: {done.stderr.strip()[-300:]}")


def helm(*words: str | Path) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(["helm", f"--kubeconfig={os.devnull}", *words], capture_output=True, text=True, check=False)


def render_chart(*flags: str) -> list[Manifest]:
    done = helm("template", "kvorum", CHART, "--namespace=default", *flags)
    assert done.returncode == 0, done.stderr
    return list(yaml.safe_load_all(done.stdout))


def type_of(manifest: Manifest) -> tuple[str, str]:
    version, kind = manifest["apiVersion"], manifest["kind"]
    package = "kubernetes-models"
    if version.startswith("monitoring.coreos.com/"):
        package = "@kubernetes-models/prometheus-operator"
    elif version.startswith("cert-manager.io/"):
        package = "@kubernetes-models/cert-manager"
    return f"{package}/{version}/{kind}", f"I{kind}"


def as_typescript(manifests: list[Manifest]) -> str:
    """Returns TypeScript that declares each manifest on its own line, as a constant of its kind's type."""
    lines = []
    for number, manifest in enumerate(manifests):
        module, name = type_of(manifest)
        lines.append(f'import {{ {name} as T{number} }} from "{module}"; '
                     f"export const m{number}: T{number} = {json.dumps(manifest)};")
    return "\n".join(lines)


def complaints(manifests: list[Manifest], work: Path) -> str:
    """Returns the type errors. The first number in each is the manifest's index, starting at 1."""
    (work / "manifests.ts").write_text(as_typescript(manifests), encoding="utf-8")
    done = subprocess.run(["node_modules/.bin/tsc", "--noEmit", "--strict", "--skipLibCheck", "--target", "es2022",
                           "--module", "nodenext", "manifests.ts"],
                          cwd=work, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


class KubernetesTest(unittest.TestCase):
    work: ClassVar[Path]
    rendered: ClassVar[dict[str, list[Manifest]]]

    @classmethod
    def setUpClass(cls) -> None:
        cls.rendered = {"chart": render_chart()}
        for name, values in {"all": ALL_PARTS, "five": f"{ALL_PARTS},replicas=5", "own": OWN_CHOICES,
                             "etcd": ETCD_PARTS}.items():
            cls.rendered[f"chart {name}"] = render_chart(f"--set={values}")
        cls.rendered["examples"] = [manifest for path in ROOT.glob("deploy/example-*/*.yaml") if path != TLS_PATCH
                                    for manifest in yaml.safe_load_all(path.read_text(encoding="utf-8"))]

    def find(self, folder: str, kind: str, name: str = "kvorum") -> Manifest:
        found = [manifest for manifest in self.rendered[folder]
                 if (manifest["kind"], manifest["metadata"]["name"]) == (kind, name)]
        self.assertEqual(len(found), 1, f"{folder}: {kind} {name}")
        return found[0]

    def test_every_field_is_known(self) -> None:
        manifests = [manifest for folder in self.rendered.values() for manifest in folder]
        self.assertEqual(complaints(manifests, self.work), "")

    def test_the_types_notice_a_misspelt_field(self) -> None:
        controllers = copy.deepcopy(self.find("chart", "StatefulSet"))
        controllers["spec"]["serviceNam"] = controllers["spec"].pop("serviceName")
        self.assertIn("serviceNam", complaints([controllers], self.work))

    def test_the_prometheus_rule_is_the_rules_file(self) -> None:
        rules = yaml.safe_load((ROOT / "deploy/prometheus/kvorum.rules.yaml").read_text(encoding="utf-8"))
        self.assertEqual(self.find("chart all", "PrometheusRule")["spec"], rules)

    def test_the_brokers_patch_is_valid_and_mounts_what_the_example_creates(self) -> None:
        brokers = copy.deepcopy(self.find("examples", "StatefulSet", "kafka"))
        brokers["spec"] |= yaml.safe_load(TLS_PATCH.read_text(encoding="utf-8"))["spec"]
        self.assertEqual(complaints([brokers], self.work), "")
        tls, client = brokers["spec"]["template"]["spec"]["volumes"]
        certificate = self.find("examples", "Certificate", "kafka-broker")["spec"]
        self.assertEqual(tls["secret"]["secretName"], certificate["secretName"])
        self.find("chart all", "Issuer", certificate["issuerRef"]["name"])
        self.find("examples", "ConfigMap", client["configMap"]["name"])

    def test_the_example_brokers_reach_the_kafka_port(self) -> None:
        pod = self.find("examples", "StatefulSet", "kafka")["spec"]["template"]
        brokers = {"podSelector": {"matchLabels": pod["metadata"]["labels"]}}
        self.assertIn({"from": [brokers], "ports": [{"port": "kafka"}]},
                      self.find("chart all", "NetworkPolicy")["spec"]["ingress"])
        variables = {each["name"]: each.get("value") for each in pod["spec"]["containers"][0]["env"]}
        for address in variables["KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS"].split(","):
            host, port = address.split(":")
            self.assertIn({"name": "kafka", "port": int(port), "appProtocol": "tcp"},
                          self.find("chart all", "Service", host)["spec"]["ports"])
            self.assertIn(host, self.find("chart all", "Certificate", "kvorum-controller")["spec"]["dnsNames"])

    def test_each_go_broker_has_its_own_service_and_certificate(self) -> None:
        brokers = self.find("examples", "StatefulSet", "broker")["spec"]
        [volume] = brokers["template"]["spec"]["volumes"]
        sources = volume["projected"]["sources"]
        self.assertEqual(len(sources), brokers["replicas"])
        for broker_id, source in enumerate(sources, brokers["ordinals"]["start"]):
            pod = f"broker-{broker_id}"
            certificate = self.find("examples", "Certificate", pod)["spec"]
            self.assertEqual((certificate["commonName"], certificate["secretName"]), (pod, source["secret"]["name"]))
            self.find("chart all", "Issuer", certificate["issuerRef"]["name"])
            self.assertEqual({item["key"]: item["path"] for item in source["secret"]["items"]},
                             {file: f"{pod}/{file}" for file in ("tls.crt", "tls.key", "ca.crt")})
            service = self.find("examples", "Service", pod)["spec"]
            self.assertEqual(service["selector"], {"statefulset.kubernetes.io/pod-name": pod})
            self.assertTrue(service["publishNotReadyAddresses"])

    def test_only_controllers_are_selected(self) -> None:
        labels = self.find("chart all", "StatefulSet")["spec"]["template"]["metadata"]["labels"]
        selectors = [self.find("chart all", "Service")["spec"]["selector"],
                     self.find("chart all", "Service", "kvorum-controllers")["spec"]["selector"],
                     self.find("chart all", "PodDisruptionBudget")["spec"]["selector"]["matchLabels"],
                     self.find("chart all", "NetworkPolicy")["spec"]["podSelector"]["matchLabels"],
                     self.find("chart all", "PodMonitor")["spec"]["selector"]["matchLabels"]]
        self.assertEqual(selectors, [labels] * len(selectors))
        others = self.find("chart etcd", "Job", "kvorum-init")["spec"]["template"]["metadata"]["labels"]
        self.assertFalse(labels.items() <= others.items())

    def test_the_budget_keeps_a_majority_after_kubectl_scale(self) -> None:
        budget = self.find("chart", "PodDisruptionBudget")["spec"]
        for replicas in (3, 5, 7):
            self.assertIn(replicas - budget["maxUnavailable"], range(replicas // 2 + 1, replicas))

    def test_each_pod_that_advertises_a_service_has_one_and_a_certificate_for_it(self) -> None:
        [container] = self.find("chart all", "StatefulSet")["spec"]["template"]["spec"]["containers"]
        self.assertEqual(container["readinessProbe"]["httpGet"]["path"], "/voterz")
        pods = [f"kvorum-{ordinal}" for ordinal in range(5)]
        self.assertIn({"name": "POD_SERVICES", "value": " ".join(pods)}, container["env"])
        names = self.find("chart all", "Certificate", "kvorum-controller")["spec"]["dnsNames"]
        for pod in pods:
            self.assertTrue(self.find("chart all", "Service", pod)["spec"]["publishNotReadyAddresses"])
            self.assertIn(f"{pod}.default.svc.cluster.local", names)

    def test_the_chart_passes_the_linter(self) -> None:
        for values in ("replicas=3", ALL_PARTS, OWN_CHOICES, ETCD_PARTS):
            done = helm("lint", "--strict", CHART, f"--set={values}")
            self.assertEqual(done.returncode, 0, done.stdout)

    def test_the_chart_depends_only_on_its_values(self) -> None:
        self.assertEqual(render_chart(f"--set={ALL_PARTS}", "--is-upgrade", "--no-hooks"), self.rendered["chart all"])
        for path in set(CHART.glob("templates/*")) - {CHART / "templates/live-checks.yaml"}:
            self.assertNotRegex(path.read_text(encoding="utf-8"), r"\blookup\b")

    def test_growing_the_chart_changes_only_the_number_of_replicas(self) -> None:
        self.assertEqual(json.dumps(self.rendered["chart all"]).replace('"replicas": 3', '"replicas": 5'),
                         json.dumps(self.rendered["chart five"]))

    def test_the_chart_keeps_the_released_immutable_fields_and_names(self) -> None:
        released = {
            "selector": {"matchLabels": {"app.kubernetes.io/name": "kvorum",
                                         "app.kubernetes.io/component": "controller"}},
            "serviceName": "kvorum-controllers", "podManagementPolicy": "Parallel",
            "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": {
                "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}}}]}
        spec = self.find("chart", "StatefulSet")["spec"]
        self.assertEqual({field: spec[field] for field in released}, released)
        names = self.find("chart all", "Certificate", "kvorum-controller")["spec"]["dnsNames"]
        self.assertLessEqual({"localhost", "kvorum", "kvorum.default", "kvorum.default.svc",
                              "kvorum-4.kvorum-controllers", "*.kvorum-controllers.default.svc.cluster.local"},
                             set(names))

    def test_the_chart_uses_existing_secrets_or_an_issuer(self) -> None:
        text = json.dumps(self.rendered["chart own"])
        self.assertEqual(set(re.findall(r'"secretName": "(.*?)"', text)), {"a", "b"})
        self.assertNotIn("cert-manager.io", text)
        issued = render_chart("--set=tls.enabled=true,tls.issuerRef.name=a", "--show-only=templates/certificates.yaml")
        self.assertEqual([manifest["spec"]["issuerRef"] for manifest in issued], [{"name": "a"}] * 2)

    def test_an_empty_list_of_peers_opens_no_port(self) -> None:
        [policy] = render_chart("--set-json=networkPolicy.clients=[]", "--set=settings.trusted-network=false",
                                "--show-only=templates/network.yaml")
        self.assertTrue(all(rule["from"] for rule in policy["spec"]["ingress"]), policy)

    def test_settings_become_flags(self) -> None:
        settings = {"max-topics": 20000000, "http-page": False, "super-users": "User:a;User:b,c", "removed": None}
        text = json.dumps(render_chart(f"--set-json=settings={json.dumps(settings)}"))
        self.assertIn('["statefulset", "--auto-join=true", "--http-page=false", "--max-topics=20000000", '
                      '"--super-users=User:a;User:b,c"]', text)

    def test_the_chart_names_a_bad_value(self) -> None:
        for values, named in (("replica=5", "replica"), ("replicas=4", "replicas"), ("tls.enable=true", "enable"),
                              ("storage.size=10GB", "size"), ("settings.node-id=1", "node-id"),
                              ("stopDelaySeconds=116", "terminationGracePeriodSeconds"),
                              ("tls.issuerRef.name=a", "tls.enabled"), ("fullnameOverride=a.b", "fullnameOverride"),
                              ("tls.enabled=true,tls.existingSecrets.controller=a", "admin")):
            done = helm("template", CHART, f"--set={values}")
            self.assertNotEqual(done.returncode, 0, values)
            self.assertIn(named, done.stderr)


def main() -> None:
    if not all(map(shutil.which, ("npm", "helm"))):
        skip("npm or helm is not installed")
    KubernetesTest.work = Path(sys.argv.pop(1))
    install_types(KubernetesTest.work)
    unittest.main()


if __name__ == "__main__":
    main()
