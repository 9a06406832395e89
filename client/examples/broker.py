#!/usr/bin/python3
"""A small broker that registers, follows and acknowledges metadata, and shuts down gracefully."""
import argparse
import os
import signal
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "python"))  # runs from a clone, without pip
try:
    import kvorum
    from kvorum import v1
except ImportError as error:
    print(f"python3-grpcio, python3-protobuf and protobuf-compiler are needed: {error}", file=sys.stderr)
    sys.exit(77)


def serve(client: kvorum.Client, broker_id: int, until: str) -> None:
    listener = v1.Endpoint(name="PLAINTEXT", host="localhost", port=9092)
    session = kvorum.BrokerSession(client, v1.RegisterBrokerRequest(broker_id=broker_id, endpoints=[listener]))
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: session.leave())
    epoch = -1
    with kvorum.Broker(session) as broker:
        for changes in broker:  # each is acknowledged when the body is done with it
            if session.epoch not in (epoch, -1):
                epoch = session.epoch
                print(f"registered broker {broker_id} with epoch {epoch}", flush=True)
            position, entries = changes.position, broker.snapshot().entries
            print(f"applied {position.offset} epoch {position.epoch}: {len(entries)} entries", flush=True)
            if until in entries:
                break


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--id", type=int, required=True)
    parser.add_argument("--endpoints", default="localhost:7400")
    parser.add_argument("--tls-directory", default=os.environ.get("KVORUM_TLS_DIRECTORY", ""),
                        help="has tls.crt, tls.key and ca.crt; empty: plaintext")
    parser.add_argument("--until", default="", help="leave when this key is there")
    parser.add_argument("--protos", help="has no effect: the package kvorum brings the schema")
    args = parser.parse_args()
    try:
        tls = kvorum.Tls(args.tls_directory) if args.tls_directory else None
        with kvorum.Client(args.endpoints, tls=tls) as client:
            serve(client, args.id, args.until)
    except (kvorum.Error, OSError, ValueError) as error:
        sys.exit(str(error))
