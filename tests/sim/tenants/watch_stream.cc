#include "tests/sim/tenants/watch_stream.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "server/base/check.h"
#include "server/etcd/api/errors.h"
#include "server/metadata/tenants/keyspace.h"
#include "tests/sim/sim_process.h"
#include "tests/sim/tenants/request_draws.h"
#include "tests/sim/tenants/sim_etcd_loop.h"
#include "tests/sim/tenants/tenant_workload.h"

namespace kvorum::sim {
namespace {

class WatchStream final : public SimEtcdCall {
 public:
  explicit WatchStream(const Setup& setup)
      : SimEtcdCall(setup, etcd::Method::kWatch), is_slow_(random().OneIn(1, 3)) {}

  std::string Missing() const override {
    const bool is_behind = std::ranges::any_of(watches_, [this](const auto& entry) {
      const int64_t revision = view().revision().value();
      return EventsUpTo(entry.second, revision).events_size() > 0 ||
             CrossesJump(entry.second, revision);
    });
    return is_behind ? "a watch does not catch up with its member" : "";
  }

 private:
  static constexpr size_t kMaxWatches = 4;
  static constexpr int64_t kWholeStream = -1;

  struct Watch {
    etcdserverpb::WatchCreateRequest request;
    int64_t next = 0;  // the first revision that no response has covered
    // The member's number of gaps when the watch was last known to be current, or -1 if it lags.
    int current_at_gaps = -1;
  };

  const TenantTimeline& tenant() const { return *start().tenant; }
  const tenants::Keyspace& view() const { return *loop().ViewOf(TenantId(tenant().id)); }
  int gaps() const { return loop().GapsOf(TenantId(tenant().id)); }

  void OnOpened() override {
    Create();
    Act();
  }

  void Create() {
    etcdserverpb::WatchRequest request;
    *request.mutable_create_request() = RequestDraws(random(), tenant().newest()).DrawWatch();
    request.mutable_create_request()->set_watch_id(++last_id_);
    requested_[last_id_] = request.create_request();
    SendRequest(request);
  }

  void Act() {
    if (world().tenants->is_stopped()) {
      return;
    }
    After(DrawBetween(random(), {}, std::chrono::milliseconds(1500)), [this] { Act(); });
    etcdserverpb::WatchRequest request;
    const uint64_t percent = random().Below(100);
    if (percent < 40 && watches_.size() + requested_.size() < kMaxWatches) {
      Create();
    } else if (percent < 70) {
      request.mutable_progress_request();
      SendRequest(request);
    } else if (percent < 76) {
      request.mutable_cancel_request()->set_watch_id(random().Between(1, last_id_));
      SendRequest(request);
    } else if (percent < 78) {
      Abandon();
    } else {
      MaybeBlock();
    }
  }

