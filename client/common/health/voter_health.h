#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/common/health/findings.h"
#include "kvorum/v1/quorum.pb.h"

namespace kvorum::health {

// The result of the observer's own attempt to reach a controller.
struct Contact {
  enum Result { kNotAsked, kAnswers, kQuarantined, kEmpty, kFails, kHangs };

  bool answers() const { return result == kAnswers || result == kQuarantined; }

  Result result = kNotAsked;
  std::string cause = "address unknown";  // why there is no answer
  int32_t leader_id = -1;                 // the leader that it follows in the newest epoch
  v1::ProcessHealth process{};            // as it describes itself
  std::optional<int32_t> standby_id{};    // that its settings declare
};
using Contacts = std::map<int32_t, Contact>;  // by node id

// Returns a contact with the result kNotAsked if there is none for `node_id`.
Contact ContactOf(const Contacts& contacts, int32_t node_id);

// The condition of a voter in the leader's view. Only kOk adds to the fault tolerance.
enum class VoterCondition {
  kOk,
  kBadDirectory,  // quarantined, not yet joined or reformatted
  kDown,          // has no contact with the leader
  kBehind,        // fetches, but does not keep up
  kLoading,       // keeps up, but could not lead before it has loaded the metadata
  kStuck,         // keeps up, but one of its loops does not turn
  kDiskFull,      // keeps up, but is too low on space for the metadata to grow
  kBadAddress,    // keeps up, but the other voters could not reach it in an election
};

// Returns the condition of each voter by node id. `leader` is the active controller's answer.
std::map<int32_t, VoterCondition> ClassifyVoters(const v1::DescribeQuorumResponse& leader);

// Returns the number of further failures that writes survive. It is negative if fewer than a
// majority of the voters are healthy.
int SpareVoters(const v1::DescribeQuorumResponse& leader);

// Sets the quorum's state and fault tolerance, and adds a problem for each unhealthy voter.
void AssessVoters(const v1::DescribeQuorumResponse& leader, const Contacts& contacts,
                  v1::HealthReport& report);

inline int MajorityOf(const v1::DescribeQuorumResponse& view) { return view.voters_size() / 2 + 1; }

inline constexpr char kCompareHistories[] =
    "Run `kvorumctl status` with all controllers in --endpoints, to compare their histories.";

// Returns the remedy for a voter that accepts connections but does not respond.
std::string HungVoterFix(const v1::DescribeQuorumResponse& view);
std::string EmptyVoterText(int32_t node_id);
void AddQuarantinedVoter(int32_t node_id, Severity severity, v1::HealthReport& report);

}  // namespace kvorum::health
