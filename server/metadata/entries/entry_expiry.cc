#include "server/metadata/entries/entry_expiry.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/metadata/brokers/broker_fencing.h"
#include "server/metadata/entries/entries_commands.h"
#include "server/metadata/request_checks.h"
#include "server/metadata/restored_image.h"

namespace kvorum {
namespace {

constexpr std::chrono::seconds kMaxEntryTtl = std::chrono::hours(24 * 3'653);

// Returns a put without a value, which would be expensive to copy.
v1::PutEntryRequest TargetOf(const v1::PutExpiringEntryRequest& request) {
  v1::PutEntryRequest put;
  put.set_namespace_(request.namespace_());
  put.set_key(request.key());
  if (request.has_expected_version()) {
    put.set_expected_version(request.expected_version());
  }
  return put;
}

}  // namespace

absl::StatusOr<CommandResult<v1::PutExpiringEntryResponse>> Execute(
    const CommandContext& context, const v1::PutExpiringEntryRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(
      const Duration ttl,
      ParseDurationField("ttl", request.ttl(), std::chrono::seconds(0), kMaxEntryTtl));
  if (request.ttl().seconds() == 0 && request.ttl().nanos() == 0) {
    return InvalidRequest("ttl is missing or 0; give a positive time, or use Put");
  }
  KVORUM_ASSIGN_OR_RETURN(auto put, ExecutePut(context, TargetOf(request), request.value()));
  // The clock's next step can come at once, so it does not count towards the time to live.
  int64_t steps = std::max<int64_t>(std::chrono::ceil<std::chrono::seconds>(ttl).count(), 1) + 1;
  KVORUM_MUTANT(ExpiryOneStepEarly, --steps);
  put.records.front().mutable_entry()->set_expires_at(context.image.store().clock + steps);
  CommandResult<v1::PutExpiringEntryResponse> result;
  result.records = std::move(put.records);
  result.response.set_version(put.response.version());
  *result.response.mutable_stats() = put.response.stats();
  return result;
}

int64_t RemainingSeconds(const StoredEntry& entry, const StoreImage& store) {
  return std::max<int64_t>(entry.expires_at() - store.clock - 1, 0);
}

bool IsExpiryClockRunning(const MetadataImage& image) {
  return !image.entries().expiring.empty() &&
         !(WasRestored(image.provenance()) && AreBrokersHeldBack(image.configs()));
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
