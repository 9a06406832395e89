"""A minimal client for the flexible versions of Kafka's protocol, so that a test needs no JVM."""
import socket
import ssl
import struct
from typing import Any, Iterator

END = b"\0"  # of a structure without tagged fields


def varint(number: int) -> bytes:
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def text(value: str) -> bytes:
    return varint(len(value.encode()) + 1) + value.encode()


def array(*items: bytes) -> bytes:
    return varint(len(items) + 1) + b"".join(items)


def tags(*values: bytes) -> bytes:
    """Ends a structure with the tagged fields 0, 1 and so on."""
    return varint(len(values)) + b"".join(varint(tag) + varint(len(value)) + value for tag, value in enumerate(values))


def pack(layout: str, *values: object) -> bytes:
    return struct.pack(">" + layout, *values)


class Reader:
    def __init__(self, data: bytes) -> None:
        self._data, self._at = data, 0

    def take(self, size: int) -> bytes:
        self._at += size
        return self._data[self._at - size:self._at]

    def unpack(self, layout: str) -> tuple[Any, ...]:
        return struct.unpack(">" + layout, self.take(struct.calcsize(">" + layout)))

    def varint(self) -> int:
        byte = self.take(1)[0]
        return byte if byte < 128 else byte & 127 | self.varint() << 7

    def count(self) -> int:
        """Reads the length of an array or a string. Null counts as empty."""
        return max(0, self.varint() - 1)

    def text(self) -> str:
        return self.take(self.count()).decode()

    def tags(self) -> "dict[int, Reader]":
        return {self.varint(): Reader(self.take(self.varint())) for _ in range(self.varint())}


class Batch:
    """A record batch of the metadata log."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        start, _, self.epoch, self._attributes, last = struct.unpack_from(">qii5xhi", data)
        self.end, self._count = start + last + 1, last + 1

    def records(self) -> Iterator[tuple[int, Reader]]:
        """Yields the type and the fields of each metadata record."""
        for record in self._records(is_control=False):
            # The time, the offset, the lengths of the key and the value, the frame version, the type and its version.
            yield [record.varint() for _ in range(7)][5], record

    def control_records(self) -> Iterator[tuple[int, Reader]]:
        """Yields the type and the fields of each control record."""
        for record in self._records(is_control=True):
            for _ in range(3):  # the time, the offset and the length of the key
                record.varint()
            yield record.unpack("2xh")[0], Reader(record.take(record.varint() >> 1))

    def _records(self, is_control: bool) -> Iterator[Reader]:
        rest = Reader(self.data[61:])
        for _ in range(self._count if bool(self._attributes & 32) == is_control else 0):
            yield Reader(rest.take(rest.varint() >> 1)[1:])


def batches(data: bytes) -> Iterator[Batch]:
    """Ignores a partial batch at the end."""
    at = 0
    while at + 12 <= len(data) and (end := at + 12 + struct.unpack_from(">i", data, at + 8)[0]) <= len(data):
        yield Batch(data[at:end])
        at = end


class Client:
    """Keeps a connection to the address that it used last. Every failure raises OSError."""

    def __init__(self, tls: ssl.SSLContext | None, source: str = "") -> None:
        self._tls, self._source, self._address = tls, source, ""
        self._link = socket.socket()

    def close(self) -> None:
        self._link.close()
        self._address = ""

    def _receive(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (part := self._link.recv(size - len(data))):
                raise ConnectionError("closed by the peer")
            data += part
        return data

    def ask(self, address: str, key: int, version: int, body: bytes, is_flexible: bool = True) -> Reader:
        tags_size = int(is_flexible)
        try:
            if address != self._address:
                self.close()
                host, port = address.split(":")
                self._link = socket.create_connection((host, int(port)), timeout=10, source_address=(self._source, 0))
                if self._tls:
                    self._link = self._tls.wrap_socket(self._link, server_hostname=host)
                self._address = address
            request = pack("hhih", key, version, 0, -1) + END * tags_size + body
            self._link.sendall(pack("i", len(request)) + request)
            return Reader(self._receive(struct.unpack(">i", self._receive(4))[0])[4 + tags_size:])
        except OSError:
            self.close()
            raise
