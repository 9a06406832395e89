#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::kafka {

// A snapshot file from which newly formatted KRaft controllers begin their log.
struct ExportedSnapshot {
  OffsetAndEpoch id;
  std::string bytes;
  std::vector<std::string> notes;  // on everything that stays behind
};

// `controllers` are the voters of a dynamic KRaft quorum, or empty for a static one. Returns
// INVALID_REQUEST if one has a broker's id, or has a known id at another address. Pure.
// REQUIRES: image->kafka().is_enabled().
absl::StatusOr<ExportedSnapshot> ExportToKraft(const std::shared_ptr<const MetadataImage>& image,
                                               const std::vector<v1::KafkaVoter>& controllers);

}  // namespace kvorum::kafka
