#include "server/commands/acls/acls_commands.h"

#include <fmt/format.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/acls/acl_filter.h"
#include "server/commands/acls/acl_ranges.h"
#include "server/commands/acls/acl_search.h"
#include "server/commands/common/item_status.h"
#include "server/commands/common/paging.h"
#include "server/metadata/record_codec.h"

namespace kvorum {
namespace {

absl::Status TooManyAcls(size_t limit) {
  return MakeError(ErrorReason::LIMIT_EXCEEDED,
                   fmt::format("there are {} access control entries, the limit of the cluster; "
                               "delete some first, use prefixes, or raise max-acls",
                               limit));
}

// Returns the id of the ACL, and adds its record unless it exists or is already `planned`.
absl::StatusOr<Uuid> FindOrPlanAcl(const CommandContext& context, const v1::AclBinding& binding,
                                   std::map<AclKey, Uuid>& planned,
                                   std::vector<v1::MetadataRecord>& records) {
  KVORUM_RETURN_IF_ERROR(ValidateAclBinding(binding));
  const AclsImage& acls = context.image.acls();
  const AclKey key = AclKey::Of(binding);
  if (const AclsImage::RecordPtr* existing = acls.by_binding.Find(key)) {
    return *Uuid::FromBytes((*existing)->id());
  }
  if (!planned.contains(key)) {
    KVORUM_RETURN_IF_ERROR(CheckNewAclHost(context.image, binding.host()));
    if (acls.by_id.size() + planned.size() >= context.limits.max_acls) {
      return TooManyAcls(context.limits.max_acls);
    }
    records.push_back(MakeAclRecord(context, binding));
    planned.emplace(key, *Uuid::FromBytes(records.back().access_control_entry().id()));
  }
  return planned.at(key);
}

}  // namespace

v1::MetadataRecord MakeAclRecord(const CommandContext& context, const v1::AclBinding& binding) {
  Uuid id = Uuid::FromRandom(context.random);
  while (context.image.acls().by_id.Contains(id)) {
    id = Uuid::FromRandom(context.random);
  }
  v1::MetadataRecord record;
  record.mutable_access_control_entry()->set_id(id.ToBytes());
  *record.mutable_access_control_entry()->mutable_binding() = binding;
  return record;
}

v1::MetadataRecord MakeAclRemoval(const MetadataImage& image,
                                  const v1::AccessControlEntryRecord& acl) {
  v1::MetadataRecord record;
  v1::RemoveAccessControlEntryRecord& removal = *record.mutable_remove_access_control_entry();
  removal.set_id(acl.id());
  removal.set_was_of_entries(image.kafka().is_enabled() &&
                             acl.binding().resource_type() == v1::ACL_RESOURCE_TYPE_ENTRY);
  return record;
}

absl::StatusOr<CommandResult<v1::CreateAclsResponse>> Execute(
    const CommandContext& context, const v1::CreateAclsRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckItemCount("acls", request.acls_size(), kMaxAclsPerRequest));
  CommandResult<v1::CreateAclsResponse> result;
  std::map<AclKey, Uuid> planned;
  for (const v1::AclBinding& binding : request.acls()) {
    v1::CreateAclsResponse::Result& item = *result.response.add_results();
    const absl::StatusOr<Uuid> id = FindOrPlanAcl(context, binding, planned, result.records);
    if (id.ok()) {
      item.set_id(id->ToString());
      item.set_warning(AclHostWarning(context.image, binding.host()));
    }
    *item.mutable_status() = ToItemStatus(id.status());
  }
  if (request.all_or_nothing()) {
    RefuseAllIfAny(result);
    for (v1::CreateAclsResponse::Result& item : *result.response.mutable_results()) {
      if (item.status().code() != 0) {
        item.clear_id();
      }
    }
  }
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records));
  return result;
}

absl::StatusOr<CommandResult<v1::DeleteAclsResponse>> Execute(
    const CommandContext& context, const v1::DeleteAclsRequest& request) {
  KVORUM_RETURN_IF_ERROR(
      CheckItemCount("filters", request.filters_size(), kMaxAclFiltersPerRequest));
  CommandResult<v1::DeleteAclsResponse> result;
  std::set<Uuid> deleted;
  for (const v1::AclFilter& filter : request.filters()) {
    v1::DeleteAclsResponse::Result& item = *result.response.add_results();
    const absl::Status status = ValidateAclFilter(filter);
    *item.mutable_status() = ToItemStatus(status);
    if (!status.ok()) {
      continue;
    }
    for (const auto& [id, record] : FindAcls(context.image.acls(), filter)) {
      if (!deleted.insert(id).second) {
        continue;
      }
      if (deleted.size() > kMaxAclsDeletedPerRequest) {
        return MakeError(ErrorReason::POLICY_VIOLATION,
                         fmt::format("the filters match more than {} entries, the limit of one "
                                     "request; use narrower ones",
                                     kMaxAclsDeletedPerRequest));
      }
      result.records.push_back(MakeAclRemoval(context.image, *record));
      item.add_ids(id.ToString());
    }
  }
  if (request.all_or_nothing()) {
    RefuseAllIfAny(result);
    for (v1::DeleteAclsResponse::Result& item : *result.response.mutable_results()) {
      if (item.status().code() != 0) {
        item.clear_ids();
      }
    }
  }
  KVORUM_RETURN_IF_ERROR(CheckFitsOneBatch(result.records));
  return result;
}

absl::StatusOr<v1::DescribeAclsResponse> Query(const QueryContext& context,
                                               const v1::DescribeAclsRequest& request) {
  std::string scope = "acls";
  if (request.has_filter()) {
    KVORUM_RETURN_IF_ERROR(ValidateAclFilter(request.filter()));
    scope += fmt::format("/{:016x}", Hash64(request.filter().SerializeAsString()));
  }
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), std::move(scope)));
  const auto& acls = context.image.acls().by_id;
  const std::optional<Uuid> after = Uuid::Parse(page.after());
  v1::DescribeAclsResponse response;
  for (auto next = after.has_value() ? acls.upper_bound(*after) : acls.begin(); next != acls.end();
       ++next) {
    if (request.has_filter() && !Matches(request.filter(), next->value->binding())) {
      continue;
    }
    v1::Acl acl;
    acl.set_id(next->key.ToString());
    *acl.mutable_binding() = next->value->binding();
    if (!page.Admit(acl.ByteSizeLong())) {
      *response.mutable_page() = page.Continue(response.acls(response.acls_size() - 1).id());
      break;
    }
    *response.add_acls() = std::move(acl);
  }
  return response;
}

}  // namespace kvorum
