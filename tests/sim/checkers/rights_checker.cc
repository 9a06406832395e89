#include "tests/sim/checkers/rights_checker.h"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "server/base/check.h"
#include "server/commands/entries/entries_commands.h"
#include "server/metadata/acls/authorizer.h"

namespace kvorum::sim {
namespace {

constexpr auto kEntry = v1::ACL_RESOURCE_TYPE_ENTRY;

bool HasEntries(const google::protobuf::RepeatedPtrField<v1::MetadataRecord>& records) {
  return std::any_of(records.begin(), records.end(), [](const v1::MetadataRecord& record) {
    return record.has_entry() || record.has_remove_entry();
  });
}

}  // namespace

void RightsChecker::Sweep() {
  for (; next_batch_ < world_.ghost.batches().size(); ++next_batch_) {
    const GhostBatch& batch = world_.ghost.batches()[next_batch_];
    CheckWrites(batch);
    const bool may_read =
        Authorizer(batch.image->acls(), *caller_).AllowsPrefix(v1::ACL_OPERATION_READ, kEntry, "");
    if (may_read != rights_.rbegin()->second) {
      rights_.emplace(batch.batch.end_offset(), may_read);
    }
  }
}

void RightsChecker::CheckWrites(const GhostBatch& batch) const {
  for (const v1::MetadataRecord& record : batch.records) {
    const bool is_removal = record.has_remove_entry();
    const std::string& key = is_removal ? record.remove_entry().key() : record.entry().key();
    if (!key.starts_with(prefix_)) {
      continue;
    }
    const auto before = world_.ghost.ImageAt(batch.batch.base_offset);
    KVORUM_CHECK(Authorizer(before->acls(), *caller_)
                     .Allows(is_removal ? v1::ACL_OPERATION_DELETE : v1::ACL_OPERATION_WRITE,
                             kEntry, EntryResourceName("", key)),
                 "invariant 45 RightsHold: {} wrote {} at {}, where it had no right to",
                 caller_->principal, key, batch.batch.base_offset);
  }
}

bool RightsChecker::MayReadAt(Offset position) const {
  return std::prev(rights_.upper_bound(position))->second;
}

bool RightsChecker::MayReadSince(Offset first) const {
  return std::any_of(std::prev(rights_.upper_bound(first)), rights_.end(),
                     [](const auto& since) { return since.second; });
}

void RightsChecker::OnRead(const v1::GetEntryResponse& response) {
  Sweep();
  const Offset position(response.header().applied().offset());
  KVORUM_CHECK(MayReadAt(position), "invariant 45 RightsHold: {} reads the state at {}",
               caller_->principal, position);
}

void RightsChecker::OnUpdate(const v1::MetadataUpdate& update) {
  Sweep();
  if (update.has_hello()) {
    stream_start_ = Offset(update.hello().start().offset());
  } else if (update.has_snapshot_end()) {
    stream_start_ = Offset(update.snapshot_end().position().offset());
  }
  has_snapshot_entries_ = !update.has_hello() &&
                          (has_snapshot_entries_ || HasEntries(update.snapshot_chunk().records()));
  if (update.has_snapshot_end() && std::exchange(has_snapshot_entries_, false)) {
    const Offset position(update.snapshot_end().position().offset());
    KVORUM_CHECK(MayReadAt(position), "invariant 45 RightsHold: {} is told the state at {}",
                 caller_->principal, position);
  }
  if (update.has_commit() && HasEntries(update.commit().records())) {
    const Offset position(update.commit().to().offset());
    KVORUM_CHECK(MayReadSince(position),
                 "invariant 45 RightsHold: {} is told of a commit up to {}, and has had no right "
                 "to it since",
                 caller_->principal, position);
    // A revocation that is undone before the publisher sees it does not end an open stream, so only
    // a stream's start is checked against the permissions of its time.
    KVORUM_CHECK(MayReadAt(stream_start_),
                 "invariant 45 RightsHold: {} resumes from {}, where it could not read",
                 caller_->principal, stream_start_);
  }
}

}  // namespace kvorum::sim
