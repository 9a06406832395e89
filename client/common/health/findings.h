#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kvorum/v1/overview.pb.h"

namespace kvorum::health {

inline constexpr char kHealthy[] = "healthy";
inline constexpr char kDegraded[] = "degraded";
inline constexpr char kUnavailable[] = "unavailable";
inline constexpr char kUnknown[] = "unknown";

inline constexpr char kQuorumArea[] = "quorum";
inline constexpr char kDataPlaneArea[] = "data_plane";

enum class Severity { kWarning, kCritical };

// The kinds of problems. Those from kAwaitsResume on belong to the data plane.
enum class Kind {
  kNoLeader,
  kNoAnswer,
  kVoterDown,
  kVoterEmpty,
  kVoterRecovering,
  kVoterCloned,
  kVoterBehind,
  kVoterAddress,
  kVoterDiskFull,
  kVoterUnlisted,
  kVoterListDiffers,
  kThreadStuck,
  kDirectoryDeleted,
  kAuditLinesDropped,
  kStandbyBehind,
  kStandbyUnwatched,
  kOtherGeneration,
  kAwaitsResume,
  kUnfencingDisabled,
  kPartitionsOffline,
  kPartitionsUnderMinIsr,
  kPartitionsUnderReplicated,
  kPartitionsDeclined,
  kPartitionsUnserved,
  kPartitionsParked,
  kPartitionsOversized,
  kPartitionsWithoutStandby,
  kLevellingWaits,
  kNodesCrashing,
  kNodesWildcardAddress,
  kLeasesTooLong,
  kKafkaOverloaded,
  kBrokersFenced,
  kBrokersLagging,
  kBrokersRejecting,
  kBrokersStalled,
  kStoreFilling,
  kMemoryFilling,
  kTenantImporting,
  kTenantFull,
  kTenantFilling,
  kTenantLeasesFilling,
  kTenantHistoryShort,
  kTenantSharesPort,
  kTenantOpen,
  kTenantCaExpiring,
  kTenantFrozen,
  kTenantCertificate,
  kBrokersRefused,
  kLocksWaiting,
};

// The names of the kinds, in the same order. They appear in JSON and in metrics, so they are
// stable.
inline constexpr auto kKindNames = std::to_array<std::string_view>({"no_leader",
                                                                    "no_answer",
                                                                    "voter_down",
                                                                    "voter_empty",
                                                                    "voter_recovering",
                                                                    "voter_cloned",
                                                                    "voter_behind",
                                                                    "voter_address",
                                                                    "voter_disk_full",
                                                                    "voter_unlisted",
                                                                    "voter_list_differs",
                                                                    "thread_stuck",
                                                                    "directory_deleted",
                                                                    "audit_lines_dropped",
                                                                    "standby_behind",
                                                                    "standby_unwatched",
                                                                    "other_generation",
                                                                    "awaits_resume",
                                                                    "unfencing_disabled",
                                                                    "partitions_offline",
                                                                    "partitions_under_min_isr",
                                                                    "partitions_under_replicated",
                                                                    "partitions_declined",
                                                                    "partitions_unserved",
                                                                    "partitions_parked",
                                                                    "partitions_oversized",
                                                                    "partitions_without_standby",
                                                                    "levelling_waits",
                                                                    "nodes_crashing",
                                                                    "nodes_wildcard_address",
                                                                    "leases_too_long",
                                                                    "kafka_overloaded",
                                                                    "brokers_fenced",
                                                                    "brokers_lagging",
                                                                    "brokers_rejecting",
                                                                    "brokers_stalled",
                                                                    "store_filling",
                                                                    "memory_filling",
                                                                    "tenant_importing",
                                                                    "tenant_full",
                                                                    "tenant_filling",
                                                                    "tenant_leases_filling",
                                                                    "tenant_history_short",
                                                                    "tenant_shares_port",
                                                                    "tenant_open",
                                                                    "tenant_ca_expiring",
                                                                    "tenant_frozen",
                                                                    "tenant_certificate",
                                                                    "brokers_refused",
                                                                    "locks_waiting"});
static_assert(kKindNames.size() == static_cast<size_t>(Kind::kLocksWaiting) + 1);

// Adds a problem after those of the same severity, so that critical problems come first.
void AddProblem(Kind kind, Severity severity, std::string text, std::string fix,
                v1::HealthReport& report);

void SetState(std::string state, std::string summary, v1::HealthReport::Area& area);

// Returns "2", "2 and 3" or "2, 3 and 4". A long list ends with "and 40 more".
std::string ListText(const std::vector<int32_t>& ids);

// Returns "4.5 s" or "12 min".
std::string DurationText(int64_t ms);

// Returns "1 of 3 brokers is" or "2 of 3 brokers are".
std::string ShareText(int64_t part, int64_t total, std::string_view noun);

}  // namespace kvorum::health
