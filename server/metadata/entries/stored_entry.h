#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "kvorum/v1/entry.pb.h"
#include "kvorum/v1/record.pb.h"

namespace kvorum {

// A snapshot's chunk has 1 MiB, and must hold a value together with its key.
inline constexpr size_t kMaxEntryValueBytes = 1'000'000;
// The limit for locks.
inline constexpr size_t kMaxSmallValueBytes = size_t{64} << 10;

// An EntryRecord as an image keeps it. All its texts share one allocation, so a small entry takes
// about two thirds of the message's memory. Immutable; usable on any thread.
class StoredEntry {
 public:
  explicit StoredEntry(const v1::EntryRecord& record);

  std::string_view namespace_() const { return {text_.get(), namespace_size_}; }
  std::string_view key() const { return After(namespace_(), key_size_); }
  std::string_view session_id() const { return After(key(), session_id_size_); }
  std::string_view value() const { return After(session_id(), value_size_); }
  int64_t version() const { return version_; }
  int64_t lock_number() const { return lock_number_; }
  bool has_owner() const { return has_owner_; }
  v1::EntryOwner owner() const;
  int64_t expires_at() const { return expires_at_; }  // by the expiry clock; 0: never
  int64_t created_version() const { return created_version_ == 0 ? version_ : created_version_; }
  int64_t write_count() const { return rewrite_count_ + 1; }
  int64_t created_ms() const { return created_ms_; }
  v1::EntryStats stats() const;

  // Returns the size that counts towards the limits of the store.
  int64_t size_bytes() const { return int64_t{key_size_} + value_size_; }
  // Returns the entry's part of the state hash.
  uint64_t hash() const { return hash_; }

  // Replaces the contents of `record`.
  void ToRecord(v1::EntryRecord& record) const;
  bool Equals(const v1::EntryRecord& record) const;

 private:
  static std::string_view After(std::string_view previous, uint32_t size) {
    return {previous.data() + previous.size(), size};
  }

  // NOLINTNEXTLINE(modernize-avoid-c-arrays): a vector or a string would add 16 bytes or more
  std::unique_ptr<char[]> text_;
  uint64_t hash_;
  int64_t version_;
  int64_t lock_number_;
  int64_t created_version_;
  int64_t rewrite_count_;
  int64_t created_ms_;
  int64_t modified_ms_;
  int64_t expires_at_;
  int64_t owner_epoch_;
  int32_t owner_id_;
  uint32_t namespace_size_;
  uint32_t key_size_;
  uint32_t session_id_size_;
  uint32_t value_size_;
  bool has_owner_;
};

v1::EntryStats StatsOf(const v1::EntryRecord& record);
// Returns true if `record` has a statistics field.
bool HasStats(const v1::EntryRecord& record);
void ClearStats(v1::EntryRecord& record);

}  // namespace kvorum
