#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"

// The interface between the gateway, which speaks gRPC and JSON, and the front, which implements
// etcd's semantics. Messages cross it as serialized protobuf. Both sides run on the same loop.
namespace kvorum::etcd {

// The methods that the front serves. The gateway refuses all others.
enum class Method {
  kRange,
  kRangeStream,
  kPut,
  kDeleteRange,
  kTxn,
  kCompact,
  kWatch,
  kLeaseGrant,
  kLeaseRevoke,
  kLeaseKeepAlive,
  kLeaseTimeToLive,
  kLeaseLeases,
  kMemberList,
  kAlarm,
  kStatus,
  kDefragment,
  kSnapshot,
  kAuthStatus,
  kAuthenticate,
  kAuthEnable,
  kAuthDisable,
  kUserAdd,
  kUserGet,
  kUserList,
  kUserDelete,
  kUserChangePassword,
  kUserGrantRole,
  kUserRevokeRole,
  kRoleAdd,
  kRoleGet,
  kRoleList,
  kRoleDelete,
  kRoleGrantPermission,
  kRoleRevokePermission,
  kLock,
  kUnlock,
  kCampaign,
  kProclaim,
  kLeader,
  kObserve,
  kResign,
  // A linearizable read of nothing, which needs no tenant. Its request and response are empty.
  kHealth,
};

// Returns the name of a method in metrics and logs, such as "etcd/LeaseGrant".
std::string_view LabelOf(Method method);

struct CallHead {
  Method method = Method::kHealth;
  std::string token = {};        // empty if the call has none
  std::string principal = {};    // of the client's certificate; empty if that names nobody
  std::string address = {};      // the client's host, without the port
  bool requires_leader = false;  // the call has the header "hasleader"
  int32_t port = 0;              // the tenant's own port, without the offset; 0 for the main one
  bool has_own_issuer = false;   // the certificate is from the client CA of that port's tenant
  // A pointer that the call's connection holds until it closes.
  std::weak_ptr<std::shared_ptr<const void>> attachment = {};
};

// The response side of one call. Its functions never call the Call before they return.
class CallSink {
 public:
  virtual ~CallSink() = default;

  // Queues a response, even if the sink is not writable.
  virtual void Send(std::string message) = 0;
  // Announces a response of `size` bytes, which then arrives through SendPart.
  virtual void BeginMessage(size_t size) = 0;
  // Queues the next part. It ends after a field, or after the length of a nested message. The
  // message ends when `size` bytes have arrived, and no other can be sent before that.
  virtual void SendPart(std::string part) = 0;
  // Returns false while too many bytes are unsent. Call::OnWritable follows when they have drained.
  virtual bool IsWritable() const = 0;
  // Ends the call after the queued responses. An error inside a message resets the stream.
  // Afterwards neither side calls the other.
  virtual void Finish(const absl::Status& status) = 0;
};

// The request side of one call. Any of its functions may use the sink, and may finish the call.
class Call {
 public:
  virtual ~Call() = default;

  // Announces that the gateway is about to buffer `size` bytes of the next request. It is repeated
  // with a larger size if the request grows. The call finishes if it cannot accept that size.
  virtual void OnMessageStart(size_t size) = 0;
  // Delivers a request. A method without a request stream gets exactly one.
  virtual void OnMessage(std::string_view message) = 0;
  virtual void OnHalfClose() = 0;
  virtual void OnWritable() = 0;
  // Reports that the client has gone or the gateway has ended the call. The sink is invalid.
  virtual void OnCancel() = 0;
};

class Service {
 public:
  virtual ~Service() = default;

  // Is called when input has arrived, before any of it is passed to Open or to a Call, and never
  // inside another function of this file. It may use and finish the sinks of open calls.
  virtual void BeforeInput() {}
  // Starts a call. Returns null if it has already finished `sink` with a refusal.
  virtual std::shared_ptr<Call> Open(CallHead head, CallSink& sink) = 0;
};

}  // namespace kvorum::etcd
