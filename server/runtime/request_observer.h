#pragma once

#include <cstdint>
#include <string_view>

#include "absl/status/status.h"
#include "server/base/time.h"

namespace kvorum {

// Groups requests whose latencies are comparable.
enum class RequestClass : uint8_t {
  kWrite,
  kRead,
  kSession,  // heartbeats and session renewals
  kPatient,  // waits by design, for example for brokers, so its latency is not meaningful
};

// The outcome of a request and the time from its arrival to its reply.
struct Answered {
  std::string_view method;  // such as "EntryService/Put"; never freed
  absl::StatusCode code = absl::StatusCode::kOk;
  RequestClass request_class = RequestClass::kPatient;
  Duration took{};
};

// Receives the outcomes of client requests. Implemented in observability; thread-safe.
class RequestObserver {
 public:
  virtual ~RequestObserver() = default;
  virtual void OnAnswered(const Answered& answered) = 0;
  // Reports the outcome of a long-lived call, whose duration is not measured.
  void OnReply(std::string_view method, absl::StatusCode code) {
    OnAnswered({.method = method, .code = code});
  }
  // Reports how long a request waited for the node loop. Only a sample of requests is reported.
  virtual void OnDequeued(Duration waited) = 0;
  // Reports a completed backup download, with the time of its metadata in Unix milliseconds.
  virtual void OnBackupDownloaded(int64_t /*made_ms*/) {}
};

}  // namespace kvorum
