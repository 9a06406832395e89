"""Calls etcd's JSON API, for tests that need no more of a client."""
import base64
import json
import ssl
import urllib.error
import urllib.request
from typing import Any

from .controllers import CALL_TIMEOUT_S


def call_etcd(address: str, path: str, token: str = "", tls: ssl.SSLContext | None = None, /,
              **fields: object) -> Any:
    """Returns the response, which has `message` if it is an error. Fields of the type bytes are encoded."""
    body = json.dumps(fields, default=lambda raw: base64.b64encode(raw).decode()).encode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                         *([urllib.request.HTTPSHandler(context=tls)] if tls else []))
    opener.addheaders = [("Authorization", token)] if token else []
    scheme = "https" if tls else "http"
    try:
        with opener.open(f"{scheme}://{address}/v3/{path}", body, CALL_TIMEOUT_S) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        return json.load(error)
