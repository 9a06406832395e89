#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include "etcd/rpc.pb.h"
#include "server/etcd/gateway/gateway.h"
#include "server/etcd/gateway/json_reader.h"
#include "server/etcd/gateway/json_writer.h"
#include "server/net/http/session.h"
#include "tests/unit/etcd/gateway/test_service.h"

namespace kvorum::fuzz {

// Sends `bytes` to a new session in pieces of `step` bytes, and then lets every time limit pass.
// TestService aborts if the gateway breaks its contract.
inline std::string EtcdSessionFault(std::string_view bytes, size_t step, bool is_http2) {
  constexpr size_t kMaxOutputBytes = size_t{1} << 20;  // the client then stops reading
  etcd::TestService service;
  etcd::Gateway gateway(service, /*max_request_bytes=*/1024);
  const http::Session::Context context{
      .handler = gateway, .limits = {.head_bytes = 1024}, .on_output = [] {}};
  auto session = is_http2 ? NewHttp2Session(context) : NewHttp1Session(context);
  std::string output;
  const auto read = [&] {
    for (std::string part = "?"; !part.empty() && output.size() < kMaxOutputBytes; output += part) {
      part.clear();
      session->Produce(part);
    }
  };
  if (is_http2) {
    session->Receive({"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0", 33});
  }
  for (size_t at = 0; at < bytes.size() && session->wants_input() && !session->is_done();
       at += step) {
    session->Receive(bytes.substr(at, step));
    read();
  }
  service.Release();
  if (bytes.size() % 2 == 1) {
    session->Shutdown();
  }
  for (int hours = 0; hours < 6 && !session->is_done(); ++hours) {
    session->Tick(TimePoint(std::chrono::hours(hours)));
    read();
  }
  if (!is_http2 && !output.empty() && !output.starts_with("HTTP/1.1 ")) {
    return "the response is not HTTP";
  }
  // HTTP/1.1 has no pings, so a call that waits keeps its connection.
  if (!session->is_done() && (is_http2 || service.open_calls == 0)) {
    return "a silent client keeps its connection";
  }
  session.reset();
  return service.open_calls == 0 ? "" : "a call outlives its connection";
}

// These check `bytes` as everything that a client sends to the etcd listener.
inline std::string EtcdHttp1Fault(std::string_view bytes) {
  const std::string fault = EtcdSessionFault(bytes, bytes.size(), /*is_http2=*/false);
  return fault.empty() ? EtcdSessionFault(bytes, 1 + bytes.size() / 17, /*is_http2=*/false) : fault;
}
// The preface and the first SETTINGS frame are implied.
inline std::string EtcdHttp2Fault(std::string_view bytes) {
  const std::string fault = EtcdSessionFault(bytes, bytes.size(), /*is_http2=*/true);
  return fault.empty() ? EtcdSessionFault(bytes, 1 + bytes.size() / 17, /*is_http2=*/true) : fault;
}

// Checks `bytes` as the JSON of a Txn. If the gateway accepts it, printing it must lose nothing.
inline std::string EtcdJsonFault(std::string_view bytes) {
  etcd::JsonSplitter splitter;
  const absl::StatusOr<std::string_view> json = splitter.Take(bytes);
  if (!json.ok() || json->empty() || splitter.is_inside()) {
    return "";
  }
  etcdserverpb::TxnRequest request;
  const absl::StatusOr<std::string> wire = etcd::JsonToWire(*json, request);
  if (!wire.ok()) {
    return "";
  }
  if (!request.ParseFromString(*wire)) {
    return "the converted request cannot be parsed";
  }
  std::string printed;
  etcd::JsonObjectWriter writer;
  writer.Begin(*request.GetDescriptor(), request.ByteSizeLong(), printed);
  if (!writer.Add(request.SerializeAsString(), printed)) {
    return "the converted request cannot be printed";
  }
  const absl::StatusOr<std::string> again = etcd::JsonToWire(printed, request);
  // The gateway encodes the fields in the order of the text, so their bytes are not compared.
  etcdserverpb::TxnRequest reread;
  const bool is_same = again.ok() && reread.ParseFromString(*again) &&
                       reread.SerializeAsString() == request.SerializeAsString() &&
                       wire->size() == request.ByteSizeLong();
  return is_same ? "" : "printing changes the request: " + printed;
}

}  // namespace kvorum::fuzz
