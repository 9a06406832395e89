"""Starts real processes for the Python tests, and waits for them. See ../README.md."""
import os
from pathlib import Path

from .controllers import CALL_TIMEOUT_S, Controllers, Quorum
from .dev_cluster import FREE_PORTS, dev_cluster
from .etcd import call_etcd
from .namespaces import enter_mounts, enter_network
from .processes import Process, run, try_run
from .relay import Relay
from .sandbox import Sandbox
from .waiting import say, wait_for

__all__ = ["CALL_TIMEOUT_S", "FREE_PORTS", "TOP", "USER_ENVIRONMENT", "Controllers", "Process", "Quorum", "Relay",
           "Sandbox", "call_etcd", "dev_cluster", "enter_mounts", "enter_network", "run", "say", "try_run", "wait_for"]

TOP = Path(__file__).resolve().parents[2]
# These variables are removed from the environment, because they can refer to the user's own cluster.
USER_ENVIRONMENT = {name: os.environ.pop(name) for name in list(os.environ) if name.startswith("KVORUM_")}
