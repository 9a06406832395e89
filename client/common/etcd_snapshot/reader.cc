#include "client/common/etcd_snapshot/reader.h"

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "client/common/etcd_snapshot/format.h"
#include "client/common/text/foreign_format.h"
#include "client/common/text/wire_format.h"

namespace kvorum::etcd_snapshot {
namespace {

constexpr uint64_t kMinPageBytes = 512;
constexpr uint64_t kMaxPageBytes = 65536;
constexpr int kMaxDepth = 64;

// REQUIRES: `bytes` has at least `offset + size` bytes.
uint64_t LittleEndianAt(std::string_view bytes, size_t offset, size_t size) {
  uint64_t value = 0;
  while (size-- > 0) {
    value = value << 8 | static_cast<unsigned char>(bytes[offset + size]);
  }
  return value;
}

int64_t BigEndianPrefix(std::string_view bytes) {
  uint64_t value = 0;
  for (const char byte : bytes.substr(0, 8)) {
    value = value << 8 | static_cast<unsigned char>(byte);
  }
  return static_cast<int64_t>(value);
}

absl::Status Damaged(std::string_view problem) {
  return absl::InvalidArgumentError(fmt::format("is damaged: {}", problem));
}

struct Meta {
  uint64_t page_bytes;
  std::string_view root_bucket;
  uint64_t page_count;
  uint64_t transaction;
};

std::optional<Meta> MetaAt(std::string_view file, size_t offset) {
  if (file.size() < offset + kPageHeaderBytes + kMetaBytes) {
    return std::nullopt;
  }
  const std::string_view meta = file.substr(offset + kPageHeaderBytes, kMetaBytes);
  const uint64_t page_bytes = LittleEndianAt(meta, 8, 4);
  if (LittleEndianAt(meta, 0, 4) != kMagic || LittleEndianAt(meta, 4, 4) != kFormatVersion ||
      LittleEndianAt(meta, kMetaChecksumOffset, 8) != MetaChecksum(meta) ||
      page_bytes < kMinPageBytes || page_bytes > kMaxPageBytes ||
      (offset != 0 && offset != page_bytes)) {
    return std::nullopt;
  }
  return Meta{page_bytes, meta.substr(16, kBucketHeaderBytes), LittleEndianAt(meta, 40, 8),
              LittleEndianAt(meta, 48, 8)};
}

// Returns the valid meta page of the latest transaction. A crash can tear the other one.
std::optional<Meta> NewestMeta(std::string_view file) {
  const std::optional<Meta> first = MetaAt(file, 0);
  std::optional<Meta> second = first ? MetaAt(file, first->page_bytes) : std::nullopt;
  for (size_t offset = kMinPageBytes; !first && !second && offset <= kMaxPageBytes; offset *= 2) {
    second = MetaAt(file, offset);
  }
  return !first || (second && second->transaction > first->transaction) ? second : first;
}

bool HashMatches(std::string_view file) {
  std::array<unsigned char, kHashBytes> hash{};
  const size_t size = file.size() - kHashBytes;
  return EVP_Digest(file.data(), size, hash.data(), nullptr, EVP_sha256(), nullptr) == 1 &&
         file.substr(size) == std::string_view(reinterpret_cast<char*>(hash.data()), hash.size());
}

// Walks the buckets of a bbolt database. Pages and rows must not overlap, so the work is linear in
// the size of any file.
class BucketWalker {
 public:
  // Returns false if the row is invalid.
  using Visitor = std::function<bool(std::string_view key, std::string_view value)>;

  // REQUIRES: `file` has all pages of `meta`.
  BucketWalker(std::string_view file, const Meta& meta)
      : file_(file), page_bytes_(meta.page_bytes), is_visited_(meta.page_count) {}

  // Visits the rows of a bucket in the order of their keys. Does nothing after an error.
  void Walk(std::string_view name, std::string_view bucket, const Visitor& visit) {
    if (!status_.ok()) {
      return;
    }
    previous_key_ = {};
    const bool is_valid =
        bucket.size() >= kBucketHeaderBytes &&
        (LittleEndianAt(bucket, 0, 8) == 0 ? WalkNode(bucket.substr(kBucketHeaderBytes), 0, visit)
                                           : WalkPage(LittleEndianAt(bucket, 0, 8), 0, visit));
    if (!is_valid) {
      status_ = Damaged(fmt::format("the bucket '{}' is invalid at page {}", name, last_page_));
    }
  }

  const absl::Status& status() const { return status_; }

 private:
  bool WalkPage(uint64_t id, int depth, const Visitor& visit) {
    last_page_ = id;
    if (id >= is_visited_.size() || depth > kMaxDepth) {
      return false;
    }
    const std::string_view page = file_.substr(id * page_bytes_);
    const uint64_t count = LittleEndianAt(page, 12, 4) + 1;
    if (LittleEndianAt(page, 0, 8) != id || count > is_visited_.size() - id) {
      return false;
    }
    for (uint64_t i = id; i < id + count; ++i) {
      if (is_visited_[i]) {
        return false;
      }
      is_visited_[i] = true;
    }
    return WalkNode(page.substr(0, count * page_bytes_), depth, visit);
  }

