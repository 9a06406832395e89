#include "server/admin/address_monitor.h"

#include <pthread.h>

#include <chrono>
#include <optional>
#include <system_error>
#include <utility>

#include "server/base/heartbeat.h"
#include "server/runtime/await.h"
#include "server/runtime/clock.h"

namespace kvorum {
namespace {

constexpr auto kAddressCheckInterval = std::chrono::milliseconds(500);
constexpr auto kAddressCheckTimeout = std::chrono::milliseconds(1500);

using VotersById = std::map<NodeId, raft::Voter>;

// Returns the other voters if this node leads, and otherwise none.
std::future<VotersById> AskVotersToCheck(NodeRunner& runner) {
  const auto answer = std::make_shared<std::promise<VotersById>>();
  runner.Tell([answer](Node& node, Now) {
    VotersById voters;
    if (node.active_controller().is_active()) {
      const raft::RaftDescription raft = node.core().Describe();
      voters.insert(raft.voters.voters().begin(), raft.voters.voters().end());
      voters.erase(node.peers().self().node_id);
    }
    AddressFailures failures = node.peers().address_failures();
    std::erase_if(failures, [&](const auto& failure) { return !voters.contains(failure.first); });
    node.peers().SetAddressFailures(std::move(failures));
    answer->set_value(std::move(voters));
  });
  return answer->get_future();
}

void RecordCheck(NodeId id, AddressFailure result, KnownPeers& peers) {
  AddressFailures failures = peers.address_failures();
  if (const auto earlier = failures.extract(id);
      !earlier.empty() && earlier.mapped().address == result.address) {
    result.since = earlier.mapped().since;
  }
  if (!result.cause.empty()) {
    failures[id] = std::move(result);
  }
  peers.SetAddressFailures(std::move(failures));
}

}  // namespace

void AddressMonitor::Start() {
  thread_ = std::thread([this] { Run(); });
}

void AddressMonitor::Stop() {
  {
    MutexLock lock(mutex_);
    is_stopped_ = true;
    stopped_.NotifyAll();
  }
  if (thread_.joinable()) {
    thread_.join();
  }
  targets_.clear();
}

void AddressMonitor::Run() {
  pthread_setname_np(pthread_self(), "kv-addresses");
  Heartbeat heartbeat("kv-addresses", ThreadKind::kWorker);
  for (;;) {
    heartbeat.Beat();
    const auto next = std::chrono::steady_clock::now() + kAddressCheckInterval;
    BeginChecks();
    MutexLock lock(mutex_);
    while (!is_stopped_ && stopped_.WaitUntil(mutex_, next)) {
    }
    if (is_stopped_) {
      return;
    }
  }
}

void AddressMonitor::BeginChecks() {
  const std::optional<VotersById> voters =
      Await(AskVotersToCheck(runner_), std::chrono::steady_clock::now() + kAddressCheckInterval);
  if (!voters.has_value()) {
    return;
  }
  std::erase_if(targets_, [&](const auto& target) { return !voters->contains(target.first); });
  for (const auto& [id, voter] : *voters) {
    Target& target = targets_[id];
    // Each voter has its own check, so one that hangs does not delay the others.
    if (target.check.valid() &&
        target.check.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
      continue;
    }
    if (!(target.voter.address == voter.address)) {
      target.channel.reset();
    }
    target.voter = voter;
    try {
      target.check = std::async(std::launch::async, [this, &target] { Check(target); });
    } catch (const std::system_error&) {
      return;  // no thread is available, so the next round tries again
    }
  }
}

void AddressMonitor::Check(Target& target) {
  const raft::Voter& voter = target.voter;
  v1::ClusterVoter wanted;
  wanted.set_node_id(voter.key.node_id.value());
  wanted.set_directory_id(voter.key.directory_id.ToString());
  wanted.mutable_controller_endpoint()->set_host(voter.address.host);
  wanted.mutable_controller_endpoint()->set_port(voter.address.port);
  const TimePoint began = ReadClock().now;
  const bool was_connected = target.channel != nullptr;
  rpc::VoterCheck check = rpc::CheckVoter(wanted, kAddressCheckTimeout, *security_, target.channel);
  // A healthy voter can close a connection, so only the failure of a new one counts.
  if (const Duration left = began + kAddressCheckTimeout - ReadClock().now;
      !check.cause.empty() && was_connected && left > kAddressCheckInterval) {
    check = rpc::CheckVoter(wanted, left, *security_, target.channel);
  }
  const AddressFailure result{.address = voter.address,
                              .cause = check.cause,
                              .has_empty_directory = check.has_empty_directory,
                              .since = began,
                              .other_directory_id = check.other_directory_id};
  runner_.Tell([id = voter.key.node_id, result, process = check.process](Node& node, Now) {
    RecordCheck(id, result, node.peers());
    node.peers().NoteProcess(id, process);
  });
}

}  // namespace kvorum
