#include "server/metadata/credentials/credentials_image.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {
namespace {

uint64_t HashOf(const v1::UserScramCredentialRecord& record) {
  return EntityHash(v1::MetadataRecord::kUserScramCredential, record);
}

template <typename Record>
CredentialKey CheckedCredentialKey(const Record& record, Offset offset) {
  KVORUM_CHECK(!record.user().empty(), "offset {}: credential without a user", offset);
  KVORUM_CHECK(v1::ScramMechanism_IsValid(record.mechanism()), "offset {}: mechanism {} of user {}",
               offset, static_cast<int>(record.mechanism()), record.user());
  KVORUM_CHECK(record.mechanism() != v1::SCRAM_MECHANISM_UNSPECIFIED,
               "offset {}: no mechanism, user {}", offset, record.user());
  return {record.user(), record.mechanism()};
}

template <typename Record>
v1::ThingChange ChangeOfCredential(const Record& record, v1::ThingChange::Effect effect) {
  v1::ThingChange change = MakeChange(v1::THING_KIND_CREDENTIAL, effect, record.user());
  change.set_mechanism(record.mechanism());
  return change;
}

}  // namespace

void CredentialsImage::Replay(const v1::UserScramCredentialRecord& record, Offset offset) {
  if (const auto* current = credentials.Find(CheckedCredentialKey(record, offset))) {
    state_hash -= HashOf(**current);
  }
  auto shared = std::make_shared<const v1::UserScramCredentialRecord>(record);
  const CredentialKey key{shared->user(), shared->mechanism()};
  credentials.Insert(key, std::move(shared));
  state_hash += HashOf(record);
}

void CredentialsImage::Replay(const v1::RemoveUserScramCredentialRecord& record, Offset offset) {
  const CredentialKey key = CheckedCredentialKey(record, offset);
  const auto* current = credentials.Find(key);
  KVORUM_CHECK(current != nullptr, "offset {}: no credential {} of user {}", offset,
               static_cast<int>(record.mechanism()), record.user());
  state_hash -= HashOf(**current);
  credentials.Erase(key);
}

CredentialsImage::Cursor CredentialsImage::Records() const {
  return {credentials, [](const auto& entry, v1::MetadataRecord& record) {
            *record.mutable_user_scram_credential() = *entry.value;
          }};
}

std::string CredentialsImage::ToText() const {
  std::string text;
  for (const auto& [key, record] : credentials) {
    text += fmt::format("  credential {} {} iterations={}\n", key.user,
                        v1::ScramMechanism_Name(key.mechanism), record->iterations());
  }
  return text;
}

EntityId EntityOf(const v1::UserScramCredentialRecord& record) {
  return Hash64(record.user(), v1::MetadataRecord::kUserScramCredential);
}
EntityId EntityOf(const v1::RemoveUserScramCredentialRecord& record) {
  return Hash64(record.user(), v1::MetadataRecord::kUserScramCredential);
}

v1::ThingChange ChangeOf(const v1::UserScramCredentialRecord& record) {
  return ChangeOfCredential(record, v1::ThingChange::EFFECT_SET);
}
v1::ThingChange ChangeOf(const v1::RemoveUserScramCredentialRecord& record) {
  return ChangeOfCredential(record, v1::ThingChange::EFFECT_REMOVED);
}

}  // namespace kvorum
