#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "client/cpp/src/lease_state.h"

namespace kvorum::sim {

// The C++ library's state machines for the claims of one node. It can write each input and result
// to a transcript, which the other libraries replay. tests/sim/README.md describes the format.
// Owned by ModelNode; one thread.
class RecordedClaims {
 public:
  using Table = client::PartitionTable;
  using Renewal = client::LeaseState::Renewal;
  using Time = Table::Time;

  // Writes no transcript if `name` is empty.
  RecordedClaims(const std::string& name, const client::LeaseState::Terms& terms, int concurrency,
                 bool prepares);

  const Table& table() const { return table_; }
  const client::LeaseState& lease() const { return lease_; }
  const std::string& transcript() const { return transcript_; }

  // Records the state after the clock has moved to `now`.
  void SetClock(Time now);
  // These call the methods of LeaseState and PartitionTable that have the same names.
  std::optional<Renewal> Begin(Time now);
  void Apply(const Renewal& renewal, const v1::ClaimPartitionsResponse& response, Time now);
  void Leave(Time now);
  std::optional<Table::Task> Start(const Table::Group& group, Time now);
  bool AbandonIfEnded(const Table::Task& task, Time now);
  void Finish(const Table::Task& task, bool has_succeeded, Time now);
  // Loads affect no decision of the node, so transcripts omit them.
  void AddLoad(const client::Grant& grant, double amount) { table_.AddLoad(grant, amount); }

 private:
  bool is_recording() const { return !transcript_.empty(); }
  void Record(std::string_view event, std::string_view result = "");

  Table table_;
  client::LeaseState lease_;
  Time now_{};
  std::set<std::pair<std::string, int32_t>> started_;  // the partitions that have had a callback
  std::string transcript_;
};

}  // namespace kvorum::sim
