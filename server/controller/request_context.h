#pragma once

#include <memory>
#include <string>

#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/controller/cancellation.h"
#include "server/metadata/acls/budget_owner.h"
#include "server/metadata/acls/caller.h"

namespace kvorum {

// A Kafka client, as its mutation quota identifies it.
struct QuotaClient {
  std::string user;
  std::string client_id;
  bool is_strict = false;        // its request version has an error code for an exceeded quota
  int32_t throttle_time_ms = 0;  // the node loop sets it before it replies
};

// The properties of a request that are not in its message (Kafka: ControllerRequestContext). It is
// filled in on arrival and passed to the handler.
struct RequestContext {
  TimePoint deadline = kNever;  // when the caller stops waiting; kNever selects the default
  CallerPtr caller = nullptr;
  std::string address = std::string();  // the client's, without the port; needed if caller is null
  std::shared_ptr<Cancellation> cancellation = nullptr;  // null if nothing cancels the request
  std::shared_ptr<QuotaClient> quota_client = nullptr;   // null if no mutation quota applies
  bool may_run_in_place = true;  // on the caller's thread, if the node loop is idle
  // True if a follower forwards the request after NOT_CONTROLLER, and the caller has asked for that
  // because it cannot choose a controller.
  bool is_behind_proxy = false;
  // The gRPC name of the connection's other end. It is set only for HoldSession.
  std::string peer = std::string();
  TimePoint arrival{};                      // at the listener; zero if it was not measured
  std::string traceparent = std::string();  // the W3C header of that name, for the log

  // Returns the owner of the resources that the request holds. It borrows from this context.
  BudgetOwner owner() const { return BudgetOwnerOf(caller.get(), address); }
  // Loop thread only.
  bool is_cancelled() const { return cancellation != nullptr && cancellation->is_cancelled(); }
};

}  // namespace kvorum
