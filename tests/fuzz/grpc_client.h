#pragma once

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <string_view>

#include "server/net/http/grpc_client_session.h"

namespace kvorum::fuzz {

// Gives `bytes` in pieces of `step` bytes to a client with three open calls. The last request
// exceeds the first window, and the second call is cancelled after half of the bytes.
inline std::string GrpcSessionFault(std::string_view bytes, size_t step) {
  constexpr size_t kMaxMessageBytes = 1024;
  std::map<uint64_t, int> reports;
  std::string fault;
  const auto session = http::GrpcClientSession::Create(
      {.authority = "peer:7401",
       .max_message_bytes = kMaxMessageBytes,
       .on_output = [] {},
       .on_response =
           [&](uint64_t call, const absl::StatusOr<std::string>& response) {
             const auto is_printable = [](char c) { return c >= ' ' && c <= '~'; };
             if (++reports[call] > 1) {
               fault = "a call is reported twice, or after its cancellation";
             } else if (response.ok() && response->size() > kMaxMessageBytes) {
               fault = "a response exceeds the limit";
             } else if (!std::ranges::all_of(response.status().message(), is_printable)) {
               fault = "an error cannot be logged as text";
             }
           }});
  const auto send = [&] {
    for (std::string out = "?"; !out.empty();) {
      out.clear();
      session->Produce(out);
    }
  };
  session->Start(1, "/a/b", "request");
  const int32_t second = session->Start(2, "/a/b", "");
  session->Start(3, "/a/b", std::string(100'000, 'x'));
  send();
  session->Receive({"\0\0\0\x04\0\0\0\0\0", 9});
  for (size_t at = 0; at < bytes.size() && !session->is_done(); at += step) {
    if (at > bytes.size() / 2) {
      session->Cancel(second);
      reports[2] = 1;
    }
    session->Receive(bytes.substr(at, step));
    send();
  }
  if (session->accepts_calls()) {
    session->Start(4, "/a/b", "later");
  }
  for (int hours = 0; hours < 3; ++hours) {
    session->Tick(TimePoint(std::chrono::hours(hours)));
    send();
  }
  return session->is_done() ? fault : "a silent server keeps its connection";
}

// Checks `bytes` as everything that another controller sends after its first SETTINGS frame.
inline std::string GrpcClientFault(std::string_view bytes) {
  const std::string fault = GrpcSessionFault(bytes, bytes.size());
  return fault.empty() ? GrpcSessionFault(bytes, 1 + bytes.size() / 17) : fault;
}

}  // namespace kvorum::fuzz
