"""A real Kubernetes API server and controller manager, with a minimal node that runs the pods in Podman.

The node replaces the scheduler, kubelet, DNS and volume provisioner. It supports only what deploy/kubernetes uses, and
enforces neither network policies nor resource requests. Call harness.enter_network() first, because the ports and
addresses are fixed.
"""

import base64
import contextlib
import json
import os
import re
import secrets
import shutil
import socket
import ssl
import subprocess
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import Any

import containers

SERVER = "https://127.0.0.1:6443"
CORE = "/api/v1/namespaces/default"
DOMAIN = "default.svc.cluster.local"
SUBNET = "10.7.41"
CONTROLLERS = "statefulset,job,disruption,garbagecollector,serviceaccount,pvc-protection"
# There is no kubelet to serve `kubectl exec`, so it goes to Podman.
KUBECTL = """#!/bin/bash
[[ $1 == exec ]] || exec {kubectl} --kubeconfig {config} "$@"
shift
flags=()
[[ $1 != -i ]] || {{ flags=(-i) && shift; }}
pod=$1
while [[ $1 != -- ]]; do shift; done
exec podman exec "${{flags[@]}}" "{prefix}-$pod" "${{@:2}}"
"""

Resource = dict[str, Any]


class Missing(Exception):
    """A pod refers to an object that does not exist yet."""


