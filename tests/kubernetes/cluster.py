"""Operates Kvorum on the Kubernetes cluster of an explicit kubeconfig, as a reader of the manual does."""
import contextlib
import json
import os
import shutil
import signal
import sys
from pathlib import Path
from typing import Any

from harness import TOP, Sandbox, run, say, try_run, wait_for

sys.path.insert(0, str(TOP / "tests/integration"))
import typed_manual  # noqa: E402

typed_manual.LONGEST_COMMAND_S = 600
read_runbooks = typed_manual.read_runbooks
MANUAL = read_runbooks("kubernetes")
LAYER = read_runbooks("kubernetes", "docs/kafka")
NAMESPACES = ("kvorum", "visits")
CONTROLLERS = "--selector=app.kubernetes.io/name=kvorum,app.kubernetes.io/component=controller"


class Cluster:
    """Uses the namespaces kvorum and visits, which must not exist, and deletes them when `stack` is closed."""

    def __init__(self, kubeconfig: Path, programs: Path, stack: contextlib.ExitStack) -> None:
        self.box = stack.enter_context(Sandbox())
        self.followed: list[typed_manual.Block] = []
        # The manual changes the context, so it gets a copy. It lies at the default path of the shell's own home.
        config = self.box.folder / ".kube/config"
        config.parent.mkdir(mode=0o700)
        config.write_text(run("kubectl", f"--kubeconfig={kubeconfig}", "config", "view", "--minify", "--flatten"))
        self.command = ["kubectl", f"--kubeconfig={config}", f"--cache-dir={config.parent}/cache"]
        existing = self.kubectl("get", "namespace", *NAMESPACES, "--ignore-not-found", "--output=name")
        assert not existing, f"use a cluster without {existing}"
        self.kubectl("create", "namespace", "kvorum")
        stack.callback(self.delete_namespaces)
        self.kubectl("label", "namespace", "kvorum", "pod-security.kubernetes.io/enforce=restricted")
        self.kubectl("config", "set-context", "--current", "--namespace=kvorum")
        shutil.copytree(TOP / "deploy", self.box.folder / "deploy")
        self.shell = typed_manual.Shell(str(self.box.folder), f"{programs}:{os.environ['PATH']}")
        stack.callback(os.killpg, self.shell.bash.pid, signal.SIGKILL)

    def delete_namespaces(self) -> None:
        # Without this, the last voters and any brokers would use their whole grace periods.
        self.kubectl("delete", "--namespace=kvorum", "statefulsets", "--all", "--cascade=orphan")
        self.kubectl("delete", "--namespace=kvorum", "pods", "--all", "--now", "--wait=false")
        self.kubectl("delete", "namespace", *NAMESPACES, "--ignore-not-found")

    def follow(self, blocks: list[typed_manual.Block], choices: dict[str, str] | None = None) -> str:
        """Runs blocks of a runbook, and returns their output. `choices` replaces the values that a reader chooses."""
        output = ""
        for block in blocks:
            self.followed.append(block)
            for command in block.commands:
                for written, chosen in ({"REGISTRY": "localhost", "VERSION": "test"} | (choices or {})).items():
                    command = command.replace(written, chosen)
                say("following the runbook")
                output += self.shell.type_command(command)
        return output

    def kubectl(self, *words: str, stdin: str = "") -> str:
        return str(run(*self.command, *words, input=stdin))

    def succeeds(self, *words: str) -> bool:
        return bool(try_run(*self.command, *words, input="").returncode == 0)

    def get(self, *words: str) -> Any:
        return json.loads(self.kubectl("get", "--output=json", *words))

    def ctl(self, *words: str, pod: int = 0) -> Any:
        return json.loads(self.kubectl("exec", f"kvorum-{pod}", "--", "kvorumctl", "--timeout=2m", "-ojson", *words))

    def pod_ids(self) -> set[str]:
        return {pod["metadata"]["uid"] for pod in self.get("pods", CONTROLLERS)["items"]}

    def await_voters(self, count: int) -> list[Any]:
        """Waits until the quorum is healthy with this many ready pods, and returns its voters."""
        for pod in range(count):
            wait_for(lambda: self.succeeds("exec", f"kvorum-{pod}", "--", "kvorumd", "check", "voter"), interval=1)
        self.kubectl("wait", f"--for=jsonpath={{.status.readyReplicas}}={count}", "statefulset/kvorum", "--timeout=5m")
        self.ctl("status", f"--until-tolerates={count // 2}")
        voters = list(self.ctl("quorum", "describe")["voters"])
        assert len(voters) == count, voters
        return voters

    def evict(self, pod: int) -> bool:
        """Evicts a pod as `kubectl drain` does. Returns False if the disruption budget forbids it."""
        body = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": f"kvorum-{pod}"}}
        done = try_run(*self.command, "create", f"--raw=/api/v1/namespaces/kvorum/pods/kvorum-{pod}/eviction", "-f-",
                       input=json.dumps(body))
        assert done.returncode == 0 or "disruption budget" in done.stderr, done.stderr
        return bool(done.returncode == 0)

    def print_diagnostics(self) -> None:
        for namespace in NAMESPACES:
            for words in ("get pods,pvc", "get events --field-selector=type=Warning",
                          "logs --selector=app.kubernetes.io/name --all-containers --prefix --tail=60 --ignore-errors"):
                print(try_run(*self.command, f"--namespace={namespace}", *words.split()).stdout, flush=True)
