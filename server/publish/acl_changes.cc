#include "server/publish/acl_changes.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/base/uuid.h"
#include "server/metadata/acls/authorizer.h"
#include "server/metadata/metadata_level.h"
#include "server/publish/filtered_tail.h"

namespace kvorum::publish {
namespace {

struct Change {
  std::string_view principal;
  bool is_grant = false;
};

// Returns whose permissions `record` changes, or nullopt if it changes none. A removed ACL is
// looked up in `before`. One that is not there counts as a grant to everyone.
std::optional<Change> ChangeOfPermissions(const v1::MetadataRecord& record, const AclsImage& before,
                                          const AclsImage& newest) {
  if (record.has_access_control_entry()) {
    const v1::AclBinding& binding = record.access_control_entry().binding();
    return Change{binding.principal(), binding.permission() == v1::ACL_PERMISSION_ALLOW};
  }
  if (record.has_remove_access_control_entry()) {
    const std::optional<Uuid> id = Uuid::FromBytes(record.remove_access_control_entry().id());
    const AclsImage::RecordPtr* removed = id.has_value() ? before.by_id.Find(*id) : nullptr;
    if (removed == nullptr) {
      return Change{kEveryPrincipal, /*is_grant=*/true};
    }
    const v1::AclBinding& binding = (*removed)->binding();
    return Change{binding.principal(), binding.permission() == v1::ACL_PERMISSION_DENY};
  }
  if (record.has_block()) {
    return Change{record.block().principal(), /*is_grant=*/false};
  }
  if (record.has_remove_block()) {
    return Change{record.remove_block().principal(), /*is_grant=*/true};
  }
  // The metadata level decides whether ACLs with a range of hosts take effect.
  if (record.feature_level().name() == kMetadataVersionFeature) {
    return Change{kEveryPrincipal, /*is_grant=*/newest.range_count > 0};
  }
  return std::nullopt;
}

}  // namespace

void AclChanges::OnImage(std::shared_ptr<const AclsImage> newest, Offset end, bool is_contiguous) {
  if (acls_ == nullptr || !is_contiguous) {
    Restart(end);
  } else if (newest != acls_) {
    NoteRun(*newest, end);
  }
  acls_ = std::move(newest);
  run_.clear();
}

void AclChanges::NoteRun(const AclsImage& newest, Offset end) {
  bool is_explained = false;
  for (const CommittedUpdate& update : run_) {
    Offset offset = update.from;
    for (const v1::MetadataRecord& record : DecodeCommitted(update)) {
      if (const std::optional<Change> change = ChangeOfPermissions(record, *acls_, newest)) {
        Note(change->principal, change->is_grant, offset);
        is_explained = true;
      }
      ++offset;
    }
  }
  if (!is_explained || by_principal_.size() > kMaxPrincipals) {
    Restart(end);
  }
}

void AclChanges::Note(std::string_view principal, bool is_grant, Offset offset) {
  Ends& ends = by_principal_[std::string(principal)];
  last_change_ = offset + 1;
  ends.change = last_change_;
  ends.grant = is_grant ? last_change_ : ends.grant;
}

void AclChanges::Restart(Offset end) {
  by_principal_.clear();
  known_from_ = end;
  last_change_ = end;
}

AclChanges::Ends AclChanges::EndsOf(const Caller& caller) const {
  Ends latest;
  for (const std::string_view principal : Authorizer(*acls_, caller).Principals()) {
    if (const auto found = by_principal_.find(principal); found != by_principal_.end()) {
      latest = {std::max(latest.change, found->second.change),
                std::max(latest.grant, found->second.grant)};
    }
  }
  return latest;
}

bool AclChanges::MayHaveChanged(const Caller& caller, Offset offset) const {
  return last_change_ > offset && (known_from_ > offset || EndsOf(caller).change > offset);
}

bool AclChanges::MayHaveGranted(const Caller& caller, Offset offset) const {
  return EndsOf(caller).grant > offset;
}

bool AclChanges::MayGrant(const Caller& caller, const CommittedUpdate& batch) const {
  const std::vector<std::string_view> principals = Authorizer(*acls_, caller).Principals();
  return std::ranges::any_of(DecodeCommitted(batch), [&](const v1::MetadataRecord& record) {
    const std::optional<Change> change = ChangeOfPermissions(record, *acls_, *acls_);
    return change.has_value() && change->is_grant &&
           std::ranges::find(principals, change->principal) != principals.end();
  });
}

}  // namespace kvorum::publish
