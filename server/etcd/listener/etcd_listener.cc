#include "server/etcd/listener/etcd_listener.h"

#include <future>
#include <utility>

#include "client/common/traffic/merge_traffic.h"
#include "server/base/status_macros.h"
#include "server/base/worker_pool.h"
#include "server/etcd/front/fact_board.h"
#include "server/etcd/front/merged_reports.h"
#include "server/etcd/front/shared_context.h"
#include "server/etcd/listener/etcd_loop.h"
#include "server/runtime/await.h"

namespace kvorum::etcd {

// Holds the loops and all that they share, and passes the node's facts to them.
struct EtcdListener::Loops final : CommitListener {
  Loops(FrontConfig config, const Server::Options& options)
      : shared(std::move(config)), board(options.loops), server(options) {}

  // CommitListener, on the node loop.
  void OnCommit(publish::CommittedUpdate /*update*/) override {}
  void OnImage(std::shared_ptr<const MetadataImage> image) override {
    board.AddState(CommittedView::Of(*image));
  }
  void OnLeader(publish::LeaderView leader) override { board.AddState(std::move(leader)); }
  void OnFreshness(publish::Freshness freshness) override { board.AddState(freshness); }
  void Flush() override {
    board.Publish([this](size_t loop) { all[loop]->Wake(); });
  }

  SharedContext shared;
  FactBoard board;
  // The tasks that are left in the server own only calls that have ended.
  Server server;
  std::vector<std::unique_ptr<EtcdLoop>> all;
  WorkerPool helpers{"kv-etcd-helper", 2};  // one for each BackgroundJobs
};

EtcdListener::EtcdListener(FrontConfig config, const Server::Options& options, NodeRunner& runner,
                           RequestObserver& observer, uint64_t seed)
    : loops_(std::make_unique<Loops>(std::move(config), options)) {
  const EtcdLoop::Parts parts{runner,        observer,       loops_->server,
                              loops_->board, loops_->shared, loops_->helpers};
  Random random(seed);
  for (size_t index = 0; index < options.loops; ++index) {
    loops_->all.push_back(std::make_unique<EtcdLoop>(parts, index, random.Fork()));
  }
}

EtcdListener::~EtcdListener() { Stop(); }

CommitListener& EtcdListener::feed() { return *loops_; }

absl::Status EtcdListener::Listen(const std::string& address) {
  std::vector<Service*> services;
  services.reserve(loops_->all.size());
  for (const std::unique_ptr<EtcdLoop>& loop : loops_->all) {
    services.push_back(loop.get());
  }
  KVORUM_RETURN_IF_ERROR(loops_->server.Listen(address, services));
  // The first loop opens the ports, so it starts last.
  for (auto loop = loops_->all.rbegin(); loop != loops_->all.rend(); ++loop) {
    (*loop)->Start();
  }
  return absl::OkStatus();
}

void EtcdListener::Stop() {
  for (const std::unique_ptr<EtcdLoop>& loop : loops_->all) {
    loop->BeginShutdown();
  }
  loops_->server.Stop();
  loops_->helpers.Stop();
}

EtcdListener::Numbers EtcdListener::numbers() const {
  std::vector<std::vector<TenantActivity>> activity;
  activity.reserve(loops_->all.size());
  for (const std::unique_ptr<EtcdLoop>& loop : loops_->all) {
    activity.push_back(loop->report().tenants);
  }
  return {loops_->server.numbers(), MergeActivity(activity),
          loops_->all.front()->report().ca_expiries};
}

absl::StatusOr<v1::DescribeTrafficResponse> EtcdListener::DescribeTraffic(
    const v1::DescribeTrafficRequest& request, Duration timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  v1::DescribeTrafficRequest in_full = request;
  in_full.set_max_details(request.max_details() > 0 ? INT32_MAX : 0);
  std::vector<std::future<v1::DescribeTrafficResponse>> pending;
  pending.reserve(loops_->all.size());
  for (const std::unique_ptr<EtcdLoop>& loop : loops_->all) {
    pending.push_back(loop->AskTraffic(in_full));
  }
  std::vector<v1::DescribeTrafficResponse> answers;
  for (auto& future : pending) {
    auto answer = Await(std::move(future), deadline);
    if (!answer.has_value()) {
      return absl::UnavailableError("the etcd listener is busy or stopping; try again");
    }
    answers.push_back(*std::move(answer));
  }
  return MergeTraffic(answers, request.max_details());
}

}  // namespace kvorum::etcd
