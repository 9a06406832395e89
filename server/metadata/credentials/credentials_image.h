#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// One credential of a user. Ordered so that a user's are a range.
struct CredentialKey {
  std::string_view user;
  v1::ScramMechanism mechanism = v1::SCRAM_MECHANISM_UNSPECIFIED;

  friend constexpr auto operator<=>(const CredentialKey&, const CredentialKey&) = default;
};

// All SCRAM credentials. What is printed of them, by checks too, names user and mechanism only: it
// ends in logs, where no key belongs.
struct CredentialsImage {
  // The key views the record's own text, which lives as long as the node.
  PersistentMap<CredentialKey, std::shared_ptr<const v1::UserScramCredentialRecord>> credentials;
  uint64_t state_hash = 0;

  void Replay(const v1::UserScramCredentialRecord& record, Offset offset);
  void Replay(const v1::RemoveUserScramCredentialRecord& record, Offset offset);

  using Cursor = MapCursor<decltype(credentials)>;
  Cursor Records() const;
  std::string ToText() const;
};

// A user's credentials.
EntityId EntityOf(const v1::UserScramCredentialRecord& record);
EntityId EntityOf(const v1::RemoveUserScramCredentialRecord& record);

v1::ThingChange ChangeOf(const v1::UserScramCredentialRecord& record);
v1::ThingChange ChangeOf(const v1::RemoveUserScramCredentialRecord& record);

}  // namespace kvorum
