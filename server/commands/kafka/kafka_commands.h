#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/broker.pb.h"
#include "kvorum/v1/kafka.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Finalizes the features of a Kafka release, after checking that its brokers can load and use all
// stored metadata. From then on the other commands keep it that way.
absl::StatusOr<CommandResult<v1::EnableKafkaResponse>> Execute(
    const CommandContext& context, const v1::EnableKafkaRequest& request);

// Opens the Kafka listener of a restored or recovered cluster, unless brokers are running.
absl::StatusOr<CommandResult<v1::ResumeKafkaResponse>> Execute(
    const CommandContext& context, const v1::ResumeKafkaRequest& request);

// Ends the cluster with a final record, from which each controller creates a snapshot for KRaft.
absl::StatusOr<CommandResult<v1::HandBackResponse>> Execute(const CommandContext& context,
                                                            const v1::HandBackRequest& request);

// Returns one sentence for each kind of metadata in `image` that KRaft cannot hold.
std::vector<std::string> DescribeLeftBehind(const MetadataImage& image);

// Returns INVALID_REQUEST if the running brokers could not use this KRaft controller.
absl::Status CheckKraftController(const MetadataImage& image, const v1::KafkaVoter& controller);

absl::StatusOr<v1::DescribeKafkaResponse> Query(const QueryContext& context,
                                                const v1::DescribeKafkaRequest& request);

// Returns the record that tells Kafka brokers about `voters`, or nullopt if they already know.
// REQUIRES: kafka.is_enabled().
std::optional<v1::MetadataRecord> UpdateKafkaQuorum(const KafkaImage& kafka,
                                                    const std::vector<VoterLevels>& voters);

inline bool MayGrow(const v1::EnableKafkaRequest&, const MetadataImage&) { return false; }
inline bool MayGrow(const v1::ResumeKafkaRequest&, const MetadataImage&) { return false; }
inline bool MayGrow(const v1::HandBackRequest&, const MetadataImage&) { return false; }

// These requests name no resource that needs a permission of its own.
inline void AppendPermissions(const v1::EnableKafkaRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ResumeKafkaRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::HandBackRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::DescribeKafkaRequest&, RequiredPermissions&) {}

}  // namespace kvorum
