#pragma once

#include <future>
#include <map>
#include <memory>
#include <thread>

#include "server/base/ids.h"
#include "server/base/mutex.h"
#include "server/rpc/cluster/voter_check.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// While this node leads, checks that every other voter answers at its address in the voter set, and
// reports failures to the node. Raft cannot detect a wrong address before the next election,
// because followers open the connections. The answers also carry the faults of the voters'
// processes. Owned by the composition root. It runs on its own thread.
class AddressMonitor {
 public:
  // `runner` must outlive this object.
  AddressMonitor(NodeRunner& runner, std::shared_ptr<rpc::Security> security)
      : runner_(runner), security_(std::move(security)) {}
  ~AddressMonitor() { Stop(); }
  AddressMonitor(const AddressMonitor&) = delete;
  AddressMonitor& operator=(const AddressMonitor&) = delete;

  // REQUIRES: the runner is started.
  void Start();
  // Waits for the checks in progress. Idempotent.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  struct Target {
    raft::Voter voter;
    std::shared_ptr<grpc::Channel> channel;
    std::future<void> check;  // declared last, because its destructor waits for the check
  };

  void Run() EXCLUDES_LOCK(mutex_);
  void BeginChecks();
  void Check(Target& target);

  NodeRunner& runner_;
  const std::shared_ptr<rpc::Security> security_;
  std::map<NodeId, Target> targets_;  // used only by thread_ and the checks
  Mutex mutex_;
  CondVar stopped_;
  bool is_stopped_ GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace kvorum