  void MaybeBlock() {
    if (is_slow_ && !world().tenants->is_stopped() && random().OneIn(1, 4)) {
      world().log.Hit(Mark::kTenantWatchBlocked);
      Block(std::chrono::milliseconds(LogUniform(random(), 50, 12'000)));
    }
  }

  void OnResponse(const std::string& message) override {
    etcdserverpb::WatchResponse response;
    KVORUM_CHECK(response.ParseFromString(message) &&
                     response.header().revision() <= tenant().newest().revision,
                 "invariant 59 TenantWatch: a response is malformed or ahead of the log");
    if (world().log.printing()) {
      world().log.Line("{} sends to a watch of {}: {}", process().id(), tenant().name(),
                       response.ShortDebugString());
    }
    const int64_t id = response.watch_id();
    if (response.created()) {
      OnCreated(response);
    } else if (response.canceled()) {
      if (response.compact_revision() != 0) {
        CheckCompaction(FindWatch(id), response.compact_revision());
      }
      watches_.erase(id);
    } else if (id == kWholeStream) {
      for (auto& [each, watch] : watches_) {
        Cover(watch, response);
      }
    } else {
      Cover(FindWatch(id), response);
    }
    MaybeBlock();
  }

  Watch& FindWatch(int64_t id) {
    KVORUM_CHECK(watches_.contains(id), "invariant 59 TenantWatch: there is no watch {}", id);
    return watches_.at(id);
  }

  void OnCreated(const etcdserverpb::WatchResponse& response) {
    if (const absl::Status denial = ToStatus(etcd::Error::kPermissionDenied);
        response.cancel_reason() == etcd::CancelReasonOf(denial) &&
        CallChecker::IsRefusal(start(), denial)) {
      return;
    }
    const auto requested = requested_.extract(response.watch_id());
    KVORUM_CHECK(!requested.empty() && !response.canceled(),
                 "invariant 59 TenantWatch: a valid request is answered with {}",
                 response.ShortDebugString());
    const int64_t revision = response.header().revision();
    const int64_t first = requested.mapped().start_revision();
    const int64_t next = first == 0 ? revision + 1 : first;
    watches_[response.watch_id()] = {requested.mapped(), next, next > revision ? gaps() : -1};
  }

  // Returns the events that the watch has yet to get, up to the revision `last`.
  etcdserverpb::WatchResponse EventsUpTo(const Watch& watch, int64_t last) const {
    using Request = etcdserverpb::WatchCreateRequest;
    const Request& request = watch.request;
    etcdserverpb::WatchResponse found;
    for (auto at = tenant().events.lower_bound(watch.next);
         at != tenant().events.end() && at->first <= last; ++at) {
      for (const mvccpb::Event& event : at->second) {
        const auto filter = event.type() == mvccpb::Event::PUT ? Request::NOPUT : Request::NODELETE;
        if (IsInEtcdRange(event.kv().key(), request.key(), request.range_end()) &&
            std::ranges::count(request.filters(), filter) == 0) {
          mvccpb::Event& copy = *found.add_events() = event;
          if (!request.prev_kv()) {
            copy.clear_prev_kv();
          }
        }
      }
    }
    return found;
  }

  // A jump changes keys without events, so no watch may pass it.
  bool CrossesJump(const Watch& watch, int64_t last) const {
    const auto jump = tenant().jumps.upper_bound(watch.next);
    return jump != tenant().jumps.end() && *jump <= last;
  }

  // Checks a response with events or with progress, which both cover their header's revision.
  void Cover(Watch& watch, const etcdserverpb::WatchResponse& response) {
    const int64_t last = response.header().revision();
    const etcdserverpb::WatchResponse expected = EventsUpTo(watch, last);
    etcdserverpb::WatchResponse actual;
    *actual.mutable_events() = response.events();
    KVORUM_CHECK(
        actual.SerializeAsString() == expected.SerializeAsString() &&
            last >= std::max(watch.next - 1, watch.request.start_revision()) &&
            !CrossesJump(watch, last),
        "invariant 59 TenantWatch: {} covers the revisions {} to {} of {} for the watch {} "
        "with [{}] instead of [{}]",
        process().id(), watch.next, last, tenant().name(), watch.request.ShortDebugString(),
        actual.ShortDebugString(), expected.ShortDebugString());
    watch.next = last + 1;
    watch.current_at_gaps = tenants::Revision(last) == view().revision() ? gaps() : -1;
    world().log.Hit(actual.events().empty() ? Mark::kTenantWatchProgress
                                            : Mark::kTenantWatchEvents);
  }

  // A watch that was current may be cancelled only if it has lost an event, or if its member could
  // not tell.
  void CheckCompaction(const Watch& watch, int64_t compacted) const {
    if (watch.next > compacted + 1'000'000'000) {
      return;  // it resumes a history that a restore has discarded
    }
    const bool was_current = watch.current_at_gaps >= 0;
    const bool has_gap = was_current && watch.current_at_gaps != gaps();
    const bool has_lost_event = EventsUpTo(watch, (view().trimmed() - 1).value()).events_size() > 0;
    KVORUM_CHECK(watch.next < compacted && compacted <= tenant().newest().compacted &&
                     (!was_current || has_gap || has_lost_event),
                 "invariant 59 TenantWatch: {} cancels the watch {} at revision {} without need, "
                 "and names {}",
                 process().id(), watch.request.ShortDebugString(), watch.next, compacted);
    world().log.Hit(has_gap       ? Mark::kTenantWatchCancelledAtGap
                    : was_current ? Mark::kTenantWatchFellBehind
                                  : Mark::kTenantWatchCompacted);
  }

  void OnEnded(const absl::Status& status) override {
    KVORUM_CHECK(absl::IsCancelled(status) || status == ToStatus(etcd::Error::kTimeout) ||
                     CallChecker::IsRefusal(start(), status),
                 "invariant 59 TenantWatch: a stream ends with {}", Text(status));
  }

  const bool is_slow_;
  int64_t last_id_ = 0;
  std::map<int64_t, etcdserverpb::WatchCreateRequest> requested_;  // not yet created
  std::map<int64_t, Watch> watches_;
};

}  // namespace

std::shared_ptr<SimEtcdCall> MakeWatchStream(const SimEtcdCall::Setup& setup) {
  return std::make_shared<WatchStream>(setup);
}

}  // namespace kvorum::sim