def podman(*arguments: str, check: bool = True) -> str:
    done = subprocess.run(["podman", *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0 or not check, f"podman {arguments}: {done.stderr}"
    return done.stdout if check else done.stdout + done.stderr


class ControlPlane:
    def __init__(self, work: Path, stack: contextlib.ExitStack) -> None:
        self.work, self.stack, self.token = work, stack, secrets.token_hex()
        key, tokens, self.config = work / "accounts.key", work / "tokens.csv", work / "kubeconfig"
        subprocess.run(["openssl", "genrsa", "-out", key], check=True)
        tokens.write_text(f"{self.token},admin,admin,system:masters\n", encoding="utf-8")
        certificate = work / "pki/apiserver.crt"
        self.config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": SERVER, "certificate-authority": str(certificate)}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}), encoding="utf-8")
        self.start("etcd", f"--data-dir={work}/etcd")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--cert-dir={certificate.parent}",
                   "--bind-address=127.0.0.1", f"--advertise-address={SUBNET}.1", f"--token-auth-file={tokens}",
                   f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}",
                   "--service-account-issuer=test", "--service-cluster-ip-range=10.7.42.0/24")
        deadline = time.monotonic() + 120
        while True:
            with contextlib.suppress(OSError):
                handler = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=certificate))
                self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), handler)
                if self.call("GET", CORE):
                    break
            assert time.monotonic() < deadline, (work / "kube-apiserver.log").read_text(encoding="utf-8")[-2000:]
            time.sleep(0.2)
        self.start("kube-controller-manager", f"--kubeconfig={self.config}", f"--controllers={CONTROLLERS}",
                   "--leader-elect=false", "--secure-port=0")

    def start(self, *command: str) -> None:
        with (self.work / f"{command[0]}.log").open("wb") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, env={"PATH": os.environ["PATH"]})
        self.stack.callback(process.wait)
        self.stack.callback(process.kill)

    def call(self, method: str, path: str, body: Resource | None = None) -> Any:
        """Returns the response, or None if the object does not exist or has been replaced."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        request = urllib.request.Request(SERVER + path, json.dumps(body).encode() if body else None, method=method,
                                         headers={"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        try:
            with self.opener.open(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code in (404, 409):
                return None
            raise

    def get(self, kind: str, name: str) -> Any:
        if (found := self.call("GET", f"{CORE}/{kind}/{name}")) is None:
            raise Missing(name)
        return found


class Node:
    """Runs the pods of the namespace `default`. `images` maps the names in manifests to local images."""

    def __init__(self, api: ControlPlane, images: dict[str, str], stack: contextlib.ExitStack) -> None:
        self.api, self.images, self.work = api, images, api.work
        self.prefix = f"kvorum-pod-{os.getpid()}"
        self.addresses: dict[str, str] = {}  # by pod name
        self.names: dict[str, list[str]] = {}  # the DNS names of each pod
        self.running: set[str] = set()  # the pods that have a container
        (self.work / "hosts").touch()
        (self.work / "resolv.conf").write_text("options timeout:1 attempts:1\n", encoding="utf-8")
        podman("network", "create", "--disable-dns", f"--subnet={SUBNET}.0/24", self.prefix)
        stack.callback(podman, "network", "rm", "--force", "--time=0", self.prefix)
        containers.repeat(self.reconcile_all, stack)

    def write_kubectl(self, directory: Path) -> None:
        script = KUBECTL.format(kubectl=shutil.which("kubectl"), config=self.api.config, prefix=self.prefix)
        (directory / "kubectl").write_text(script, encoding="utf-8")
        (directory / "kubectl").chmod(0o755)

    def logs(self) -> str:
        return "".join(f"\n== {name}\n{podman('logs', '--tail=12', f'{self.prefix}-{name}', check=False)}"
                       for name in list(self.running))

    def reconcile_all(self) -> None:
        states = {found["Names"][0]: found for found in json.loads(podman("ps", "--all", "--format=json"))}
        for pod in self.api.call("GET", f"{CORE}/pods")["items"]:
            with contextlib.suppress(Missing):
                self.reconcile(pod, states.get(f"{self.prefix}-{pod['metadata']['name']}", {}))

    def reconcile(self, pod: Resource, state: Resource) -> None:
        name, uid = pod["metadata"]["name"], pod["metadata"]["uid"]
        path, container = f"{CORE}/pods/{name}", f"{self.prefix}-{name}"
        if "deletionTimestamp" in pod["metadata"]:
            if name in self.running:
                self.running.remove(name)
                # `sleep` ignores SIGTERM as process 1, so the pod's grace period is capped.
                podman("stop", f"--time={min(pod['spec']['terminationGracePeriodSeconds'], 10)}", container)
                podman("rm", "--volumes", container)
            self.api.call("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
        elif "nodeName" not in pod["spec"]:
            self.api.call("POST", f"{path}/binding", {"metadata": {"name": name}, "target": {"name": "local"}})
        elif name not in self.running:
            self.start(pod)
        elif state["State"] == "exited" and pod["spec"]["restartPolicy"] == "Always":
            podman("start", container)
        else:
            phase = "Running" if state["State"] != "exited" else "Failed" if state["ExitCode"] else "Succeeded"
            ready = {"type": "Ready", "status": str(phase == "Running" and self.is_ready(pod))}
            old = [{key: one[key] for key in ready} for one in pod["status"].get("conditions", [])]
            if phase != pod["status"]["phase"] or ready not in old:
                ready["lastTransitionTime"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
                self.api.call("PATCH", f"{path}/status", {"status": {"phase": phase, "conditions": [ready]}})

    def is_ready(self, pod: Resource) -> bool:
        [container] = pod["spec"]["containers"]
        if not (probe := container.get("readinessProbe")):
            return True
        check = probe.get("httpGet") or probe["tcpSocket"]
        port = {one["name"]: one["containerPort"] for one in container["ports"]}[check["port"]]
        address = self.addresses[pod["metadata"]["name"]]
        try:
            if "path" in check:
                self.api.opener.open(f"http://{address}:{port}{check['path']}", timeout=2).close()
            else:
                socket.create_connection((address, port), timeout=2).close()
        except OSError:
            return False
        return True

    def publish(self, pod: Resource) -> None:
        """Gives the pod an address and its DNS names. A service's name leads to all of its pods."""
        name, spec = pod["metadata"]["name"], pod["spec"]
        self.addresses.setdefault(name, f"{SUBNET}.{len(self.addresses) + 2}")
        short = [f"{name}.{spec['subdomain']}"] if "subdomain" in spec else []
        for service in self.api.call("GET", f"{CORE}/services")["items"]:
            selector = service["spec"].get("selector")
            if selector and selector.items() <= pod["metadata"].get("labels", {}).items():
                short.append(service["metadata"]["name"])
        self.names[name] = [*(one + end for one in short for end in (f".{DOMAIN}", ".default.svc", "")), name]
        lines = (f"{self.addresses[one]} {' '.join(names)}\n" for one, names in self.names.items())
        with (self.work / "hosts").open("r+", encoding="utf-8") as hosts:  # in place, because it is mounted
            hosts.write("127.0.0.1 localhost\n" + "".join(lines))

    def environment(self, pod: Resource, container: Resource) -> dict[str, str]:
        values: dict[str, str] = {}
        for variable in container.get("env", []):
            source = variable.get("valueFrom", {})
            if reference := source.get("configMapKeyRef"):
                value = self.api.get("configmaps", reference["name"])["data"][reference["key"]]
            elif reference := source.get("fieldRef"):
                [(field, label)] = re.findall(r"^metadata\.(\w+)(?:\['(.*)'\])?$", reference["fieldPath"])
                value = pod["metadata"][field][label] if label else pod["metadata"][field]
            else:
                value = re.sub(r"\$\((\w+)\)", lambda name: values.get(name[1], name[0]), variable["value"])
            values[variable["name"]] = value
        return values

    def volume(self, pod: Resource, volume: Resource) -> Path:
        """Returns a directory with the volume's contents, which belongs to the pod's fsGroup if it is new."""
        files, mode = {}, 0
        if claim := volume.get("persistentVolumeClaim"):
            directory = Path(self.work, self.api.get("persistentvolumeclaims", claim["claimName"])["metadata"]["uid"])
        else:
            directory = self.work / f"{pod['metadata']['uid']}-{volume['name']}"
            if source := volume.get("secret"):
                data = self.api.get("secrets", source["secretName"])["data"]
                files = {name: base64.b64decode(text).decode() for name, text in data.items()}
            else:
                source = volume["configMap"]
                files = self.api.get("configmaps", source["name"])["data"]
            mode = source["defaultMode"]
        if not directory.exists():
            group = pod["spec"]["securityContext"].get("fsGroup", 0)
            (directory / "lost+found").mkdir(parents=True, mode=0o700)
            os.chown(directory, 0, group)
            directory.chmod(0o2775)
            for name, text in files.items():
                (directory / name).write_text(text, encoding="utf-8")
                (directory / name).chmod(mode)
        return directory

    def start(self, pod: Resource) -> None:
        name, spec = pod["metadata"]["name"], pod["spec"]
        [container] = spec["containers"]
        flags = [f"--env={key}={value}" for key, value in self.environment(pod, container).items()]
        volumes = {volume["name"]: volume for volume in spec.get("volumes", [])}
        for mount in container.get("volumeMounts", []):
            if "projected" not in (volume := volumes[mount["name"]]):  # the service account's token
                access = "ro" if mount.get("readOnly") else "rw"
                flags.append(f"--volume={self.volume(pod, volume)}:{mount['mountPath']}:{access}")
        user = spec["securityContext"]
        flags.append(f"--user={user['runAsUser']}:{user.get('runAsGroup', 0)}")
        if "fsGroup" in user:
            flags.append(f"--group-add={user['fsGroup']}")
        if container.get("securityContext", {}).get("readOnlyRootFilesystem"):
            flags += ["--read-only", "--read-only-tmpfs=false"]
        self.publish(pod)
        podman("run", "--detach", "--pull=never", "--no-healthcheck", "--cap-drop=ALL", "--http-proxy=false",
               f"--name={self.prefix}-{name}", f"--hostname={name}", f"--network={self.prefix}",
               f"--ip={self.addresses[name]}", "--no-hosts", f"--volume={self.work}/hosts:/etc/hosts:ro",
               f"--volume={self.work}/resolv.conf:/etc/resolv.conf:ro", *flags,
               self.images[container["image"].split(":")[0]], *container.get("args", []))
        self.running.add(name)


