#pragma once

#include <grpcpp/support/status.h>

#include <cstdint>
#include <mutex>
#include <set>

#include "client/status.h"

namespace kvorum::client {

// Decides how calls, lock waits, sessions, streams and leases react to an error.
enum class Failure : uint8_t {
  kTransient,  // the same request can succeed later, or at another controller
  kOutdated,   // the caller's session, registration or position is no longer valid
  kRejected,   // this call has failed, but a later one can succeed
  kPermanent,  // the request, the permissions or a version must change first
};

Failure Classify(const CallError& error);

// Returns true for the codes that a broken connection cannot cause, so the request was not
// executed.
bool IsRefusal(grpc::StatusCode code);
bool IsRefusal(const grpc::Status& status);
bool IsDenial(const CallError& error);
bool IsTimeout(const CallError& error);

// Returns the status of a call that this client has ended at its deadline.
grpc::Status NoAnswerInTime();
// Converts the error of a write that may have been executed. The code is never UNAVAILABLE, which
// stock retry policies repeat.
CallError AsUnknownOutcome(CallError error);

// The methods that a controller has served, each identified by the type of its request. Owned by
// Endpoints. Thread-safe.
class ServedMethods {
 public:
  using Method = const google::protobuf::Descriptor*;

  void Add(Method method);
  // Parses the status of a failed call. A proxy's refusal of a served method becomes transient,
  // because a proxy can answer anything while it restarts.
  CallError Parse(Method method, const grpc::Status& status) const;

 private:
  mutable std::mutex mutex_;
  std::set<Method> served_;  // guarded by mutex_
};

}  // namespace kvorum::client
