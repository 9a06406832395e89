"""A network link that a test can cut, delay and reset."""
import contextlib
import socket
import struct
import threading
import time
from concurrent.futures import ThreadPoolExecutor


def loopback(address: str) -> tuple[str, int]:
    return "127.0.0.1", int(address.rpartition(":")[2])


class Relay(contextlib.ExitStack):
    """Forwards connections to `target` inside a `with` block. While `is_up` is clear, it delays all bytes."""

    def __init__(self, target: str, is_up: threading.Event | None = None, address: str = "127.0.0.1:0") -> None:
        """To listen again after `stop_listening`, pass an `address` that the sandbox has reserved."""
        super().__init__()
        self.address, self._target, self._is_up = address, target, is_up or threading.Event()
        if is_up is None:
            self._is_up.set()
        self.response_delay_s = 0.0  # latency on the way back; it can be set once
        self.empty_connections = 0  # that the client closed without sending a byte
        # If this is a list, it gets the requests and the responses of each later connection.
        self.recordings: list[tuple[bytearray, bytearray]] | None = None
        self._connections: dict[socket.socket, socket.socket] = {}  # from the client's end to the target's
        self.listen()
        self.callback(self.stop_listening)
        self.callback(self._is_up.set)

    def listen(self) -> None:
        self._server = socket.create_server(loopback(self.address))
        self.address = f"127.0.0.1:{self._server.getsockname()[1]}"
        threading.Thread(target=self._accept, args=(self._server,), daemon=True).start()

    def stop_listening(self) -> None:
        """Refuses new connections, and keeps the open ones."""
        with contextlib.suppress(OSError):
            self._server.shutdown(socket.SHUT_RDWR)
        self._server.close()

    def reset_connections(self, seconds_apart: float = 0) -> int:
        """Sends a TCP reset to both ends of each connection, and returns the number of connections."""
        connections = list(self._connections.items())
        for client, server in connections:
            self._connections.pop(client, None)
            with contextlib.suppress(OSError):
                for end in (client, server):
                    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                client.shutdown(socket.SHUT_RD)  # ends the pumps
            time.sleep(seconds_apart)
        return len(connections)

    def _accept(self, listener: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(listener.accept()[0],), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with client, contextlib.suppress(OSError), socket.socket() as server:
            self._connections[client] = server
            if not client.recv(1, socket.MSG_PEEK):
                self.empty_connections += 1
            server.connect(loopback(self._target))
            sent, received = bytearray(), bytearray()
            if self.recordings is not None:
                self.recordings.append((sent, received))
            responses = threading.Thread(target=self._pump, args=(server, client, received, True), daemon=True)
            responses.start()
            self._pump(client, server, sent)
            responses.join()
        self._connections.pop(client, None)

    def _pump(self, source: socket.socket, destination: socket.socket, recording: bytearray,
              is_response: bool = False) -> None:
        def send_at(due: float, data: bytes) -> None:
            time.sleep(max(due - time.monotonic(), 0))
            destination.sendall(data)

        with contextlib.suppress(OSError), ThreadPoolExecutor(1) as delay_line:
            destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (chunk := source.recv(1 << 16)) and self._is_up.wait():
                if self.recordings is not None:
                    recording += chunk
                if is_response and self.response_delay_s:
                    delay_line.submit(send_at, time.monotonic() + self.response_delay_s, chunk)
                else:
                    destination.sendall(chunk)
        self._is_up.wait()
        is_reset = (destination if is_response else source) not in self._connections
        with contextlib.suppress(OSError):
            destination.shutdown(socket.SHUT_RD if is_reset else socket.SHUT_RDWR)  # no FIN may precede a reset
