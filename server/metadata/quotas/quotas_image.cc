#include "server/metadata/quotas/quotas_image.h"

#include <fmt/format.h>

#include <cmath>
#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {
namespace {

uint64_t HashOf(const ClientQuota& quota, const std::string& key, double value) {
  return EntityHash(v1::MetadataRecord::kClientQuota, quota.ToRecord(key, value));
}

// The parts are by type, each once.
template <typename Record>
std::string CheckedKey(const Record& record, Offset offset) {
  KVORUM_CHECK(!record.entity().empty(), "offset {}: {}", offset, record.ShortDebugString());
  int previous = v1::QUOTA_ENTITY_TYPE_UNSPECIFIED;
  for (const v1::QuotaEntity& part : record.entity()) {
    KVORUM_CHECK(v1::QuotaEntityType_IsValid(part.type()), "offset {}: {}", offset,
                 record.ShortDebugString());
    KVORUM_CHECK(part.type() > previous, "offset {}: {}", offset, record.ShortDebugString());
    previous = part.type();
  }
  return QuotaEntityKey(record.entity());
}

void Replace(std::shared_ptr<const ClientQuota> quota, QuotasImage& image) {
  const std::string_view key = quota->entity_key;
  image.quotas.Insert(key, std::move(quota));
}

template <typename Record>
v1::ThingChange ChangeOfQuota(const Record& record, v1::ThingChange::Effect effect) {
  v1::ThingChange change = MakeChange(v1::THING_KIND_QUOTA, effect, "");
  *change.mutable_quota_entity() = record.entity();
  change.set_setting(record.key());
  return change;
}

}  // namespace

void QuotasImage::Replay(const v1::ClientQuotaRecord& record, Offset offset) {
  std::string entity_key = CheckedKey(record, offset);
  KVORUM_CHECK(!record.key().empty(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(std::isfinite(record.value()), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(record.value() > 0, "offset {}: {}", offset, record.ShortDebugString());
  auto quota = std::make_shared<ClientQuota>();
  if (const ClientQuota* current = Find(entity_key)) {
    *quota = *current;
  } else {
    quota->entity_key = std::move(entity_key);
    quota->entity = record.entity();
  }
  if (const auto found = quota->limits.find(record.key()); found != quota->limits.end()) {
    state_hash -= HashOf(*quota, found->first, found->second);
  }
  quota->limits[record.key()] = record.value();
  state_hash += HashOf(*quota, record.key(), record.value());
  Replace(std::move(quota), *this);
}

void QuotasImage::Replay(const v1::RemoveClientQuotaRecord& record, Offset offset) {
  const std::string entity_key = CheckedKey(record, offset);
  const ClientQuota* current = Find(entity_key);
  KVORUM_CHECK(current != nullptr, "offset {}: no such entity: {}", offset,
               record.ShortDebugString());
  const auto found = current->limits.find(record.key());
  KVORUM_CHECK(found != current->limits.end(), "offset {}: no such limit: {}", offset,
               record.ShortDebugString());
  state_hash -= HashOf(*current, found->first, found->second);
  if (current->limits.size() == 1) {
    quotas.Erase(std::string_view(entity_key));
    return;
  }
  auto quota = std::make_shared<ClientQuota>(*current);
  quota->limits.erase(record.key());
  Replace(std::move(quota), *this);
}

std::string QuotaEntityKey(const QuotaEntityParts& parts) {
  // By type, each once: the parts of a sound entity are at most three.
  std::map<int, std::string> texts;
  for (const v1::QuotaEntity& part : parts) {
    std::string text(1, static_cast<char>('0' + static_cast<int>(part.type())));
    // The default before all names; names end where no name can go on.
    text += part.has_name() ? "n" + part.name() + '\x01' : std::string("d");
    texts[static_cast<int>(part.type())] = std::move(text);
  }
  std::string key;
  for (const auto& [type, text] : texts) {
    key += text;
  }
  return key;
}

v1::ClientQuotaRecord ClientQuota::ToRecord(const std::string& key, double value) const {
  v1::ClientQuotaRecord record;
  *record.mutable_entity() = entity;
  record.set_key(key);
  record.set_value(value);
  return record;
}

QuotasCursor::QuotasCursor(const QuotasImage& image) : next_(image.quotas.begin()) {}

bool QuotasCursor::Next(v1::MetadataRecord& record) {
  if (quota_ == nullptr || next_limit_ == quota_->limits.end()) {
    if (next_ == decltype(next_)()) {
      return false;
    }
    quota_ = next_->value.get();
    next_limit_ = quota_->limits.begin();
    ++next_;
  }
  *record.mutable_client_quota() = quota_->ToRecord(next_limit_->first, next_limit_->second);
  ++next_limit_;
  return true;
}

QuotasCursor QuotasImage::Records() const { return QuotasCursor(*this); }

std::string QuotasImage::ToText() const {
  std::string text;
  for (const auto& [entity_key, quota] : quotas) {
    text += "  quota";
    for (const v1::QuotaEntity& part : quota->entity) {
      text += fmt::format(" {}={}", v1::QuotaEntityType_Name(part.type()),
                          part.has_name() ? part.name() : "(default)");
    }
    for (const auto& [key, value] : quota->limits) {
      text += fmt::format(" {}={}", key, value);
    }
    text += "\n";
  }
  return text;
}

EntityId EntityOf(const v1::ClientQuotaRecord& record) {
  return Hash64(QuotaEntityKey(record.entity()), v1::MetadataRecord::kClientQuota);
}
EntityId EntityOf(const v1::RemoveClientQuotaRecord& record) {
  return Hash64(QuotaEntityKey(record.entity()), v1::MetadataRecord::kClientQuota);
}

v1::ThingChange ChangeOf(const v1::ClientQuotaRecord& record) {
  return ChangeOfQuota(record, v1::ThingChange::EFFECT_SET);
}
v1::ThingChange ChangeOf(const v1::RemoveClientQuotaRecord& record) {
  return ChangeOfQuota(record, v1::ThingChange::EFFECT_REMOVED);
}

}  // namespace kvorum
