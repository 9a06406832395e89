#include "server/etcd/listener/etcd_listener.h"

#include <algorithm>
#include <functional>
#include <future>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "server/base/heartbeat.h"
#include "server/base/mutex.h"
#include "server/base/status_macros.h"
#include "server/base/worker_pool.h"
#include "server/etcd/listener/port_opener.h"
#include "server/node/write_weight.h"
#include "server/runtime/await.h"
#include "server/runtime/clock.h"

namespace kvorum::etcd {
namespace {

// A turn of the node with more writes than this is too long to run on the etcd loop.
constexpr size_t kMaxWeightOnLoop = size_t{128} << 10;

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

class EtcdListener::Loop final : public CommitListener, private Backend, private Host {
 public:
  Loop(FrontConfig config, const Server::Options& options, NodeRunner& runner,
       RequestObserver& observer, uint64_t seed)
      : runner_(runner),
        observer_(observer),
        server_(options),
        front_(std::move(config), *this, *this, Random(seed)) {}
  ~Loop() override { Stop(); }

  absl::Status Listen(const std::string& address) {
    KVORUM_RETURN_IF_ERROR(server_.Listen(address, front_));
    server_.Post([this] {
      BeatOnTimer("kv-etcd", std::bind_front(&Server::RunAfter, &server_));
      ports_.emplace(server_);
      front_.Start();
      Refresh();
    });
    return absl::OkStatus();
  }

  void Stop() {
    server_.Post([this] { front_.BeginShutdown(); });
    server_.Stop();
    helpers_.Stop();
  }

  Numbers numbers() const {
    const MutexLock lock(mutex_);
    return {server_.numbers(), activity_, ca_expiries_};
  }

  std::future<v1::DescribeTrafficResponse> AskTraffic(const v1::DescribeTrafficRequest& request) {
    const auto answer = std::make_shared<std::promise<v1::DescribeTrafficResponse>>();
    std::future<v1::DescribeTrafficResponse> future = answer->get_future();
    server_.Post([this, answer, request] { answer->set_value(front_.DescribeTraffic(request)); });
    return future;
  }

  // CommitListener, on the node loop.
  void OnCommit(publish::CommittedUpdate /*update*/) override {}
  void OnImage(std::shared_ptr<const MetadataImage> image) override {
    facts_.emplace_back(CommittedView::Of(*image));
  }
  void OnLeader(publish::LeaderView leader) override { facts_.emplace_back(std::move(leader)); }
  void OnFreshness(publish::Freshness freshness) override { facts_.emplace_back(freshness); }
  void Flush() override {
    if (facts_.empty()) {
      return;
    }
    bool is_posted = false;
    {
      const MutexLock lock(mutex_);
      is_posted = !flushed_.empty();
      std::ranges::move(facts_, std::back_inserter(flushed_));
    }
    facts_.clear();
    if (!is_posted) {
      server_.Post([this] {
        front_.OnFacts(TakeFacts());
        if (ports_.has_value()) {
          ports_->Update(front_.member());
        }
      });
    }
  }

 private:
  std::vector<Fact> TakeFacts() {
    const MutexLock lock(mutex_);
    return std::exchange(flushed_, {});
  }

  // Runs `handle(node, now)` on the node loop. The node refuses that only after Stop.
  template <typename Handler>
  void OnNode(Handler handle, bool may_borrow = true) {
    EventLoop::Turn turn = runner_.ShareTurn(may_borrow);
    runner_.Call(
        turn, Lane::kUrgent, [](const absl::Status&) {},
        [handle = std::move(handle)](Node& node, Now now, const auto&) mutable {
          handle(node, now);
        });
  }

  void Refresh() {
    RunAfter(std::chrono::seconds(1), [this] { Refresh(); });
    auto ca_expiries = ports_->DescribeCaExpiries();
    std::map<std::string, int64_t> ca_expiries_ms;
    for (const auto& [name, expiry] : ca_expiries) {
      ca_expiries_ms[name] = expiry.time_since_epoch() / std::chrono::milliseconds(1);
    }
    OnNode([this, ca_expiries_ms = std::move(ca_expiries_ms)](Node& node, Now) mutable {
      node.SetTenantCaExpiries(std::move(ca_expiries_ms));
      Voters voters;
      for (const auto& [id, voter] : node.core().voters().voters()) {
        voters.ids.push_back(id);
      }
      facts_.emplace_back(std::move(voters));
      facts_.emplace_back(SpareMemory{node.SpareMemory()});
    });
    ports_->Retry();
    ports_->Update(front_.member());
    std::vector<TenantActivity> activity = front_.DescribeTenants();
    const MutexLock lock(mutex_);
    activity_.swap(activity);
    ca_expiries_.swap(ca_expiries);
  }

