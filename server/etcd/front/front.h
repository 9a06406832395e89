#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "kvorum/v1/diagnosis.pb.h"
#include "server/base/random.h"
#include "server/etcd/api/call.h"
#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

struct Context;
struct Member;
struct SharedContext;

// One tenant's activity on a loop or on the member, for the metrics.
struct TenantActivity {
  std::string name;
  int64_t calls = 0;
  int64_t refusals = 0;
  int64_t watches = 0;
  int64_t cancelled_watches = 0;
  // For how long this member has known the oldest revision in the history.
  Duration history_age = {};
  int64_t received_bytes = 0;
  int64_t sent_bytes = 0;
  int64_t work = 0;
  int64_t connections = 0;
};

// Implements etcd's semantics on the committed images and the results that the node passes to it.
// It is deterministic, and runs on one loop, which must not run its tasks once it is destroyed.
// A member has a front for each of its loops, and all of them must stop before any is destroyed.
class Front final : public Service {
 public:
  Front(SharedContext& shared, Backend& backend, Host& host, Random random);
  ~Front() override;
  Front(const Front&) = delete;
  Front& operator=(const Front&) = delete;

  // Starts the timer. Call it on the loop.
  void Start();
  // Says that the calls which end from now on were not given up by their clients.
  void BeginShutdown();

  std::shared_ptr<Call> Open(CallHead head, CallSink& sink) override;
  void OnFacts(std::vector<Fact> facts);

  const Member& member() const;
  std::vector<TenantActivity> DescribeTenants() const;
  v1::DescribeTrafficResponse DescribeTraffic(const v1::DescribeTrafficRequest& request) const;

 private:
  void Tick();
  void OnBarrier(const BarrierFinished& finished);
  void TrackRevisions(TimePoint now);

  const std::unique_ptr<Context> context_;
  bool was_stale_ = false;
};

}  // namespace kvorum::etcd
