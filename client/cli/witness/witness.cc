// Implements `node witness`.

#include <google/protobuf/util/time_util.h>

#include <condition_variable>
#include <future>
#include <limits>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/json.h"
#include "client/cli/stop_signals.h"
#include "client/cli/witness/witness_socket.h"

namespace kvorum::client::cli {
namespace {

using std::chrono::milliseconds;

struct WitnessArgs {
  std::string socket;
  bool allows_group = false;
};

// Checks the connected nodes, and reports exits to the controllers, each from its own thread. Owned
// by RunWitness; Print and Warn are thread-safe.
class ExitReporter {
 public:
  explicit ExitReporter(const CommandContext& context) : context_(context) {
    tasks_.push_back(std::async(std::launch::async, &ExitReporter::StayConnected, this));
  }
  // Waits only for the calls that have begun.
  ~ExitReporter() {
    const std::scoped_lock lock(mutex_);
    is_stopping_ = true;
    changed_.notify_all();
  }

  void Report(const WitnessedLease& node) {
    tasks_.remove_if([](const std::future<void>& task) {
      return task.wait_for(milliseconds(0)) == std::future_status::ready;
    });
    tasks_.push_back(std::async(std::launch::async, &ExitReporter::SendReport, this, node));
  }

  // Sets the nodes that are connected, and has the new ones checked at once.
  void SetConnected(std::vector<WitnessedLease> nodes) {
    const std::scoped_lock lock(mutex_);
    if (nodes != connected_) {
      connected_ = std::move(nodes);
      has_new_nodes_ = true;
      changed_.notify_all();
    }
  }

  void Print(const std::string& event) {
    const std::scoped_lock lock(output_mutex_);
    context_.out << (context_.json() ? JsonLine({{"event", event}}) : PlainText(event) + "\n")
                 << std::flush;
  }

  void Warn(const std::string& warning) {
    const std::scoped_lock lock(output_mutex_);
    context_.err << Format("warning: {}\n", warning) << std::flush;
  }

 private:
  // The limits let a report pass a frozen controller, and a stop end soon.
  static CallOptions ShortCall() {
    return {.timeout = milliseconds(2'500), .attempt_timeout = milliseconds(1'000)};
  }

  // Returns false if the witness is stopping.
  bool Pause(milliseconds time) {
    std::unique_lock lock(mutex_);
    return !changed_.wait_for(lock, time, [this] { return is_stopping_; });
  }

  // The result of a node's last check.
  struct Check {
    int32_t leader_epoch = -1;  // of the leader that has accepted it
    bool has_warned = false;
  };
  using Checks = std::map<std::string, Check>;  // by the node's name

  // Follows the leader, so that a report needs no handshake. These calls need no permission.
  void StayConnected() {
    bool was_reached = true;
    Checks checks;
    for (std::unique_lock lock(mutex_); !is_stopping_;) {
      const std::vector<WitnessedLease> nodes = connected_;
      has_new_nodes_ = false;
      lock.unlock();
      const auto cluster = context_.client->DescribeCluster({}, ShortCall());
      if (cluster.ok() && cluster->header().leader_id() != cluster->header().node_id()) {
        context_.client->DescribeQuorumOfLeader(ShortCall());
      }
      if (std::exchange(was_reached, cluster.ok()) && !cluster.ok()) {
        Warn("cannot reach a controller: " + ToText(cluster.error()));
      }
      if (cluster.ok()) {
        checks = CheckNodes(nodes, cluster->header().leader_epoch(), std::move(checks));
      }
      lock.lock();
      changed_.wait_for(lock, std::chrono::seconds(3),
                        [this] { return is_stopping_ || has_new_nodes_; });
    }
  }

  // Asks each leader once whether this witness may end the leases, so that a wrong certificate or
  // cluster shows before the first crash.
  Checks CheckNodes(const std::vector<WitnessedLease>& nodes, int32_t leader_epoch, Checks before) {
    Checks checks;
    for (const WitnessedLease& node : nodes) {
      Check& check = checks[NameOf(node)] = before[NameOf(node)];
      if (check.leader_epoch >= leader_epoch || !Pause({})) {
        continue;
      }
      const auto response = Send(node, /*only_checks=*/true);
      if (response.ok() || HasEnded(response.error())) {
        check = {.leader_epoch = leader_epoch};
      } else if (!std::exchange(check.has_warned, true)) {
        Warn(fmt::format("cannot end the lease of {} after a crash: {}", NameOf(node),
                         ToText(response.error())));
      }
    }
    return checks;
  }

  static std::string NameOf(const WitnessedLease& node) {
    return fmt::format("node {} with epoch {}", node.id, node.epoch);
  }

