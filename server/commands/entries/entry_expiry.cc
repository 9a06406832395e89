#include "server/commands/entries/entry_expiry.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/entries/entries_commands.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/restored_image.h"

namespace kvorum {
namespace {

constexpr std::chrono::seconds kMaxEntryTtl = std::chrono::hours(24 * 3'653);

}  // namespace

absl::StatusOr<int64_t> ExpiryAfter(const google::protobuf::Duration& given,
                                    const StoreImage& store) {
  KVORUM_ASSIGN_OR_RETURN(const Duration ttl,
                          ParseDurationField("ttl", given, std::chrono::seconds(0), kMaxEntryTtl));
  if (given.seconds() == 0 && given.nanos() == 0) {
    return InvalidRequest("ttl is missing or 0; give a positive time, or use Put");
  }
  // The clock's next step can come at once, so it does not count towards the time to live.
  int64_t steps = std::max<int64_t>(std::chrono::ceil<std::chrono::seconds>(ttl).count(), 1) + 1;
  KVORUM_MUTANT(ExpiryOneStepEarly, --steps);
  return store.clock + steps;
}

absl::StatusOr<CommandResult<v1::PutExpiringEntryResponse>> Execute(
    const CommandContext& context, const v1::PutExpiringEntryRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const int64_t expires_at,
                          ExpiryAfter(request.ttl(), context.image.store()));
  return WithExpiry<v1::PutExpiringEntryResponse>(
      ExecutePut(context, TargetOf(request), request.value()), expires_at);
}

int64_t RemainingSeconds(const StoredEntry& entry, const StoreImage& store) {
  return std::max<int64_t>(entry.expires_at() - store.clock - 1, 0);
}

bool IsExpiryClockRunning(const MetadataImage& image) {
  return !image.entries().expiring.empty() && !AwaitsResume(image.provenance(), image.configs());
}

v1::MetadataRecord AdvanceExpiryClock(const StoreImage& store, int64_t seconds) {
  v1::MetadataRecord record;
  record.mutable_expiry_clock()->set_seconds(store.clock + seconds);
  return record;
}

bool HasDueEntries(const MetadataImage& image) {
  const auto& expiring = image.entries().expiring;
  return !expiring.empty() && expiring.begin()->key.expires_at <= image.store().clock;
}

std::vector<v1::MetadataRecord> RemoveDueEntries(const MetadataImage& image, size_t max_count) {
  std::vector<v1::MetadataRecord> records;
  for (const auto& [key, entry] : image.entries().expiring) {
    if (key.expires_at > image.store().clock || records.size() == max_count) {
      break;
    }
    records.push_back(RemovalOf(*entry));
  }
  return records;
}

}  // namespace kvorum
