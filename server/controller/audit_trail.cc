#include "server/controller/audit_trail.h"

#include <fmt/format.h>

#include <optional>

#include "server/base/uuid.h"
#include "server/metadata/thing_change.h"

namespace kvorum::controller {
namespace {

// The limit for one request. The metadata log still has every change.
constexpr size_t kMaxLines = 100;

bool IsAudited(const v1::MetadataRecord& record) {
  return record.has_access_control_entry() || record.has_remove_access_control_entry() ||
         record.has_user_scram_credential() || record.has_remove_user_scram_credential() ||
         record.has_feature_level() || record.has_block() || record.has_remove_block() ||
         record.has_topic_policy() || record.has_remove_topic_policy() || record.has_tenant();
}

std::string Describe(const v1::MetadataRecord& record, const MetadataImage& before) {
  v1::ThingChange change = DescribeChange(record, [](const std::string&) { return ""; });
  if (record.has_remove_access_control_entry()) {
    // The record holds only the id, so look up the ACL that it removes.
    const std::optional<Uuid> id = Uuid::FromBytes(record.remove_access_control_entry().id());
    if (const auto* found = id.has_value() ? before.acls().by_id.Find(*id) : nullptr) {
      *change.mutable_acl() = (*found)->binding();
    }
  }
  return ToLogText(change);
}

}  // namespace

void AuditTrail::Note(const Caller* caller, const std::vector<v1::MetadataRecord>& records,
                      const MetadataImage& before, Offset offset) {
  size_t count = 0;
  for (const v1::MetadataRecord& record : records) {
    if (IsAudited(record) && ++count <= kMaxLines) {
      waiting_.push_back({offset, fmt::format("{} offset={} {}", ToLogText(caller), offset,
                                              Describe(record, before))});
    }
    ++offset;
  }
  if (count > kMaxLines) {
    waiting_.push_back(
        {waiting_.back().offset, fmt::format("{} and {} more; see `kvorumctl history`",
                                             ToLogText(caller), count - kMaxLines)});
  }
}

void AuditTrail::NotePolicyWarnings(const Caller* caller, const std::vector<std::string>& warnings,
                                    Offset offset) {
  policy_warnings_ += static_cast<int64_t>(warnings.size());
  for (size_t i = 0; i < warnings.size() && i < kMaxLines; ++i) {
    waiting_.push_back(
        {offset, fmt::format("{} offset={} warning: {}", ToLogText(caller), offset, warnings[i]),
         /*is_violation=*/true});
  }
}

void AuditTrail::NoteRefusedCreations(TimePoint now, const Caller* caller,
                                      const std::vector<std::string>& refusals) {
  for (const std::string& refusal : refusals) {
    if (now >= refusals_expire_) {
      recent_refusals_.clear();
      refusals_expire_ = now + std::chrono::minutes(1);
    }
    if (recent_refusals_.size() < kMaxLines && recent_refusals_.insert(refusal).second) {
      on_violation_(fmt::format("{} refused to create a topic: {}", ToLogText(caller), refusal));
    }
  }
}

void AuditTrail::OnCommitted(Offset committed_end) {
  while (!waiting_.empty() && waiting_.front().offset < committed_end) {
    ObserverOf(waiting_.front())(waiting_.front().text);
    waiting_.pop_front();
  }
}

void AuditTrail::OnDeactivated() {
  for (const Line& line : std::exchange(waiting_, {})) {
    ObserverOf(line)(line.text + " (outcome unknown)");
  }
}

}  // namespace kvorum::controller
