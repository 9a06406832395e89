#!/usr/bin/python3
"""Answers GET /KEY on the one node that owns the key. Usage: sharded_service.py ID PORT"""
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
import kvorum


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        grant, owner = node.grant_of("shards", router.partition_for(self.path) or 0), router.address_for(self.path)
        self.send_response(200 if grant else 503 if owner in (None, address) else 307)
        self.send_header("Location", f"http://{owner or address}{self.path}")
        self.end_headers()
        self.wfile.write(f"node {node_id} serves {grant}\n".encode() if grant else b"")


node_id, port = map(int, sys.argv[1:])
address, tls = f"127.0.0.1:{port}", os.environ.get("KVORUM_TLS_DIRECTORY")
client = kvorum.Client(os.environ.get("KVORUM_ENDPOINTS", "localhost:7400"), tls=kvorum.Tls(tls) if tls else None)
node = kvorum.Node(client, id=node_id, address=address, topics=["shards"])
with client, kvorum.Router(client, "shards") as router:
    threading.Thread(target=ThreadingHTTPServer(("127.0.0.1", port), Handler).serve_forever, daemon=True).start()
    node.run()
