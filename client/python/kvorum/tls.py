"""The files of mutual TLS."""
import contextlib
import os
import ssl
import time
from dataclasses import dataclass
from pathlib import Path

import grpc

LOOK_INTERVAL_S = 1.0


@dataclass(frozen=True)
class Tls:
    """The client's identity and trusted CAs. A named file overrides the one in `directory`."""

    directory: str | os.PathLike[str] = ""  # has tls.crt, tls.key and ca.crt
    certificate_file: str | os.PathLike[str] = ""
    key_file: str | os.PathLike[str] = ""
    authorities_file: str | os.PathLike[str] = ""
    server_name: str = ""  # the name to verify instead of the endpoint's host


class Credentials:
    """Caches gRPC credentials from the last valid files. Owned by Endpoints, on the loop only."""

    def __init__(self, tls: Tls) -> None:
        named = {"ca.crt": tls.authorities_file, "tls.key": tls.key_file, "tls.crt": tls.certificate_file}
        if not tls.directory and not all(named.values()):
            raise ValueError("Tls needs a directory, or all three files")
        self._paths = [Path(path or Path(tls.directory, name)).expanduser().absolute() for name, path in named.items()]
        self._contents: list[bytes] = []
        self._load()

    def current(self) -> grpc.ChannelCredentials:
        """Returns the credentials, which are the same object until the files change."""
        if time.monotonic() >= self._next_look:
            with contextlib.suppress(OSError, ValueError):  # they are being replaced, one after the other
                self._load()
        return self._credentials

    def _read(self) -> list[bytes]:
        return [path.read_bytes() for path in self._paths]

    def _load(self) -> None:
        self._next_look: float = time.monotonic() + LOOK_INTERVAL_S
        while (contents := self._read()) != self._contents:
            self._validate()
            if self._read() == contents:  # ssl takes paths only, and must have seen these bytes
                self._contents = contents
                self._credentials: grpc.ChannelCredentials = grpc.ssl_channel_credentials(*contents)

    def _validate(self) -> None:
        authorities, key, certificate = self._paths
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        try:
            context.load_verify_locations(authorities)
        except ssl.SSLError as error:
            raise ValueError(f"{authorities} has no certificate in PEM") from error
        try:
            context.load_cert_chain(certificate, key, password="")
        except ssl.SSLError as error:
            raise ValueError(f"{certificate} and {key} are not a certificate and its unencrypted key") from error
