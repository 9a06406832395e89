"""A container of the example service that is killed for its memory, and one that is frozen."""
import json
from pathlib import Path
from typing import Any

from bad_releases import deployment
from cluster import MANUAL, Cluster
from harness import say, wait_for
from routine import start_service
from traffic import SERVICE, SHARDS, Traffic

WITNESSED_GAP_S = 2
LEASE_S = 9
# A node renews after a third of its lease, so two thirds remain when it is frozen. The renewal can be a second late.
SHORTEST_WAIT_S = LEASE_S * 2 / 3 - 1
LONGEST_WAIT_S = LEASE_S + 5
# Runs the example, which allocates twice its container's limit at SIGUSR1.
HUNGRY_RELEASE = """
import signal, sys
sys.path.insert(0, "/opt")
import sharded_service
signal.signal(signal.SIGUSR1, lambda *_: b"x" * (512 << 20))
sharded_service.main()
"""


def address_of(pod: Any) -> str:
    host = pod["status"]["podIP"]
    return f"[{host}]:8080" if ":" in host else f"{host}:8080"


def send_signal(cluster: Cluster, pod: Any, name: str) -> None:
    """Uses the witness's container, whose image has pgrep and kill."""
    inside = ["exec", "--namespace=visits", pod["metadata"]["name"], "--container=witness", "--"]
    [pid] = cluster.kubectl(*inside, "pgrep", "--exact", "python3").split()
    cluster.kubectl(*inside, "kill", f"-{name}", pid)


def time_takeover(traffic: Traffic, victim: Any, survivor: Any, signal_name: str) -> dict[str, float]:
    """Signals the victim's service, and returns the times of takeover.py in seconds since its last answer."""
    cluster, program = traffic.cluster, Path(__file__).with_name("takeover.py").read_text(encoding="utf-8")
    observer = cluster.box.spawn(
        *cluster.command, *traffic.python(program, str(SHARDS), address_of(victim), address_of(survivor)))
    observer.expect("^started$")
    send_signal(cluster, victim, signal_name)
    report = json.loads(observer.expect(r"^\{.*"))
    assert report.pop("shards") == SHARDS // 2, observer
    times = {event: round(time - report["last_answer"], 3) for event, time in report.items()}
    say(f"== after SIG{signal_name}: {times}")
    return times


def await_restart(cluster: Cluster, pod: Any) -> Any:
    """Returns how the pod's service had ended."""
    def last_end() -> Any:
        [status] = cluster.get("pod", "--namespace=visits", pod["metadata"]["name"])["status"]["containerStatuses"]
        return "running" in status["state"] and status["lastState"].get("terminated")
    return wait_for(last_end, "the container is restarted", interval=1)


def crashes(cluster: Cluster) -> None:
    cluster.follow(MANUAL["Install"])
    traffic = start_service(cluster)
    # A container's first process ignores SIGSTOP from inside, so the service must not be the first.
    container = {"name": "visits", "command": ["python3", "-c", HUNGRY_RELEASE]}
    patch = {"spec": {"template": {"spec": {"shareProcessNamespace": True, "containers": [container]}}}}
    deployment(cluster, "patch", f"--patch={json.dumps(patch)}")
    deployment(cluster, "rollout", "status", "--timeout=5m")
    traffic.await_even_shares(2)
    first, second = cluster.get("pods", *SERVICE)["items"]

    killed = time_takeover(traffic, first, second, "USR1")
    end = await_restart(cluster, first)
    say(f"== the container has ended with {end}")
    assert end["exitCode"] == 137, end  # the runtime can miss the kernel's event, and then omits OOMKilled
    traffic.await_even_shares(2)

    frozen = time_takeover(traffic, second, first, "STOP")
    send_signal(cluster, second, "CONT")
    assert killed["last_takeover"] - killed["exit"] <= WITNESSED_GAP_S, killed
    assert "exit" not in frozen, frozen
    assert SHORTEST_WAIT_S <= frozen["first_takeover"] <= frozen["last_takeover"] <= LONGEST_WAIT_S, frozen
    traffic.await_even_shares(2)
