#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "client/controller_client.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/read_file.h"
#include "tests/support/test_authority.h"

namespace kvorum::testing {

using std::chrono::milliseconds;
using std::chrono::seconds;

// What kvorumd (1 and 70 on) and kvorumctl exit with.
inline constexpr int kBadSettings = 1;
inline constexpr int kStorageFailed = 71;
inline constexpr int kBadDirectory = 72;
inline constexpr int kUsage = 2;
inline constexpr int kConflict = 4;
inline constexpr int kUnavailable = 5;

// Three controllers that lead within the second and write nothing by themselves but what is asked:
// idle no-op records would move the log under tests that compare it.
ClusterOptions QuietOptions();

// What all nodes agree on.
struct CommonState {
  std::string state_hash;
  int64_t applied = -1;
  int32_t leader_epoch = -1;
};

// Waits until all nodes of `indexes` (empty: all of the cluster) have applied the same offset with
// the same hash and epoch.
std::optional<CommonState> AwaitConvergence(Cluster& cluster, std::vector<int> indexes = {});

// "host:port,…" as the client library takes them, called with the certificate of `directory`;
// empty: in plaintext.
std::shared_ptr<client::Endpoints> EndpointsOf(const std::string& text,
                                               const std::string& directory = CallerDirectory());

// Returns endpoints that are connected to all controllers. A client skips a controller that needs
// over kConnectSlice to connect, so use these to assert which controller a client chose.
std::shared_ptr<client::Endpoints> ConnectedEndpointsOf(const Cluster& cluster);

using Entries = std::map<std::string, std::string>;

v1::PutEntryRequest MakePut(std::string_view key, std::string_view value);

// One that is answered when all brokers have applied it, or after `timeout`.
v1::PutEntryRequest WaitingPut(std::string_view key, milliseconds timeout);

// Puts until it is acknowledged: after a death of the leader the first try may be sent into a dead
// socket, and its fate is unknown then.
client::Result<v1::PutEntryResponse> PutUntilAcknowledged(client::ControllerClient& client,
                                                          std::string_view key,
                                                          std::string_view value);

// Every entry, by a linearizable list over all pages; records a failure and returns what came.
Entries ListAll(client::ControllerClient& client, const std::string& name_space = "");

// Threads that each put keys of their own, one after the other, and remember what became of each.
// Owned by a test; Stop before reading the results.
class WriteLoad {
 public:
  WriteLoad(const Cluster& cluster, int threads, std::string prefix, std::string name_space = "");
  ~WriteLoad();
  WriteLoad(const WriteLoad&) = delete;
  WriteLoad& operator=(const WriteLoad&) = delete;

  void Stop();
  int64_t acknowledged_count() const;
  // Waits until so many more writes are acknowledged than at the call.
  bool AwaitMore(int64_t count, milliseconds timeout = kPatience) const;

  // The longest time in which no write was acknowledged, since the last call (or the beginning).
  milliseconds TakeLongestGap();

  // Acknowledged keys with their values, and keys whose fate the client does not know.
  Entries acknowledged() const;
  std::set<std::string> unknown() const;

 private:
  void Run(int thread, std::unique_ptr<client::ControllerClient> client);
  void NoteProgress();  // with mutex_ held

  const std::string prefix_;
  const std::string name_space_;
  mutable std::mutex mutex_;  // guards all below but the threads
  bool stopping_ = false;
  std::chrono::steady_clock::time_point last_acknowledged_ = std::chrono::steady_clock::now();
  milliseconds longest_gap_{0};
  Entries acknowledged_;
  std::set<std::string> unknown_;
  std::vector<std::thread> threads_;
};

// Every one of `acknowledged` is in `entries`, with its value.
void ExpectAllThere(const Entries& acknowledged, const Entries& entries);

// Every acknowledged write is there with its value, and nothing is there that was never written or
// was refused.
void ExpectHolds(const Entries& entries, const WriteLoad& load, std::string_view prefix);

// True if `text` holds `part`, without regard to case.
bool Contains(std::string_view text, std::string_view part);

}  // namespace kvorum::testing
