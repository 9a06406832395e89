#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/config/server_config.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// What a controller does that is told a cluster to join (ClusterService/Join). It becomes an
// observer, under an identity that its disk has drawn: it has no votes that an empty disk could
// have forgotten.

// Prepares the directory, which is empty but for `self`'s waiting identity. InvalidRequest if the
// request is malformed. Blocking.
absl::StatusOr<MetaProperties> FormatToFollow(const ServerConfig& config, const ReplicaKey& self,
                                              const v1::JoinRequest& request);

// As FormatToFollow, on a disk that has forgotten what its identity promised: it gives that up for
// `next`, which is drawn already. The caller holds the directory.
absl::StatusOr<MetaProperties> FormatForgottenToFollow(const ServerConfig& config,
                                                       const ReplicaKey& next,
                                                       const v1::JoinRequest& request);

// The answer of one that belongs to a cluster, as `member` says: OK if that is the one.
absl::StatusOr<v1::JoinResponse> AnswerAsMember(const v1::DescribeNodeResponse& member,
                                                const v1::JoinRequest& request);

// The other controllers that a joiner was told, kept beside meta.properties: it finds the leader
// through them whenever it has no log yet. Empty: none were.
std::vector<HostPort> ReadToldServers(const std::string& data_dir);

}  // namespace kvorum
