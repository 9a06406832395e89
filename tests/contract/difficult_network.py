"""gRPC servers that behave like a controller behind the networks of conditions.txt."""
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Iterator

import grpc

from scripted_controller import HEADER, RESPONSES, abort, v1

PUT_RESPONSE: bytes = RESPONSES["Put"].SerializeToString()


def _await_end(context: Any) -> None:
    ended = threading.Event()
    if context.add_callback(ended.set):
        ended.wait()


class Network(grpc.GenericRpcHandler):  # type: ignore[misc]
    """Serves each RPC for which a subclass has a method `serve_NAME`."""

    max_calls = 1000  # on one connection

    def __init__(self) -> None:
        options = [("grpc.so_reuseport", 0), ("grpc.max_concurrent_streams", self.max_calls)]
        self._server = grpc.server(ThreadPoolExecutor(32), [self], options=options)
        self.endpoints = f"127.0.0.1:{self._server.add_insecure_port('127.0.0.1:0')}"
        self._server.start()

    def service(self, details: Any) -> Any:
        handler = getattr(self, "serve_" + details.method.rpartition("/")[2].lower(), None)
        return handler and grpc.stream_stream_rpc_method_handler(handler)

    def complaint(self) -> str:
        """Returns what the client did wrong, or an empty string."""
        return ""

    def close(self) -> None:
        self._server.stop(None).wait()


class SlowLink(Network):
    """Answers only an attempt that has more than four seconds."""

    def serve_put(self, _: Iterator[bytes], context: Any) -> Iterator[bytes]:
        if context.time_remaining() > 4:
            yield PUT_RESPONSE
        else:
            _await_end(context)


class FullLink(Network):
    """Sheds puts until the watches have filled the connection."""

    max_calls = 4

    def __init__(self) -> None:
        self._watches: list[None] = []
        super().__init__()

    def serve_subscribe(self, _: Iterator[bytes], context: Any) -> Iterator[bytes]:
        self._watches.append(None)
        yield RESPONSES["Subscribe"].SerializeToString()
        _await_end(context)

    def serve_put(self, _: Iterator[bytes], context: Any) -> Iterator[bytes]:
        if len(self._watches) < self.max_calls:
            abort(context, "controller", "CLASS_SHED", "the watches are not open yet")
        yield PUT_RESPONSE


class BufferingProxy(Network):
    """Answers a pipeline only after its last message."""

    LATENCY_S = 0.05  # makes the puts overlap

    def __init__(self) -> None:
        self._pipelines: list[None] = []
        self._request_ids: list[str] = []
        super().__init__()

    def serve_put(self, requests: Iterator[bytes], _: Any) -> Iterator[bytes]:
        self._request_ids.append(v1.PutEntryRequest.FromString(next(requests)).options.request_id)
        time.sleep(self.LATENCY_S)
        yield PUT_RESPONSE

    def serve_write(self, requests: Iterator[bytes], _: Any) -> Iterator[bytes]:
        self._pipelines.append(None)
        writes = [write for request in requests for write in v1.WriteRequest.FromString(request).writes]
        self._request_ids.extend(write.put_entry.options.request_id for write in writes)
        results = [{"tag": write.tag, "put_entry": {"header": HEADER}} for write in writes]
        yield v1.WriteResponse(results=results).SerializeToString()

    def complaint(self) -> str:
        if len(self._pipelines) != 1:
            return f"{len(self._pipelines)} pipelines"
        return "" if len(set(self._request_ids)) == len(self._request_ids) else "writes that timed out"


NETWORKS: dict[str, type[Network]] = {"slow_link": SlowLink, "full_link": FullLink, "held_link": BufferingProxy}
