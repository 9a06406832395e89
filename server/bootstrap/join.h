#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/config/server_config.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// Implements ClusterService/Join. The controller becomes an observer under a randomly generated
// directory id, so it cannot have lost any earlier votes.

// Formats a directory that holds only the waiting identity `self`. Returns InvalidRequest if the
// request is malformed. Blocking.
absl::StatusOr<MetaProperties> FormatToFollow(const ServerConfig& config, const ReplicaKey& self,
                                              const v1::JoinRequest& request);

// Works like FormatToFollow on a superseded directory, replacing its identity with `next`. The
// caller must hold the directory lock.
absl::StatusOr<MetaProperties> FormatForgottenToFollow(const ServerConfig& config,
                                                       const ReplicaKey& next,
                                                       const v1::JoinRequest& request);

// Answers Join on a controller that already belongs to a cluster. Returns OK if the request names
// the cluster in `member`.
absl::StatusOr<v1::JoinResponse> AnswerAsMember(const v1::DescribeNodeResponse& member,
                                                const v1::JoinRequest& request);

// Returns the controller addresses that Join stored beside meta.properties, or an empty list. The
// node uses them to find the leader while it has no log.
std::vector<HostPort> ReadToldServers(const std::string& data_dir);

}  // namespace kvorum
