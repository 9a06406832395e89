#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/shared_bytes.h"
#include "server/base/strong_int.h"

namespace kvorum::tenants {

// Counts a tenant's writes that changed a key, from 1. Requests and records carry raw numbers.
using Revision = StrongInt<struct RevisionTag, int64_t>;
using LeaseId = StrongInt<struct LeaseIdTag, int64_t>;

inline constexpr Revision kNoRevision{0};
inline constexpr Revision kMaxRevision{std::numeric_limits<int64_t>::max()};
inline constexpr LeaseId kNoLease{0};

// The position of one change in a tenant's history. A read at a place sees all earlier changes.
struct Place {
  Revision revision{0};
  int32_t index = 0;  // within the revision

  // Returns the place at which a read sees the state after `revision`.
  static Place After(Revision revision) { return {revision + 1, 0}; }

  friend auto operator<=>(const Place&, const Place&) = default;
};

// A range of keys in etcd's spelling. It borrows both bounds.
struct KeyRange {
  std::string_view key;
  std::string_view end;  // exclusive; empty for one key, and "\0" for no bound

  bool is_single() const { return end.empty(); }
  bool is_unbounded() const { return end.size() == 1 && end[0] == '\0'; }
  // Returns true if `other` is not above the range.
  bool Reaches(std::string_view other) const {
    return is_single() ? other <= key : is_unbounded() || other < end;
  }
  bool Contains(std::string_view other) const { return other >= key && Reaches(other); }
};

// One immutable version of a key, or none. Copies share one allocation, and any thread can use
// them.
class KeyVersion {
 public:
  // A key's cost beyond its bytes. It is part of the limits, so it does not follow the layout.
  static constexpr int64_t kOverheadBytes = 128;

  struct Fields {
    Revision create_revision{0};
    Revision mod_revision{0};
    int64_t version = 0;
    LeaseId lease{0};
    int32_t index = 0;  // of the change, within `mod_revision`

    friend bool operator==(const Fields&, const Fields&) = default;
  };

  KeyVersion() = default;
  KeyVersion(std::string_view key, std::string_view value, const Fields& fields);
  explicit KeyVersion(const v1::TenantKey& record);

  static Fields FieldsOf(const v1::TenantKey& record);

  // Unlike the size, the address needs no access to the version's memory.
  explicit operator bool() const { return bytes_.view().data() != nullptr; }

  // These require a version.
  const Fields& fields() const { return head().fields; }
  Place place() const { return {fields().mod_revision, fields().index}; }
  std::string_view key() const { return bytes_.view().substr(sizeof(Head), head().key_size); }
  std::string_view value() const { return bytes_.view().substr(sizeof(Head) + head().key_size); }
  void ToRecord(v1::TenantKey& record) const;

  // These return 0 for none.
  uint64_t hash() const { return *this ? head().hash : 0; }
  int64_t charged_bytes() const {
    return *this ? static_cast<int64_t>(bytes_.view().size() - sizeof(Head)) + kOverheadBytes : 0;
  }

 private:
  struct Head {
    Fields fields;
    uint64_t hash = 0;
    size_t key_size = 0;
  };

  const Head& head() const { return *reinterpret_cast<const Head*>(bytes_.view().data()); }

  SharedBytes bytes_;  // a Head, the key and the value
};

// Hashes a list of numbers in the same way on every platform.
uint64_t HashNumbers(std::initializer_list<uint64_t> numbers);

}  // namespace kvorum::tenants
