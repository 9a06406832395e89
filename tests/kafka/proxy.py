"""A TCP proxy that a test can stop, restart and reset."""
import contextlib
import select
import socket
import struct
import threading
import time

from installation import KafkaSandbox


def split(address: str) -> tuple[str, int]:
    host, port = address.split(":")
    return host, int(port)


class Proxy:
    """Its port refuses connections until `start` is called."""

    def __init__(self, box: KafkaSandbox, address: str, target: str) -> None:
        self.address, self._target = address, target
        self.empty_connections = 0  # that the client closed without sending a byte
        self._listener: socket.socket | None = None
        self._clients: set[socket.socket] = set()
        box.callback(self.stop_listening)

    def start(self) -> None:
        self._listener = socket.create_server(split(self.address))
        threading.Thread(target=self._accept, args=(self._listener,), daemon=True).start()

    def stop_listening(self) -> None:
        if self._listener:
            self._listener.shutdown(socket.SHUT_RDWR)
            self._listener.close()
            self._listener = None

    def reset_connections(self, seconds_apart: float = 0) -> int:
        """Returns the number of connections."""
        clients = list(self._clients)
        for client in clients:
            with contextlib.suppress(OSError):
                client.shutdown(socket.SHUT_RD)  # ends _relay
            time.sleep(seconds_apart)
        return len(clients)

    def _accept(self, listener: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._relay, args=(listener.accept()[0],), daemon=True).start()

    def _relay(self, client: socket.socket) -> None:
        self._clients.add(client)
        with contextlib.suppress(OSError), client, socket.socket() as server:
            self.empty_connections += not client.recv(1, socket.MSG_PEEK)
            server.connect(split(self._target))
            for end in (client, server):
                end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # close with a reset
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([client, server], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    break
                (server if source is client else client).sendall(data)
        self._clients.discard(client)
