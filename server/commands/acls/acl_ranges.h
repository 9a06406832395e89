#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/metadata/metadata_image.h"

// The rules for ACLs whose host is a CIDR range (metadata rule A9).
namespace kvorum {

// The level of Kafka's metadata.version from which every broker matches ranges (KIP-1276).
inline constexpr int32_t kKafkaAclRangesLevel = 32;

// Checks the host of a new ACL. Returns UNSUPPORTED_VERSION if it contains a slash and the cluster
// cannot use ranges yet, or INVALID_REQUEST if it is a malformed range.
absl::Status CheckNewAclHost(const MetadataImage& image, std::string_view host);

// Returns a warning if an ACL with this host matches no client, or else an empty string.
std::string AclHostWarning(const MetadataImage& image, std::string_view host);

inline bool HasRange(const AclKey& key) { return key.host.kind == AclHost::Kind::kRange; }

// Describes the first selected ACLs for an error message. The text is empty if there are none.
std::string ListAcls(const AclsImage& acls, bool (*is_selected)(const AclKey&));

// Returns INVALID_UPDATE_VERSION, listing the ACLs, if brokers at `kafka_level` could ignore stored
// ranges.
absl::Status CheckRangesForKafka(const AclsImage& acls, int32_t kafka_level);

}  // namespace kvorum
