"""Installs a parent chart whose application uses Kvorum as its etcd, and then takes pods and a volume away."""
import json
import shutil
import subprocess
from pathlib import Path

from cluster import CONTROLLERS, MANUAL, Cluster
from harness import say, wait_for
from routine import await_rollout

VALUES = {"kvorum": {
    "fullnameOverride": "kvorum", "initialize": True, "image": {"repository": "localhost/kvorum", "tag": "test"},
    "settings": {"trusted-network": True},
    "etcd": {"enabled": True, "tenants": {"shop": {
        "serviceName": "{{ .Release.Name }}-etcd", "maxBytes": "16Mi",
        "users": [{"name": "shop", "passwordSecret": {"name": "{{ .Release.Name }}-etcd"}}]}}}}}
# Usage: CLIENT PATH REQUEST. It logs in, and prints the response of one call of etcd's JSON API.
CLIENT = """
import json, os, sys, urllib.request
def call(path, body, **headers):
    request = urllib.request.Request(f"http://prod-etcd:2379/v3/{path}", body.encode(), headers)
    return urllib.request.urlopen(request, timeout=10).read().decode()
login = json.dumps({"name": "shop", "password": os.environ["PASSWORD"]})
print(call(*sys.argv[1:], Authorization=json.loads(call("auth/authenticate", login))["token"]))
"""
# Opens five connections a second to the Services in its arguments until its input ends, and prints the failures.
CONNECT = """
import select, sys, urllib.request
while not select.select([sys.stdin], [], [], 0.2)[0]:
    for service in sys.argv[1:]:
        try:
            urllib.request.urlopen(f"http://{service}:2379/version", timeout=5).read()
        except OSError as error:
            print(service, error)
"""
# The application has no label for the network policy, and is ready only once it can read its tenant.
APPLICATION = """
apiVersion: v1
kind: Secret
metadata: {name: "{{ .Release.Name }}-etcd"}
stringData: {password: sesame}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop}
spec:
  selector: {matchLabels: {app.kubernetes.io/name: shop}}
  template:
    metadata: {labels: {app.kubernetes.io/name: shop}}
    spec:
      terminationGracePeriodSeconds: 1
      automountServiceAccountToken: false
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: shop
          image: localhost/visits:test
          command: [sleep, infinity]
          env: [{name: PASSWORD, valueFrom: {secretKeyRef: {name: "{{ .Release.Name }}-etcd", key: password}}}]
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          readinessProbe:
            exec: {command: [python3, -c, CLIENT, kv/range, '{"key": "YQ=="}']}
            timeoutSeconds: 20
"""


def write_parent_chart(folder: Path, kvorum_chart: Path) -> None:
    shutil.copytree(kvorum_chart, folder / "charts/kvorum")
    (folder / "templates").mkdir()
    (folder / "templates/shop.yaml").write_text(APPLICATION.replace("CLIENT", json.dumps(CLIENT)))
    (folder / "values.yaml").write_text(json.dumps(VALUES))
    (folder / "Chart.yaml").write_text(json.dumps({
        "apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": [{"name": "kvorum", "version": "*"}]}))


def subchart(cluster: Cluster) -> None:
    client = ["exec", "deployment/shop", "--", "python3", "-c", CLIENT]
    read = [*client, "kv/range", '{"key": "YQ=="}']

    def expect_service() -> None:
        """Checks that the key has kept its value and version, and then overwrites it."""
        cluster.await_voters(3)
        wait_for(lambda: cluster.succeeds(*read), "the application reads its tenant", interval=1)
        [key] = json.loads(cluster.kubectl(*read))["kvs"]
        assert (key["value"], int(key["version"])) == ("Yg==", len(writes)), key
        writes.append(cluster.kubectl(*client, "kv/put", '{"key": "YQ==", "value": "Yg=="}'))

    write_parent_chart(cluster.box.folder / "shop", cluster.box.folder / "deploy/helm/kvorum")
    cluster.shell.type_command("helm install prod ./shop --wait --timeout 8m")
    writes = [cluster.kubectl(*client, "kv/put", '{"key": "YQ==", "value": "Yg=="}')]
    assert not cluster.succeeds("exec", "deployment/shop", "--", "env", "PASSWORD=wrong", *read[3:])

    say("== delete all pods")
    cluster.kubectl("delete", "pods", CONTROLLERS, "--now")
    expect_service()

    say("== restart under new connections")
    with subprocess.Popen([*cluster.command, "exec", "-i", "deployment/shop", "--", "python3", "-c", CONNECT, "kvorum",
                           "prod-etcd"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as connecting:
        old_pods = cluster.pod_ids()
        cluster.kubectl("rollout", "restart", "statefulset/kvorum")
        await_rollout(cluster, old_pods)
        failures, _ = connecting.communicate()
    assert connecting.returncode == 0 and not failures, failures

    say("== lose a volume")
    cluster.follow(MANUAL["Replace a lost disk"])
    expect_service()

    say("== raise the tenant's limit")
    cluster.shell.type_command("helm upgrade prod ./shop --set kvorum.etcd.tenants.shop.maxBytes=32Mi "
                               "--wait --wait-for-jobs --timeout 8m")
    assert int(cluster.ctl("tenant", "describe", "shop")["limits"]["max_bytes"]) == 32 << 20
    assert not cluster.succeeds("get", "job/kvorum-init"), "an upgrade must not be able to create a cluster"
    expect_service()