def add_resource_types(api: ControlPlane, group: str, *kinds: str) -> None:
    """Lets the API server store the resources of an operator that does not run here. It does not validate them."""
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    for kind in kinds:
        plural = f"{kind.lower()}s"
        api.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
            "metadata": {"name": f"{plural}.{group}"},
            "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                     "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})


def issue_certificates(api: ControlPlane) -> None:
    """Does what cert-manager would do: creates the secret of each Certificate that has none."""
    certificates = api.call("GET", "/apis/cert-manager.io/v1/namespaces/default/certificates")["items"]
    for spec in sorted((one["spec"] for one in certificates), key=lambda spec: not spec.get("isCA")):
        if api.call("GET", f"{CORE}/secrets/{spec['secretName']}"):
            continue
        issuer = api.call("GET", f"/apis/cert-manager.io/v1/namespaces/default/issuers/{spec['issuerRef']['name']}")
        if issuer is None:
            continue
        own = Path(api.work, spec["secretName"])
        authority = Path(api.work, issuer["spec"]["ca"]["secretName"]) if "ca" in issuer["spec"] else own
        if authority != own and not Path(f"{authority}.crt").exists():
            continue
        flags = [] if authority == own else ["-CA", f"{authority}.crt", "-CAkey", f"{authority}.key"]
        if not spec.get("isCA"):
            usages = ",".join(usage.replace(" auth", "Auth") for usage in spec["usages"] if usage.endswith(" auth"))
            flags += ["-addext", "basicConstraints=critical,CA:FALSE", "-addext", f"extendedKeyUsage={usages}"]
        if "dnsNames" in spec:
            flags += ["-addext", "subjectAltName=" + ",".join(f"DNS:{name}" for name in spec["dnsNames"])]
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc",
                        "-subj", f"/CN={spec['commonName']}", "-keyout", f"{own}.key", "-out", f"{own}.crt", *flags],
                       check=True, capture_output=True)
        paths = {"tls.key": f"{own}.key", "tls.crt": f"{own}.crt", "ca.crt": f"{authority}.crt"}
        files = {name: Path(path).read_text(encoding="utf-8") for name, path in paths.items()}
        if spec["privateKey"].get("encoding") != "PKCS8":
            convert = ["openssl", "pkey", "-traditional", "-in", f"{own}.key"]
            files["tls.key"] = subprocess.check_output(convert, text=True)
        if {"type": "CombinedPEM"} in spec.get("additionalOutputFormats", []):
            files["tls-combined.pem"] = files["tls.key"] + files["tls.crt"]
        api.call("POST", f"{CORE}/secrets", {"metadata": {"name": spec["secretName"]}, "stringData": files})
