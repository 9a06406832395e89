"""The node's connection to `kvorumctl node witness`, which ends the node's lease when the connection closes."""
import contextlib
import os
import socket
import threading
import zlib

from .outage import log

CHECK_INTERVAL_S = 1.0
MAX_PATH_BYTES = 107
NO_SIGPIPE = getattr(socket, "MSG_NOSIGNAL", 0)


class WitnessLink:
    """Tells the witness which lease to end. Only `run` blocks. Thread-safe.

    A forked child keeps its copy of the socket, because it may still work on a shard after its parent has died.
    """

    def __init__(self, path: str | os.PathLike[str], lease: float) -> None:
        self._path, self._lease_ms = os.fspath(path), round(lease * 1000)
        if "\0" in self._path or len(os.fsencode(self._path)) > MAX_PATH_BYTES:
            raise ValueError(f"witness is {self._path!r}; use a socket's path of at most {MAX_PATH_BYTES} bytes")
        self._closed = threading.Event()
        self._lock = threading.Lock()  # guards all below
        self._socket: socket.socket | None = None
        # A second descriptor of the socket. The garbage collector cannot close it, even when the interpreter exits.
        self._descriptor = -1
        self._line = self._unsent = b""
        self._has_warned = False

    def announce(self, cluster_id: str, broker_id: int, epoch: int) -> None:
        """Call it after each renewal. It writes only a new registration."""
        fingerprint = zlib.crc32(cluster_id.encode()) % (2**31 - 1)
        line = f"0 {fingerprint} 1\n{broker_id} {epoch} {self._lease_ms}\n".encode()
        with self._lock:
            if line != self._line:
                self._line = line
                self._unsent += line
                self._flush()

    def run(self) -> None:
        """Stays connected until `close`."""
        while True:
            self._check()
            if self._closed.wait(CHECK_INTERVAL_S):
                break
        with self._lock:
            self._disconnect()

    def close(self) -> None:
        """Lets the witness end the lease, so call it only after the last callback has returned."""
        self._closed.set()

    def _check(self) -> None:
        try:
            with self._lock:
                if self._has_witness_closed():
                    self._disconnect()
                if self._socket is None:
                    self._connect()
                self._flush()
            self._has_warned = False
        except OSError as error:
            if not self._has_warned:
                log.warning("cannot reach the witness at %s, so after a crash the partitions wait for the lease: %s",
                            self._path, error)
            self._has_warned = True

    def _has_witness_closed(self) -> bool:
        try:
            return self._socket is not None and not self._socket.recv(1)
        except OSError as error:
            return isinstance(error, ConnectionResetError)

    def _connect(self) -> None:
        self._socket, self._unsent = socket.socket(socket.AF_UNIX), self._line
        try:
            self._descriptor = os.dup(self._socket.fileno())
            self._socket.setblocking(False)
            self._socket.connect(self._path)
        except OSError:
            self._disconnect()
            raise

    def _flush(self) -> None:
        if self._socket is not None and self._unsent:
            with contextlib.suppress(OSError):  # the next check writes again, or finds the connection closed
                self._unsent = self._unsent[self._socket.send(self._unsent, NO_SIGPIPE):]

    def _disconnect(self) -> None:
        if self._socket is not None:
            self._socket.close()
        if self._descriptor >= 0:
            os.close(self._descriptor)
        self._socket, self._descriptor = None, -1
