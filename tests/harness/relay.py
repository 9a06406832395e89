"""A network link that a test can cut."""
import contextlib
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor


class Relay(contextlib.ExitStack):
    """Forwards connections to `target` inside a `with` block. While `is_up` is clear, it delays all bytes."""

    def __init__(self, target: str, is_up: threading.Event) -> None:
        super().__init__()
        self._port, self._is_up = int(target.rpartition(":")[2]), is_up
        self.response_delay_s = 0.0  # latency on the way back; it can be set once
        self._server = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.callback(self._server.shutdown, socket.SHUT_RDWR)
        self.callback(is_up.set)
        self.address = f"127.0.0.1:{self._server.getsockname()[1]}"
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self._server.accept()[0],), daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self._port)) as server:
            responses = threading.Thread(target=self._pump, args=(server, client, True), daemon=True)
            responses.start()
            self._pump(client, server)
            responses.join()

    def _pump(self, source: socket.socket, destination: socket.socket, is_response: bool = False) -> None:
        def send_at(due: float, data: bytes) -> None:
            time.sleep(max(due - time.monotonic(), 0))
            destination.sendall(data)

        with contextlib.suppress(OSError), ThreadPoolExecutor(1) as delay_line:
            destination.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while (chunk := source.recv(1 << 16)) and self._is_up.wait():
                if is_response and self.response_delay_s:
                    delay_line.submit(send_at, time.monotonic() + self.response_delay_s, chunk)
                else:
                    destination.sendall(chunk)
        self._is_up.wait()
        with contextlib.suppress(OSError):
            destination.shutdown(socket.SHUT_RDWR)
