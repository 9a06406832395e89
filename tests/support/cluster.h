#pragma once

#include <chrono>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/controller_client.h"
#include "tests/support/process.h"
#include "tests/support/test_authority.h"

namespace kvorum::testing {

struct ClusterOptions {
  int controllers = 3;
  std::string cluster_id = "test";
  std::vector<std::string> run_flags;  // for every controller, for example --log-level=debug
  bool is_formatted = true;  // false: started on empty directories, for `kvorumctl cluster init`
  // One per controller, on a disk of the test's choice; empty: in the cluster's own directory.
  std::vector<std::string> data_dirs;
  // TLS and ACLs, by a CA of its own; this process is `admin` meanwhile, who may do everything. All
  // clusters are if KVORUM_TEST_SECURE is set.
  bool is_secure = std::getenv("KVORUM_TEST_SECURE") != nullptr;
};

// Real kvorumd processes on loopback, in a temporary directory; node ids are indexes from one. One
// thread.
class Cluster {
 public:
  explicit Cluster(ClusterOptions options = {});
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  int size() const { return static_cast<int>(nodes_.size()); }
  // Of one controller from its next start on, beside those of all.
  void SetFlags(int index, std::vector<std::string> flags);
  // Returns when each controller listens or has exited, and new voters have confirmed each other.
  void StartAll();
  void Start(int index);
  // A further controller, formatted to join the quorum of `generation`: its index.
  int AddJoiner(uint64_t generation);
  // A stream-only observer on an empty directory: its index.
  int AddObserver();
  // A controller whose data directory is a copy of that of `original`, which is down: its index.
  int AddClone(int original);
  // The disk of a controller that is down is lost, and an empty one is formatted from the same list
  // of voters, as the first one was.
  void FormatAlike(int index);
  // The disk of a controller that is down is replaced: it is formatted to join.
  void ReplaceDisk(int index, uint64_t generation);
  // The controller listens elsewhere for the others from its next start on, and says so.
  void MoveControllerListener(int index);
  // The controller listens for the others on this other port from its next start on, and they are
  // not told: something stands in between. Returns the port.
  int HideControllerListener(int index);
  void Kill(int index);  // SIGKILL, and waits until it is gone
  // SIGTERM, and waits: the exit code.
  int Stop(int index);
  Process& process(int index) { return nodes_[static_cast<size_t>(index)].process; }

  // host:port of a client listener.
  std::string endpoint(int index) const;
  std::string controller_endpoint(int index) const;
  std::string http_endpoint(int index) const;
  std::string data_dir(int index) const;
  // All client listeners, comma separated.
  std::string endpoints() const;
  const std::string& path() const { return directory_.path(); }
  std::string ReadLog(int index) const;
  // REQUIRES: ClusterOptions::is_secure.
  const TestAuthority& authority() const { return *authority_; }
  // A folder with a certificate of that name; empty: the cluster has none.
  std::string IdentityOf(const std::string& name) const;
  // What its clients connect with.
  std::shared_ptr<grpc::ChannelCredentials> credentials() const;

  // A client of the whole cluster, and one answer of one node.
  std::unique_ptr<client::ControllerClient> MakeClient(
      std::chrono::milliseconds timeout = std::chrono::seconds(10)) const;
  std::optional<v1::DescribeQuorumResponse> Describe(int index) const;
  // Repeats Describe, whose timeout is short, until a running controller answers.
  v1::DescribeQuorumResponse AwaitDescription(int index) const;
  // Index of the active controller, awaited; -1 if there is none in time.
  int WaitForLeader(std::chrono::milliseconds timeout = std::chrono::seconds(30)) const;

  static std::string BinaryPath(const std::string& name);

 private:
  struct ControllerNode {
    Process process;
    int client_port = 0;
    int controller_port = 0;
    int hidden_controller_port = 0;  // 0: none
    int http_port = 0;
    bool is_joiner = false;
    bool is_observer = false;
    bool has_moved = false;
    std::vector<std::string> flags;
  };

  std::shared_ptr<client::Endpoints> MakeEndpoints(const std::string& text) const;
  int AddNode();
  void FormatFromList(int index);
  void FormatJoiner(int index, uint64_t generation);

  ClusterOptions options_;
  TemporaryDirectory directory_;
  std::optional<TestAuthority> authority_;
  std::optional<client::TlsOptions> tls_;  // of its clients
  std::string voters_;                     // as `kvorumd format` takes them
  std::vector<ControllerNode> nodes_;
};

}  // namespace kvorum::testing
