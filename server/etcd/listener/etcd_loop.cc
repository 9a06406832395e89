#include "server/etcd/listener/etcd_loop.h"

#include "server/base/heartbeat.h"
#include "server/node/write_work.h"
#include "server/runtime/clock.h"

namespace kvorum::etcd {
namespace {

RequestClass ClassOf(Method method) {
  switch (method) {
    case Method::kPut:
    case Method::kDeleteRange:
    case Method::kTxn:
    case Method::kCompact:
    case Method::kLeaseGrant:
    case Method::kLeaseRevoke:
      return RequestClass::kWrite;
    case Method::kRange:
    case Method::kLeaseTimeToLive:
      return RequestClass::kRead;
    default:
      return RequestClass::kPatient;
  }
}

}  // namespace

EtcdLoop::EtcdLoop(const Parts& parts, size_t index, Random random)
    : parts_(parts), index_(index), front_(parts.shared, *this, *this, random) {}

void EtcdLoop::Start() {
  Post([this] {
    BeatOnTimer("kv-etcd", std::bind_front(&EtcdLoop::RunAfter, this));
    ports_.emplace(parts_.server, index_);
    front_.Start();
    Refresh();
  });
}

void EtcdLoop::BeginShutdown() {
  Post([this] { front_.BeginShutdown(); });
}

void EtcdLoop::Wake() {
  parts_.server.Post([this] { Adopt(parts_.board.Take(index_)); }, index_);
}

std::future<v1::DescribeTrafficResponse> EtcdLoop::AskTraffic(
    const v1::DescribeTrafficRequest& request) {
  const auto answer = std::make_shared<std::promise<v1::DescribeTrafficResponse>>();
  std::future<v1::DescribeTrafficResponse> future = answer->get_future();
  Post([this, answer, request] { answer->set_value(front_.DescribeTraffic(request)); });
  return future;
}

EtcdLoop::Report EtcdLoop::report() const {
  const MutexLock lock(mutex_);
  return report_;
}

// No request is handled between the two steps, because a connection that a port's former rules have
// identified must not reach that port's next tenant.
void EtcdLoop::Adopt(std::vector<Fact> facts) {
  if (facts.empty()) {
    return;
  }
  front_.OnFacts(std::move(facts));
  if (ports_.has_value()) {
    ports_->Update(front_.member());
  }
}

template <typename Handler>
void EtcdLoop::OnNode(Handler handle, bool may_borrow) {
  EventLoop::Turn turn = parts_.runner.ShareTurn(may_borrow);
  parts_.runner.Call(
      turn, Lane::kUrgent, [](const absl::Status&) {},
      [handle = std::move(handle)](Node& node, Now now, const auto&) mutable {
        handle(node, now);
      });
}

void EtcdLoop::Refresh() {
  RunAfter(std::chrono::seconds(1), [this] { Refresh(); });
  ports_->Retry();
  ports_->Update(front_.member());
  Report report{front_.DescribeTenants(), ports_->DescribeCaExpiries()};
  if (index_ == 0) {
    RefreshNode(report);
  }
  const MutexLock lock(mutex_);
  std::swap(report_, report);
}

void EtcdLoop::RefreshNode(const Report& report) {
  std::map<std::string, int64_t> ca_expiries_ms;
  for (const auto& [name, expiry] : report.ca_expiries) {
    ca_expiries_ms[name] = expiry.time_since_epoch() / std::chrono::milliseconds(1);
  }
  OnNode([this, ca_expiries_ms = std::move(ca_expiries_ms)](Node& node, Now) mutable {
    node.SetTenantCaExpiries(std::move(ca_expiries_ms));
    Voters voters;
    for (const auto& [id, voter] : node.core().voters().voters()) {
      voters.ids.push_back(id);
    }
    parts_.board.AddState(std::move(voters));
    parts_.board.AddState(SpareMemory{node.SpareMemory()});
    parts_.board.AddOutcome(index_, LeaderAccounts{node.TakeTenantAccounts()});
  });
}

void EtcdLoop::Write(std::vector<OutgoingWrite> writes) {
  std::vector<ForwardedWrite> forwarded;
  forwarded.reserve(writes.size());
  Work work;
  for (OutgoingWrite& write : writes) {
    work += work > tenants::kBorrowedTurnAllowance ? kNoWork : WorkOfForwarding(write.write);
    forwarded.push_back({std::move(write.write), std::move(write.is_cancelled),
                         [this, id = write.id](std::optional<v1::TenantWriteResult> result) {
                           parts_.board.AddOutcome(index_, WriteFinished{id, std::move(result)});
                         }});
  }
  OnNode([forwarded = std::move(forwarded)](
             Node& node, Now now) mutable { node.forwarder().Submit(now, std::move(forwarded)); },
         /*may_borrow=*/work <= tenants::kBorrowedTurnAllowance);
}

void EtcdLoop::SendBarrier(BarrierId id, v1::ReadBarrierRequest request) {
  OnNode([this, id, request = std::move(request)](Node& node, Now now) mutable {
    node.tenant_leases().AskLeader(now, std::move(request), [this, id](auto response) {
      parts_.board.AddOutcome(index_, BarrierFinished{id, std::move(response)});
    });
  });
}

Now EtcdLoop::ReadClock() { return kvorum::ReadClock(); }

void EtcdLoop::Post(std::function<void()> task) { parts_.server.Post(std::move(task), index_); }

void EtcdLoop::RunAfter(Duration delay, std::function<void()> task) {
  parts_.server.RunAfter(delay, std::move(task), index_);
}

void EtcdLoop::RunInBackground(std::function<bool()> work, std::function<void(bool)> done) {
  parts_.helpers.Submit(
      [this, work = std::move(work), done = std::move(done)](const absl::Status& admitted) mutable {
        Post([done = std::move(done), result = admitted.ok() && work()] { done(result); });
      });
}

void EtcdLoop::OnCallEnded(Method method, absl::StatusCode code, Duration elapsed) {
  parts_.observer.OnAnswered({LabelOf(method), code, ClassOf(method), elapsed});
}

}  // namespace kvorum::etcd
