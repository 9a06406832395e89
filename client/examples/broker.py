#!/usr/bin/env python3
"""A small broker that registers, follows and acknowledges metadata, and shuts down gracefully."""
import argparse
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "python"))  # runs from a clone, without pip
try:
    import kvorum
except ImportError as error:
    print(f"grpcio and grpcio-tools are needed: {error}", file=sys.stderr)
    sys.exit(77)


def serve(client: kvorum.Client, broker_id: int, until: str, epoch_file: Path | None) -> None:
    epoch = -1

    def on_metadata(snapshot: kvorum.Snapshot) -> None:  # the commit is acknowledged when this returns
        nonlocal epoch
        if node.epoch not in (epoch, -1):
            epoch = node.epoch
            print(f"registered broker {broker_id} with epoch {epoch}", flush=True)
        position = snapshot.position
        print(f"applied {position.offset} epoch {position.epoch}: {len(snapshot.entries)} entries", flush=True)
        node.isr.admit_active_replicas()  # a real broker reports each follower that has its data
        if until in snapshot.entries:
            node.stop()

    previous_epoch = int(epoch_file.read_text() or -1) if epoch_file and epoch_file.exists() else -1
    node = kvorum.ReplicatedNode(client, id=broker_id, address="localhost:9092", on_metadata=on_metadata,
                                 previous_epoch=previous_epoch)
    node.run()
    if epoch_file:  # a real broker syncs its logs first
        epoch_file.write_text(str(node.epoch))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--id", type=int, required=True)
    parser.add_argument("--endpoints", default="localhost:7400")
    parser.add_argument("--tls-directory", default=os.environ.get("KVORUM_TLS_DIRECTORY", ""),
                        help="has tls.crt, tls.key and ca.crt; empty: plaintext")
    parser.add_argument("--until", default="", help="leave when this key is there")
    parser.add_argument("--epoch-file", type=Path, help="keeps the broker epoch after a graceful stop")
    parser.add_argument("--protos", help="has no effect: the package kvorum brings the schema")
    args = parser.parse_args()
    try:
        tls = kvorum.Tls(args.tls_directory) if args.tls_directory else None
        with kvorum.Client(args.endpoints, tls=tls) as client:
            serve(client, args.id, args.until, args.epoch_file)
    except (kvorum.Error, OSError, ValueError) as error:
        sys.exit(str(error))
