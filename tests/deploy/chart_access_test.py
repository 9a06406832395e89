#!/usr/bin/env python3
"""Checks the peers of port 7400, and the chart's checks of the live cluster. It needs only Helm."""
import json
import os
import re
import shutil
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from unittest import mock

import yaml
from chart_test import (ALL_PODS, CHART, ETCD, PASSWORD, ROOT, TRUSTED, UNTRUSTED_ETCD, Refusal, flags, names, peers,
                        pods, render)
from kubernetes_test import skip

HERE = {"podSelector": {"matchLabels": {"kvorum-client": "true"}}}
ANYWHERE = {"namespaceSelector": {}, **HERE}
TLS = {"tls": {"enabled": True}}
ANONYMOUS = {"etcd": {"enabled": True, "tenants": {"app": {"users": [{"name": "ANONYMOUS"}]}}}}
# The kinds that the API server knows, by their version.
KINDS = {"v1": ("Service", "PersistentVolumeClaim"), "apps/v1": ("StatefulSet",), "batch/v1": ("Job",),
         "policy/v1": ("PodDisruptionBudget",), "networking.k8s.io/v1": ("NetworkPolicy",),
         "cert-manager.io/v1": ("Certificate", "Issuer")}


class ApiServer(BaseHTTPRequestHandler):
    """Serves the server's `documents` by their paths, which is enough for Helm's lookups."""

    def do_GET(self):
        document = self.server.documents.get(self.path.split("?")[0])
        self.send_response(200 if document else 404)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(document or {}).encode())

    def log_message(self, *_):
        pass


def documents_of(manifests):
    """Returns what an API server would show after the manifests were applied."""
    groups = [{"name": version.split("/")[0], "versions": [{"groupVersion": version, "version": "v1"}]}
              for version in KINDS if version != "v1"]
    documents = {"/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0"}, "/api": {"versions": ["v1"]},
                 "/apis": {"groups": groups}}
    for version, kinds in KINDS.items():
        root = "/api/v1" if version == "v1" else f"/apis/{version}"
        documents[root] = {"groupVersion": version, "resources": [
            {"name": kind.lower(), "kind": kind, "namespaced": True, "verbs": ["get"]} for kind in kinds]}
        for each in (each for each in manifests if each["kind"] in kinds):
            documents[f"{root}/namespaces/default/{each['kind'].lower()}/{each['metadata']['name']}"] = each
    return documents


def clients(manifests):
    """Returns the peers of port 7400 other than the chart's own pods."""
    return [peer for peer in peers(manifests, "clients") if "app.kubernetes.io/name" not in json.dumps(peer)]


def explicit(*listed):
    return {"networkPolicy": {"clients": list(listed)}}


