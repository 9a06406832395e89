"""Substitutes for cert-manager and the Prometheus operator, on a cluster that lacks them."""
import contextlib
import json
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from cluster import Cluster
from harness import run, say


def add_missing(cluster: Cluster, stack: contextlib.ExitStack) -> None:
    """Provides the substitutes until `stack` is closed."""
    add_resource_types(cluster, stack, "monitoring.coreos.com", "PodMonitor", "PrometheusRule")
    if add_resource_types(cluster, stack, "cert-manager.io", "Certificate", "Issuer"):
        say("the cluster has no cert-manager, so this test issues the certificates")
        stopping = threading.Event()
        issuing = stack.enter_context(ThreadPoolExecutor()).submit(keep_issuing, cluster, stopping)
        stack.callback(issuing.result)
        stack.callback(stopping.set)


def add_resource_types(cluster: Cluster, stack: contextlib.ExitStack, group: str, *kinds: str) -> bool:
    """Lets the API server store an operator's resources without validation. Returns False if it already knows them."""
    if f".{group}\n" in cluster.kubectl("get", "crd", "--output=name"):
        return False
    version = {"name": "v1", "served": True, "storage": True, "subresources": {"status": {}},
               "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}}
    for kind in kinds:
        plural = f"{kind.lower()}s"
        cluster.kubectl("create", "-f-", stdin=json.dumps({
            "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                     "versions": [version]}}))
        stack.callback(cluster.kubectl, "delete", f"crd/{plural}.{group}")
        cluster.kubectl("wait", "--for=condition=Established", f"crd/{plural}.{group}")
    return True


def keep_issuing(cluster: Cluster, stopping: threading.Event) -> None:
    watches = [cluster.box.spawn(*cluster.command, "get", kind, "--watch", "--output=name")
               for kind in ("certificates", "issuers", "secrets")]
    handled = 0
    while not stopping.wait(0.2):
        if (events := sum(len(watch.lines) for watch in watches)) != handled:
            handled = events
            reconcile(cluster)


def reconcile(cluster: Cluster) -> None:
    """Issues each certificate that has changed or has no secret."""
    items = cluster.get("certificates,issuers,secrets")["items"]
    found = {(item["kind"], item["metadata"]["name"]): item for item in items}
    for certificate in (item for item in items if item["kind"] == "Certificate"):
        spec, metadata = certificate["spec"], certificate["metadata"]
        ready = {"conditions": [{"type": "Ready", "status": "True", "observedGeneration": metadata["generation"]}]}
        has_secret = ("Secret", spec["secretName"]) in found
        issuer = found.get(("Issuer", spec["issuerRef"]["name"]))
        if issuer is None or (has_secret and certificate.get("status") == ready):
            continue
        authority = issuer["spec"].get("ca", spec)["secretName"]
        if "ca" in issuer["spec"] and ("Secret", authority) not in found:
            continue
        if not (has_secret and spec["privateKey"]["rotationPolicy"] == "Never"):
            files = issue(spec, cluster.box.folder / spec["secretName"], cluster.box.folder / authority)
            cluster.kubectl("apply", "-f-", stdin=json.dumps({
                "apiVersion": "v1", "kind": "Secret", "metadata": {"name": spec["secretName"]}, "stringData": files}))
        cluster.kubectl("patch", "certificate", metadata["name"], "--subresource=status", "--type=merge",
                        f"--patch={json.dumps({'status': ready})}")


def issue(spec: dict[str, Any], own: Path, authority: Path) -> dict[str, str]:
    """Returns the files of a certificate's secret. The paths are those of key pairs, without their suffixes."""
    flags = [] if authority == own else ["-CA", f"{authority}.crt", "-CAkey", f"{authority}.key"]
    if not spec.get("isCA"):
        usages = ",".join(usage.replace(" auth", "Auth") for usage in spec["usages"] if usage.endswith(" auth"))
        flags += ["-addext", "basicConstraints=critical,CA:FALSE", "-addext", f"extendedKeyUsage={usages}"]
    if "dnsNames" in spec:
        flags += ["-addext", "subjectAltName=" + ",".join(f"DNS:{name}" for name in spec["dnsNames"])]
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
        "-subj", f"/CN={spec['commonName']}", "-keyout", f"{own}.key", "-out", f"{own}.crt", *flags)
    paths = {"tls.key": f"{own}.key", "tls.crt": f"{own}.crt", "ca.crt": f"{authority}.crt"}
    files = {name: Path(path).read_text(encoding="utf-8") for name, path in paths.items()}
    if spec["privateKey"].get("encoding") != "PKCS8":
        files["tls.key"] = run("openssl", "pkey", "-traditional", "-in", f"{own}.key")
    if {"type": "CombinedPEM"} in spec.get("additionalOutputFormats", []):
        files["tls-combined.pem"] = files["tls.key"] + files["tls.crt"]
    return files