  // Backend
  void Write(std::vector<OutgoingWrite> writes) override {
    std::vector<ForwardedWrite> forwarded;
    forwarded.reserve(writes.size());
    size_t weight = 0;
    for (OutgoingWrite& write : writes) {
      weight += weight > kMaxWeightOnLoop ? 0 : WeightOf(write.write);
      forwarded.push_back({std::move(write.write), std::move(write.is_cancelled),
                           [this, id = write.id](std::optional<v1::TenantWriteResult> result) {
                             facts_.emplace_back(WriteFinished{id, std::move(result)});
                           }});
    }
    OnNode([forwarded = std::move(forwarded)](
               Node& node, Now now) mutable { node.forwarder().Submit(now, std::move(forwarded)); },
           /*may_borrow=*/weight <= kMaxWeightOnLoop);
  }

  void SendBarrier(BarrierId id, v1::ReadBarrierRequest request) override {
    OnNode([this, id, request = std::move(request)](Node& node, Now now) mutable {
      node.tenant_leases().AskLeader(now, std::move(request), [this, id](auto response) {
        facts_.emplace_back(BarrierFinished{id, std::move(response)});
      });
    });
  }

  // Host
  Now ReadClock() override { return kvorum::ReadClock(); }
  void Post(std::function<void()> task) override { server_.Post(std::move(task)); }
  void RunAfter(Duration delay, std::function<void()> task) override {
    server_.RunAfter(delay, std::move(task));
  }
  void RunInBackground(std::function<bool()> work, std::function<void(bool)> done) override {
    // `done` stays on the loop, because it owns a call.
    const uint64_t id = ++last_job_;
    jobs_.emplace(id, std::move(done));
    helpers_.Submit([this, id, work = std::move(work)](const absl::Status& admitted) {
      server_.Post(
          [this, id, result = admitted.ok() && work()] { jobs_.extract(id).mapped()(result); });
    });
  }
  void OnCallEnded(Method method, absl::StatusCode code, Duration elapsed) override {
    observer_.OnAnswered({LabelOf(method), code, ClassOf(method), elapsed});
  }

  NodeRunner& runner_;
  RequestObserver& observer_;
  std::vector<Fact> facts_;  // node loop only
  mutable Mutex mutex_;
  std::vector<Fact> flushed_ GUARDED_BY(mutex_);
  std::vector<TenantActivity> activity_ GUARDED_BY(mutex_);
  decltype(Numbers::ca_expiries) ca_expiries_ GUARDED_BY(mutex_);
  uint64_t last_job_ = 0;
  std::map<uint64_t, std::function<void(bool)>> jobs_;
  // The tasks that are left in the server own only calls that have ended.
  Server server_;
  Front front_;
  std::optional<PortOpener> ports_;          // absent until the main port is bound
  WorkerPool helpers_{"kv-etcd-helper", 2};  // one for each BackgroundJobs
};

EtcdListener::EtcdListener(FrontConfig config, const Server::Options& options, NodeRunner& runner,
                           RequestObserver& observer, uint64_t seed)
    : loop_(std::make_unique<Loop>(std::move(config), options, runner, observer, seed)) {}

EtcdListener::~EtcdListener() = default;

CommitListener& EtcdListener::feed() { return *loop_; }

absl::Status EtcdListener::Listen(const std::string& address) { return loop_->Listen(address); }

void EtcdListener::Stop() { loop_->Stop(); }

EtcdListener::Numbers EtcdListener::numbers() const { return loop_->numbers(); }

absl::StatusOr<v1::DescribeTrafficResponse> EtcdListener::DescribeTraffic(
    const v1::DescribeTrafficRequest& request, Duration timeout) {
  if (auto answer = Await(loop_->AskTraffic(request), std::chrono::steady_clock::now() + timeout)) {
    return *std::move(answer);
  }
  return absl::UnavailableError("the etcd listener is busy or stopping; try again");
}

}  // namespace kvorum::etcd
