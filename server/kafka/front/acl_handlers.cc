#include <fmt/format.h>

#include <map>
#include <memory>
#include <set>
#include <tuple>
#include <utility>

#include "server/commands/acls/acl_filter.h"
#include "server/commands/acls/acls_commands.h"
#include "server/kafka/front/access.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/front/item_batch.h"

namespace kvorum::kafka {
namespace {

// Each filter without a principal scans all ACLs.
constexpr size_t kMaxFilters = 1'000;

// Sends SECURITY_DISABLED and returns true if authorization is off, as Kafka's controllers do.
template <typename Request>
bool RefuseIfDisabled(Exchange<Request>& call) {
  if (call.state.config.access.policy.is_on()) {
    return false;
  }
  FillRefusal(call.request, {kSecurityDisabled, "authorization is off on the controllers"},
              call.response);
  call.Finish();
  return true;
}

// Converts an ACL or a filter. The enums have Kafka's numbers, but Kafka has no ACLs of entries.
template <typename Ours, typename Theirs>
Ours FromKafkaAcl(const Theirs& acl) {
  Ours ours;
  if (acl.resource_type != v1::ACL_RESOURCE_TYPE_ENTRY) {
    ours.set_resource_type(static_cast<v1::AclResourceType>(acl.resource_type));
  }
  ours.set_pattern_type(static_cast<v1::AclPatternType>(acl.pattern_type));
  ours.set_operation(static_cast<v1::AclOperation>(acl.operation));
  ours.set_permission(static_cast<v1::AclPermission>(acl.permission));
  if (const std::optional<std::string> name = acl.resource_name) {
    ours.set_resource_name(*name);
  }
  if (const std::optional<std::string> principal = acl.principal) {
    ours.set_principal(*principal);
  }
  if (const std::optional<std::string> host = acl.host) {
    ours.set_host(*host);
  }
  return ours;
}

// Returns the ACLs that match the filter, except those of entries.
DeleteAclsResponse::Result FindAcls(const AclsImage& acls, AclFilter wanted) {
  DeleteAclsResponse::Result result;
  const auto filter = FromKafkaAcl<v1::AclFilter>(wanted);
  // In Kafka any text is valid in a filter, and may simply match nothing.
  wanted.resource_name = wanted.principal = wanted.host = std::nullopt;
  if (const absl::Status status = ValidateAclFilter(FromKafkaAcl<v1::AclFilter>(wanted));
      !status.ok()) {
    Error(ErrorReason::INVALID_REQUEST, MessageOf(status)).CopyTo(result);
    return result;
  }
  for (auto it = acls.by_binding.lower_bound(AclKey{.principal = filter.principal()});
       it != acls.by_binding.end() &&
       (!filter.has_principal() || it->key.principal == filter.principal());
       ++it) {
    const v1::AclBinding& acl = it->value->binding();
    if (acl.resource_type() != v1::ACL_RESOURCE_TYPE_ENTRY && Matches(filter, acl)) {
      result.matches.push_back({.resource_type = static_cast<int8_t>(acl.resource_type()),
                                .resource_name = acl.resource_name(),
                                .pattern_type = static_cast<int8_t>(acl.pattern_type()),
                                .principal = acl.principal(),
                                .host = acl.host(),
                                .operation = static_cast<int8_t>(acl.operation()),
                                .permission = static_cast<int8_t>(acl.permission())});
    }
  }
  return result;
}

// Reads the committed ACLs, runs `search(acls)` on another thread, and then calls `done`.
template <typename Request, typename Search, typename Callback>
void SearchAcls(const ExchangePtr<Request>& call, Search search, Callback done) {
  call->backend.ReadImage(call->api, [call, search, done](const absl::StatusOr<ImagePtr>& image) {
    if (!image.ok()) {
      FillRefusal(call->request, call->ErrorOf(image.status()), call->response);
      return call->Finish();
    }
    call->host.Encode(
        [search, acls = std::get<SharedImage<AclsImage>>((*image)->images())] {
          search(*acls);
          return std::string();
        },
        [done](const std::string&) { done(); });
  });
}

void ListDeletions(const AclsImage& acls, Exchange<DeleteAclsRequest>& call) {
  size_t matches = 0;
  for (const AclFilter& filter : call.request.filters) {
    matches += call.response.results.emplace_back(FindAcls(acls, filter)).matches.size();
    if (matches > kMaxAclsDeletedPerRequest) {
      return FillRefusal(call.request,
                         {ErrorReason::POLICY_VIOLATION,
                          fmt::format("the filters match more than {} ACLs; use narrower ones",
                                      kMaxAclsDeletedPerRequest)},
                         call.response);
    }
  }
}

// Each filter is sent once for each resource type that it matched, so that it spares the ACLs of
// entries. The response lists the matches from just before the deletion.
void DeleteListed(const ExchangePtr<DeleteAclsRequest>& call) {
  ItemBatch batch(call, AdminCommand<v1::DeleteAclsRequest>(*call), kMaxAclFiltersPerRequest);
  for (size_t i = 0; i < call->request.filters.size(); ++i) {
    DeleteAclsResponse::Result& out = call->response.results[i];
    std::set<int8_t> types;
    for (const DeleteAclsResponse::Match& match : out.matches) {
      types.insert(match.resource_type);
    }
    AclFilter filter = call->request.filters[i];
    for (const int8_t type : types) {
      const auto on_result = [&out, type](const Error& error, const auto& /*result*/) {
        if (!error.ok()) {
          error.CopyTo(out);
          std::erase_if(out.matches,
                        [type](const auto& match) { return match.resource_type == type; });
        }
      };
      filter.resource_type = type;
      *batch.Add(on_result).add_filters() = FromKafkaAcl<v1::AclFilter>(filter);
    }
  }
  RunAndFinish(batch, call);
}

void DescribeMatches(const AclsImage& acls, Exchange<DescribeAclsRequest>& call) {
  DeleteAclsResponse::Result found = FindAcls(acls, call.request.filter);
  call.response.error_code = found.error_code;
  call.response.error_message = found.error_message;
  std::vector<DescribeAclsResponse::Resource>& resources = call.response.resources;
  std::map<std::tuple<int8_t, int8_t, std::string_view>, size_t> positions;
  for (DeleteAclsResponse::Match& acl : found.matches) {
    const auto [position, is_new] = positions.try_emplace(
        {acl.resource_type, acl.pattern_type, acl.resource_name}, resources.size());
    if (is_new) {
      resources.push_back({acl.resource_type, acl.resource_name, acl.pattern_type, {}});
    }
    resources[position->second].acls.push_back(
        {std::move(acl.principal), std::move(acl.host), acl.operation, acl.permission});
  }
}

}  // namespace

void Handle(const ExchangePtr<CreateAclsRequest>& call) {
  if (RefuseIfDisabled(*call)) {
    return;
  }
  ItemBatch batch(call, AdminCommand<v1::CreateAclsRequest>(*call), kMaxAclsPerRequest);
  call->response.results.reserve(call->request.acls.size());
  for (const CreateAclsRequest::Acl& acl : call->request.acls) {
    *batch.AddFor(call->response.results.emplace_back()).add_acls() =
        FromKafkaAcl<v1::AclBinding>(acl);
  }
  RunAndFinish(batch, call);
}

void Handle(const ExchangePtr<DeleteAclsRequest>& call) {
  if (RefuseIfDisabled(*call)) {
    return;
  }
  if (call->request.filters.size() > kMaxFilters) {
    FillRefusal(call->request,
                {ErrorReason::POLICY_VIOLATION,
                 fmt::format("send at most {} filters at a time", kMaxFilters)},
                call->response);
    return call->Finish();
  }
  SearchAcls(
      call, [call](const AclsImage& acls) { ListDeletions(acls, *call); },
      [call] { DeleteListed(call); });
}

void Handle(const ExchangePtr<DescribeAclsRequest>& call) {
  if (!RefuseIfDisabled(*call)) {
    SearchAcls(
        call, [call](const AclsImage& acls) { DescribeMatches(acls, *call); },
        [call] { call->Finish(); });
  }
}

}  // namespace kvorum::kafka