  bool WalkNode(std::string_view node, int depth, const Visitor& visit) {
    if (node.size() < kPageHeaderBytes) {
      return false;
    }
    const auto type = static_cast<PageType>(LittleEndianAt(node, 8, 2));
    const size_t elements_end = kPageHeaderBytes + LittleEndianAt(node, 10, 2) * kElementBytes;
    if ((type != PageType::kBranch && type != PageType::kLeaf) || elements_end > node.size()) {
      return false;
    }
    size_t data_end = elements_end;
    for (size_t at = kPageHeaderBytes; at < elements_end; at += kElementBytes) {
      if (type == PageType::kBranch) {
        if (!WalkPage(LittleEndianAt(node, at + 8, 8), depth + 1, visit)) {
          return false;
        }
        continue;
      }
      const size_t start = at + LittleEndianAt(node, at + 4, 4);
      const size_t key_size = LittleEndianAt(node, at + 8, 4);
      const size_t value_size = LittleEndianAt(node, at + 12, 4);
      if (start < std::exchange(data_end, start + key_size + value_size) ||
          data_end > node.size()) {
        return false;
      }
      const std::string_view key = node.substr(start, key_size);
      if (key <= std::exchange(previous_key_, key) ||
          !visit(key, node.substr(start + key_size, value_size))) {
        return false;
      }
    }
    return true;
  }

