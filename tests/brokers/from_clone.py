"""Imports the Python client from this clone and provides shared test helpers.

The tests take BIN_DIR, followed by unittest's arguments.
"""
import os
import sys
from pathlib import Path

if not os.environ.get("USE_INSTALLED_KVORUM"):  # set by python_pypi_test.py
    sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "client/python"))
import kvorum  # noqa: E402
from kvorum import v1  # noqa: E402

BIN = Path(sys.argv.pop(1))


def registration(broker_id: int) -> v1.RegisterBrokerRequest:
    return v1.RegisterBrokerRequest(broker_id=broker_id, rack="süd", log_dirs=[bytes([broker_id]) * 16],
                                    endpoints=[v1.Endpoint(name="PLAINTEXT", host="localhost", port=9092)],
                                    features=[v1.SupportedFeature(name="colour", max_level=3)])


def put(client: kvorum.Client, key: str, namespace: str = "") -> v1.Position:
    return client.put_entry(v1.PutEntryRequest(namespace=namespace, key=key, value=b"v")).header.applied