  // Returns the id of the node's cluster, or an error if the controllers belong to another.
  Result<std::string> FindCluster(const WitnessedLease& node) {
    if (!node.cluster.has_value()) {
      return std::string();
    }
    {
      const std::scoped_lock lock(mutex_);
      if (FingerprintOfCluster(cluster_id_) == node.cluster) {
        return cluster_id_;
      }
    }
    const auto cluster = context_.client->DescribeCluster({}, ShortCall());
    if (!cluster.ok()) {
      return cluster.error();
    }
    const std::string& id = cluster->header().cluster_id();
    if (FingerprintOfCluster(id) != node.cluster) {
      return LocalError(
          grpc::StatusCode::FAILED_PRECONDITION,
          fmt::format("the node is not in cluster {}; give the witness the node's endpoints", id));
    }
    const std::scoped_lock lock(mutex_);
    return cluster_id_ = id;
  }

  Result<v1::ClaimPartitionsResponse> Send(const WitnessedLease& node, bool only_checks) {
    const Result<std::string> cluster_id = FindCluster(node);
    if (!cluster_id.ok()) {
      return cluster_id.error();
    }
    v1::ClaimPartitionsRequest request;
    request.set_cluster_id(*cluster_id);
    request.set_broker_id(node.id);
    request.set_broker_epoch(node.epoch);
    *request.mutable_lease() =
        google::protobuf::util::TimeUtil::MillisecondsToDuration(node.lease.count());
    request.set_highest_token(std::numeric_limits<int64_t>::max());
    request.set_has_exited(true);
    if (only_checks) {
      request.mutable_options()->set_validate_only(true);
    }
    return context_.client->ClaimPartitions(request, ShortCall());
  }

  static bool HasEnded(const CallError& error) {
    return error.reason == v1::BROKER_ID_NOT_REGISTERED || error.reason == v1::STALE_BROKER_EPOCH;
  }

  void SendReport(const WitnessedLease& node) {
    const std::string name = NameOf(node);
    const auto lease_end = std::chrono::steady_clock::now() + node.lease;
    for (Backoff backoff(milliseconds(20), milliseconds(1'000), RandomSeed());;) {
      const auto response = Send(node, /*only_checks=*/false);
      if (response.ok()) {
        return Print("reported the exit of " + name);
      }
      const CallError& error = response.error();
      if (HasEnded(error)) {
        return Print(name + " has exited, and its registration had already ended");
      }
      if (!Pause(backoff.Next()) || std::chrono::steady_clock::now() >= lease_end) {
        return Warn(fmt::format("cannot report the exit of {}: {}", name, ToText(error)));
      }
    }
  }

  const CommandContext& context_;
  std::mutex output_mutex_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_stopping_ = false;               // guarded by mutex_
  std::vector<WitnessedLease> connected_;  // guarded by mutex_
  bool has_new_nodes_ = false;             // guarded by mutex_
  std::string cluster_id_;                 // guarded by mutex_
  std::list<std::future<void>> tasks_;     // their destructors wait for them
};

ExitCode RunWitness(const CommandContext& context, const WitnessArgs& args) {
  const StopSignals stop;
  std::optional<ExitReporter> reporter;
  WitnessSocket socket([&reporter](const std::string& warning) { reporter.value().Warn(warning); });
  if (const std::string problem = socket.Listen(args.socket, args.allows_group ? 0660 : 0600);
      !problem.empty()) {
    return context.Refuse(fmt::format("cannot listen on {}: {}", args.socket, problem),
                          ExitCode::kFailed);
  }
  reporter.emplace(context).Print("listening on " + args.socket);
  while (!stop.raised()) {
    for (const WitnessedLease& node : socket.Poll(milliseconds(200))) {
      reporter->Report(node);
    }
    reporter->SetConnected(socket.Connected());
  }
  return ExitCode::kOk;
}

}  // namespace

void AddNodeCommands(CLI::App& app, CommandContext& context) {
  CLI::App* node = app.add_subcommand("node", "Support the nodes of a sharded service");
  node->require_subcommand(1);
  const auto args = std::make_shared<WitnessArgs>();
  CLI::App* witness =
      AddVerb(*node, context, "witness",
              "End the lease of a node on this machine as soon as it exits", RunWitness, args);
  witness
      ->add_option("SOCKET", args->socket,
                   "Listen on this Unix socket, which must not be forwarded to another process")
      ->required();
  witness->add_flag("--allow-group", args->allows_group,
                    "Let the socket file's group connect too, and so end the leases of nodes");
}

}  // namespace kvorum::client::cli