  const std::string_view file_;
  const uint64_t page_bytes_;
  std::vector<bool> is_visited_;
  std::string_view previous_key_;
  uint64_t last_page_ = 0;
  absl::Status status_;
};

// The fields of a protobuf message by their numbers. Generated code would copy every value.
struct MessageFields {
  std::array<int64_t, kLeaseField + 1> integers{};
  std::array<std::string_view, kLeaseField + 1> strings{};
  std::vector<std::string_view> list;
};

// Collects all values of the string field `list_field`, unless that is 0.
std::optional<MessageFields> ParseFields(std::string_view bytes, uint64_t list_field = 0) {
  if (bytes.size() > INT32_MAX) {
    return std::nullopt;
  }
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(bytes.data()),
                                            static_cast<int>(bytes.size()));
  MessageFields fields;
  while (in.CurrentPosition() < std::ssize(bytes)) {
    const uint32_t tag = in.ReadTag();
    uint64_t value = 0;
    if (tag == 0 || !in.ReadVarint64(&value)) {
      return std::nullopt;
    }
    const uint32_t number = tag >> 3 <= kLeaseField ? tag >> 3 : 0;  // 0 collects unknown fields
    const std::string_view rest = bytes.substr(in.CurrentPosition());
    if ((tag & 7) == wire_format::kVarint) {
      fields.integers[number] = static_cast<int64_t>(value);
    } else if ((tag & 7) == wire_format::kLengthDelimited && value <= rest.size() &&
               in.Skip(static_cast<int>(value))) {
      fields.strings[number] = rest.substr(0, value);
      if (number == list_field && number != 0) {
        fields.list.push_back(fields.strings[number]);
      }
    } else {
      return std::nullopt;
    }
  }
  return fields;
}

// Appends a row of the bucket "key" to `snapshot.keys`. A deletion gets the version 0.
bool AddChange(std::string_view revision, std::string_view message, Snapshot& snapshot) {
  const bool is_deletion =
      revision.size() == kRevisionBytes + 1 && revision.back() == kDeletionMark;
  const std::optional<MessageFields> fields = ParseFields(message);
  if ((revision.size() != kRevisionBytes && !is_deletion) || revision[8] != '_' || !fields) {
    return false;
  }
  snapshot.revision = std::max(snapshot.revision, BigEndianPrefix(revision));
  if (message.empty()) {
    return true;  // It only marks a revision, as after `etcdutl snapshot restore --bump-revision`.
  }
  const Key key{.key = fields->strings[kKeyField],
                .value = fields->strings[kValueField],
                .create_revision = fields->integers[kCreateField],
                .mod_revision = fields->integers[kModField],
                .version = is_deletion ? 0 : fields->integers[kVersionField],
                .lease = fields->integers[kLeaseField]};
  snapshot.keys.push_back(key);
  return is_deletion || (!key.key.empty() && key.version > 0 && key.version <= key.mod_revision &&
                         key.create_revision > 0 && key.create_revision <= key.mod_revision &&
                         key.mod_revision == BigEndianPrefix(revision));
}

bool AddLease(std::string_view id, std::string_view message, Snapshot& snapshot) {
  const std::optional<MessageFields> fields = ParseFields(message);
  if (!fields || id.size() != 8 || fields->integers[kIdField] != BigEndianPrefix(id)) {
    return false;
  }
  snapshot.leases.push_back({fields->integers[kIdField], fields->integers[kTtlField]});
  return snapshot.leases.back().id != 0;
}

// A compaction can remove the last change, if that was a deletion.
bool AddCompaction(std::string_view name, std::string_view revision, Snapshot& snapshot) {
  if (name != kFinishedCompaction && name != kScheduledCompaction) {
    return true;
  }
  snapshot.revision = std::max(snapshot.revision, BigEndianPrefix(revision));
  return revision.size() == kRevisionBytes;
}

// Reduces changes in the order of their revisions to the live keys.
void KeepLiveKeys(std::vector<Key>& changes) {
  std::stable_sort(changes.begin(), changes.end(),
                   [](const Key& a, const Key& b) { return a.key < b.key; });
  size_t kept = 0;
  for (size_t i = 0; i < changes.size(); ++i) {
    const bool is_last = i + 1 == changes.size() || changes[i + 1].key != changes[i].key;
    if (is_last && changes[i].version > 0) {
      changes[kept++] = changes[i];
    }
  }
  changes.resize(kept);
}

bool AddUser(std::string_view name, std::string_view message, Snapshot& snapshot) {
  const std::optional<MessageFields> fields = ParseFields(message, kRolesField);
  const auto options = fields ? ParseFields(fields->strings[kOptionsField]) : std::nullopt;
  if (options) {
    snapshot.users.push_back(
        {name, fields->strings[kPasswordField], fields->list, options->integers[1] != 0});
  }
  return options.has_value();
}

bool AddRole(std::string_view name, std::string_view message, Snapshot& snapshot) {
  const std::optional<MessageFields> fields = ParseFields(message, kPermissionsField);
  Role& role = snapshot.roles.emplace_back(Role{name});
  return fields && std::ranges::all_of(fields->list, [&role](std::string_view item) {
           const std::optional<MessageFields> permission = ParseFields(item);
           if (permission) {
             const int64_t type = permission->integers[kTypeField];
             role.permissions.push_back(
                 {permission->strings[kStartField], permission->strings[kEndField],
                  type == kRead || type == kReadWrite, type == kWrite || type == kReadWrite});
           }
           return permission.has_value();
         });
}

absl::Status ReadBuckets(std::string_view file, const Meta& meta, Snapshot& snapshot) {
  BucketWalker walker(file, meta);
  std::map<std::string_view, std::string_view> buckets;
  walker.Walk("root", meta.root_bucket,
              [&](auto name, auto bucket) { return buckets.emplace(name, bucket).second; });
  if (walker.status().ok() && (!buckets.contains(kKeyBucket) || !buckets.contains(kMetaBucket))) {
    return absl::InvalidArgumentError(
        "is a bbolt database of another program, because it lacks etcd's buckets 'key' and 'meta'");
  }
  const auto walk = [&](std::string_view name, auto add) {
    if (buckets.contains(name)) {
      walker.Walk(name, buckets[name],
                  [&](auto key, auto value) { return add(key, value, snapshot); });
    }
  };
  walk(kKeyBucket, AddChange);
  walk(kLeaseBucket, AddLease);
  walk(kMetaBucket, AddCompaction);
  walk(kUserBucket, AddUser);
  walk(kRoleBucket, AddRole);
  walk(kAuthBucket, [](std::string_view name, std::string_view value, Snapshot& out) {
    out.is_authentication_on =
        out.is_authentication_on || (name == kAuthEnabled && value == "\x01");
    return true;
  });
  return walker.status();
}

}  // namespace

absl::StatusOr<Snapshot> Read(std::string_view file) {
  const std::optional<Meta> meta = NewestMeta(file);
  if (!meta) {
    return absl::InvalidArgumentError(DescribeForeignFormat(file).value_or(
        "is not an etcd snapshot. Create one with `etcdctl snapshot save FILE`"));
  }
  const size_t trailing_bytes = file.size() % meta->page_bytes;
  if (file.size() / meta->page_bytes < meta->page_count) {
    return absl::InvalidArgumentError(
        fmt::format("is truncated: it has {} of its {} pages. Save or copy it again",
                    file.size() / meta->page_bytes, meta->page_count));
  }
  Snapshot snapshot;
  snapshot.has_hash = trailing_bytes == kHashBytes;
  if (trailing_bytes != 0 && !snapshot.has_hash) {
    return absl::InvalidArgumentError(fmt::format(
        "is truncated or extended: its hash has {} bytes instead of {}. Save or copy it again",
        trailing_bytes, kHashBytes));
  }
  if (snapshot.has_hash && !HashMatches(file)) {
    return Damaged("its SHA-256 does not match. Save or copy it again");
  }
  if (absl::Status status = ReadBuckets(file, *meta, snapshot); !status.ok()) {
    return status;
  }
  KeepLiveKeys(snapshot.keys);
  return snapshot;
}

}  // namespace kvorum::etcd_snapshot
