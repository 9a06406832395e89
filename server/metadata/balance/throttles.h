#pragma once

#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"
#include "server/metadata/balance/balance_state.h"

// The replication throttles of moves (KIP-73). Balancing changes only the list entries and rates
// that it has set itself.
namespace kvorum {

inline constexpr std::string_view kLeaderThrottles = "leader.replication.throttled.replicas";
inline constexpr std::string_view kFollowerThrottles = "follower.replication.throttled.replicas";
inline constexpr std::string_view kLeaderThrottleRate = "leader.replication.throttled.rate";
inline constexpr std::string_view kFollowerThrottleRate = "follower.replication.throttled.rate";

// Returns the config records that add the missing throttles of the moves in `state`, and that
// remove those of the stored moves that `state` lacks. Updates the ownership in `state`.
std::vector<v1::MetadataRecord> SyncThrottles(const MetadataImage& image, v1::BalanceRecord& state);

// Returns true if the topic's lists have all entries that `move` needs.
bool IsThrottled(const MetadataImage& image, const BalanceMove& move);

// Returns UNSAFE_OPERATION while balancing has set throttles, which KRaft would never remove.
absl::Status CheckNoThrottles(const MetadataImage& image);

// Returns true if a throttle list is `*`, which also throttles ordinary replication.
bool ThrottlesEverything(std::string_view list);

}  // namespace kvorum