class ChartAccessTest(unittest.TestCase):
    def render_beside(self, live, values, release="kvorum"):
        """Renders the chart in a cluster that has the objects `live`."""
        with ThreadingHTTPServer(("127.0.0.1", 0), ApiServer) as server, tempfile.TemporaryDirectory() as home:
            server.documents = documents_of(live)
            threading.Thread(target=server.serve_forever, args=[0.01]).start()
            Path(home, "config").write_text(json.dumps({
                "clusters": [{"name": "a", "cluster": {"server": f"http://127.0.0.1:{server.server_port}"}}],
                "contexts": [{"name": "a", "context": {"cluster": "a"}}], "current-context": "a"}))
            self.enterContext(mock.patch.dict(os.environ, KUBECACHEDIR=home))
            try:
                return render(values, CHART, release, f"--kubeconfig={home}/config", "--dry-run=server",
                              "--disable-openapi-validation", "--take-ownership")
            finally:
                server.shutdown()

    def test_the_default_follows_tls_and_the_credentials(self):
        def settings(authorization, **more):
            return {"settings": {"trusted-network": True, "authorization": authorization, **more}}

        migrating = settings("off", **{"tls-mode": "allow"})
        for values, expected in (({}, [HERE]), (ANONYMOUS, [HERE]), (ETCD, []), (TLS, [ANYWHERE]),
                                 (TLS | UNTRUSTED_ETCD, [ANYWHERE]), (TLS | migrating, [HERE]),
                                 (TLS | ETCD | migrating, []), (TLS | ETCD | settings(False), []),
                                 (TLS | ETCD | settings("log"), [])):
            self.assertEqual(clients(render(values)), expected, values)

    def test_an_explicit_list_replaces_the_default(self):
        for values, expected in ((explicit(ANYWHERE), [ANYWHERE]), (TLS | explicit(HERE), [HERE]),
                                 (TLS | explicit(), []), (TLS | {"networkPolicy": {"clients": None}}, [])):
            self.assertEqual(clients(render(values)), expected, values)

    def test_only_the_operator_declares_the_network_trusted(self):
        for values in (UNTRUSTED_ETCD, explicit(), ANONYMOUS | explicit(),
                       TLS | UNTRUSTED_ETCD | {"settings": {"authorization": "log"}}):
            with self.assertRaisesRegex(Refusal, "enforces network policies, set settings.trusted-network=true"):
                render(values)
            self.assertIn("--trusted-network=true", flags(render(values | TRUSTED)))
        untrusted = {"settings": {"trusted-network": False}}
        for values in ({}, TLS | UNTRUSTED_ETCD | explicit(), explicit() | untrusted):
            pod = json.dumps(pods(render(values))["kvorumd"])
            self.assertNotRegex(pod, "TRUSTED_NETWORK|trusted-network=true")
        with self.assertRaisesRegex(Refusal, "trusted-network"):
            render(ETCD | untrusted)

    def test_the_charts_own_pods_always_pass(self):
        manifests = render(ALL_PODS | ETCD | explicit())
        for name in ("backup", "rescue", "setup"):
            labels = pods(manifests)[name]["metadata"]["labels"]
            self.assertIn({"podSelector": {"matchLabels": labels}}, peers(manifests, "clients"))

    def test_values_with_which_no_credential_could_be_stored_are_refused(self):
        for values in (explicit(HERE), {"networkPolicy": {"enabled": False}}):
            with self.assertRaisesRegex(Refusal, "tls.enabled.*everything that can reach.*trusted-network"):
                render(UNTRUSTED_ETCD | values)
        manifests = render(ETCD | explicit(HERE))
        self.assertEqual(clients(manifests), [HERE])

    def test_an_anonymous_tenant_is_not_opened_by_a_default(self):
        anonymous = {"name": "ANONYMOUS"}
        for tenant, key, value in (({"port": 2401, "users": [anonymous]}, "clients", [HERE]),
                                   ({"users": [anonymous, PASSWORD]}, "keepAnonymous", True),
                                   ({"users": [PASSWORD, anonymous], "keepAnonymous": False}, "keepAnonymous", True)):
            with self.assertRaisesRegex(Refusal, f"etcd.tenants.app.{key}"):
                render(TLS | {"etcd": {"enabled": True, "tenants": {"app": tenant}}})
            render(TLS | {"etcd": {"enabled": True, "tenants": {"app": tenant | {key: value}}}})

    def test_a_default_never_narrows_the_live_policy(self):
        for live, values, kept, default in ((explicit(ANYWHERE), {}, [ANYWHERE], [HERE]), ({}, ETCD, [HERE], [])):
            with self.assertRaises(Refusal) as refusal:
                self.render_beside(render(live), values)
            offered = re.findall(r"'networkPolicy.clients=(.*?)'", str(refusal.exception))
            self.assertEqual([json.loads(each) for each in offered], [kept, default], refusal.exception)
            self.assertEqual(clients(self.render_beside(render(live), values | explicit(*default))), default)

    def test_a_default_can_keep_or_widen_the_live_policy(self):
        for live, values in (({}, {}), ({}, TLS), (explicit(ANYWHERE), TLS), (ETCD, ETCD), (ETCD, {})):
            self.assertEqual(clients(self.render_beside(render(live), values)), clients(render(values)))
        self.assertEqual(clients(self.render_beside([], ETCD)), [])

    def test_the_claims_of_a_replaced_etcd_are_not_mounted(self):
        def claim(name, owner):
            return {"apiVersion": "v1", "kind": "PersistentVolumeClaim",
                    "metadata": {"name": name, "labels": {"app.kubernetes.io/name": owner}}}

        page = (ROOT / "docs/etcd/subchart.md").read_text().replace("REGISTRY", "localhost")
        values = yaml.safe_load(re.search(r"```yaml\n(kvorum:.*?)```", page, re.S)[1])["kvorum"]
        live = [claim("data-prod-etcd-0", "etcd"), claim("data-prod-kvorum-0", "prod-kvorum")]
        manifests = self.render_beside(live, values, "prod")
        self.assertEqual(names(manifests, "StatefulSet"), ["prod-kvorum"])
        self.assertIn("prod-etcd", names(manifests, "Service"))
        with self.assertRaisesRegex(Refusal, "data-prod-etcd-0 belongs to etcd.*nameOverride"):
            self.render_beside(live, ETCD | {"nameOverride": "etcd"}, "prod")


if __name__ == "__main__":
    if not shutil.which("helm"):
        skip("helm is not installed")
    unittest.main()
