#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

// The layout that the reader and the writer share. bbolt's integers are little-endian on every
// platform that we support. The integers in etcd's keys are big-endian.
//
//   page:           id (8), type (2), element count (2), overflow pages (4), elements, their data
//   branch element: data offset (4), key size (4), child page (8)
//   leaf element:   flags (4), data offset (4), key size (4), value size (4)
//   bucket value:   root page (8), sequence (8), and an inline leaf if the root page is 0
//   meta:           magic (4), version (4), page size (4), flags (4), root bucket (16),
//                   free list page (8), page count (8), transaction id (8), checksum (8)
//
// A data offset is relative to its element. Pages 0 and 1 are meta pages.
namespace kvorum::etcd_snapshot {

inline constexpr size_t kPageHeaderBytes = 16;
inline constexpr size_t kElementBytes = 16;
inline constexpr size_t kBucketHeaderBytes = 16;
inline constexpr size_t kMetaChecksumOffset = 56;
inline constexpr size_t kMetaBytes = 64;
inline constexpr size_t kHashBytes = 32;

inline constexpr uint32_t kMagic = 0xED0CDAED;
inline constexpr uint32_t kFormatVersion = 2;
inline constexpr uint32_t kBucketFlag = 1;

enum class PageType : uint16_t { kBranch = 1, kLeaf = 2, kMeta = 4, kFreeList = 16 };

// The bucket "key" maps a revision to a KeyValue message. A revision is the main revision (8), an
// underscore, and the index within the main revision (8). A deletion has a final 't'.
inline constexpr std::string_view kKeyBucket = "key";
inline constexpr size_t kRevisionBytes = 17;
inline constexpr char kDeletionMark = 't';
// The bucket "lease" maps an id (8) to a Lease message.
inline constexpr std::string_view kLeaseBucket = "lease";
inline constexpr std::string_view kMetaBucket = "meta";
inline constexpr std::string_view kFinishedCompaction = "finishedCompactRev";
inline constexpr std::string_view kScheduledCompaction = "scheduledCompactRev";
inline constexpr std::string_view kUserBucket = "authUsers";
inline constexpr std::string_view kRoleBucket = "authRoles";
inline constexpr std::string_view kAuthBucket = "auth";
inline constexpr std::string_view kAuthEnabled = "authEnabled";
inline constexpr std::string_view kAuthRevision = "authRevision";

// The field numbers of the messages.
enum KeyField { kKeyField = 1, kCreateField, kModField, kVersionField, kValueField, kLeaseField };
enum LeaseField { kIdField = 1, kTtlField };
enum UserField { kNameField = 1, kPasswordField, kRolesField, kOptionsField };
enum RoleField { kPermissionsField = 2 };
enum PermissionField { kTypeField = 1, kStartField, kEndField };
enum PermissionType { kRead, kWrite, kReadWrite };

// Returns the checksum of a meta page, which is FNV-1a over the fields before it.
constexpr uint64_t MetaChecksum(std::string_view meta) {
  uint64_t hash = 0xCBF29CE484222325;
  for (const char byte : meta.substr(0, kMetaChecksumOffset)) {
    hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001B3;
  }
  return hash;
}

}  // namespace kvorum::etcd_snapshot
