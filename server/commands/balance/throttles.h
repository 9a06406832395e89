#pragma once

#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"
#include "server/commands/balance/balance_state.h"

// The replication throttles of moves (KIP-73). Balancing changes only the list entries and rates
// that it has set itself.
namespace kvorum {

inline constexpr std::string_view kLeaderThrottles = "leader.replication.throttled.replicas";
inline constexpr std::string_view kFollowerThrottles = "follower.replication.throttled.replicas";
inline constexpr std::string_view kLeaderThrottleRate = "leader.replication.throttled.rate";
inline constexpr std::string_view kFollowerThrottleRate = "follower.replication.throttled.rate";

// Returns the config records that add the missing throttles of the moves in `state`, and that
// remove those of the stored moves that `state` lacks. Updates the ownership in `state`.
// Kafka charges a leader's throttle for the in-sync followers of a moving partition too, so the
// leaders' rate also covers `follower_traffic`, in bytes per second.
std::vector<v1::MetadataRecord> SyncThrottles(const MetadataImage& image, int64_t follower_traffic,
                                              v1::BalanceRecord& state);

// Returns INVALID_REQUEST if `rate` is out of range.
absl::Status CheckThrottleRate(int64_t rate);

// Returns true if the topic's lists have all entries that `move` needs.
bool IsThrottled(const MetadataImage& image, const BalanceMove& move);

// Returns UNSAFE_OPERATION while balancing has set throttles, which KRaft would never remove.
absl::Status CheckNoThrottles(const MetadataImage& image);

// Returns UNSAFE_OPERATION if a throttle list is `*`, because setting a rate would then throttle
// ordinary replication. It visits all configs.
absl::Status CheckNoWildcardThrottle(const MetadataImage& image);

}  // namespace kvorum
