#include "server/commands/acls/blocks_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/acls/acl_filter.h"
#include "server/commands/acls/acls_commands.h"
#include "server/commands/common/access_policy.h"
#include "server/commands/common/item_status.h"
#include "server/commands/common/paging.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

constexpr std::string_view kUserType = "User:";

bool IsListedAsBlocked(const BlockState& state) {
  return state.has_record || state.is_denied_everything();
}

bool HasAllowAcl(const AclsImage& acls, std::string_view principal) {
  for (auto it = acls.by_binding.lower_bound(
           AclKey{.principal = principal, .name = {}, .host = {}, .host_text = {}});
       it != acls.by_binding.end() && it->key.principal == principal; ++it) {
    if (it->key.permission == v1::ACL_PERMISSION_ALLOW) {
      return true;
    }
  }
  return false;
}

PrincipalRole RoleOfBlocked(const CommandContext& context, std::string_view principal) {
  return context.access == nullptr ? PrincipalRole::kUser : context.access->RoleOf(principal);
}

// Refuses a principal that is misspelled or that a block cannot stop.
absl::Status CheckCanBeBlocked(const CommandContext& context, std::string_view principal) {
  KVORUM_RETURN_IF_ERROR(ValidateAclPrincipal(principal));
  const std::string_view name = principal.substr(principal.find(':') + 1);
  const std::string likely = fmt::format(
      "{}{}", kUserType, std::string(absl::StripAsciiWhitespace({name.data(), name.size()})));
  const bool is_user = absl::EqualsIgnoreCase(
      absl::StripAsciiWhitespace({principal.data(), principal.find(':')}), "User");
  if (is_user && principal != likely && !HasAllowAcl(context.image.acls(), principal)) {
    return InvalidRequest(fmt::format("{} matches no caller, because case and spaces count; use {}",
                                      ShownText(principal), ShownText(likely)));
  }
  if (principal == kBrokerRole) {
    return InvalidRequest("a role cannot be blocked; block each broker, as in User:broker-7");
  }
  switch (RoleOfBlocked(context, principal)) {
    case PrincipalRole::kSuperUser:
      return InvalidRequest(
          fmt::format("{} is a super-user and cannot be blocked; revoke its certificate, or remove "
                      "it from the controllers' settings and restart them",
                      ShownText(principal)));
    case PrincipalRole::kController:
      return InvalidRequest(
          fmt::format("{} is a controller, and blocks do not apply between controllers; revoke its "
                      "certificate instead",
                      ShownText(principal)));
    default:
      return absl::OkStatus();
  }
}

// Returns true if a blocked caller can drop its credentials and still use the gRPC listeners.
bool CanEvadeBlocks(const CommandContext& context) {
  return context.access != nullptr && context.access->authorization != Authorization::kOn &&
         context.access->admits_anonymous;
}

// Refuses a block that would stop no caller, or that no caller could undo.
absl::Status CheckBlockTakesEffect(const CommandContext& context,
                                   const v1::BlockPrincipalRequest& request) {
  const AccessPolicy* access = context.access;
  if (access == nullptr || access->authorization == Authorization::kOn) {
    return absl::OkStatus();
  }
  const std::string& principal = request.principal();
  const bool applies_elsewhere = context.image.tenants().by_principal.Contains(principal) ||
                                 (context.image.kafka().is_enabled() && request.deny_on_brokers());
  if (CanEvadeBlocks(context) && !applies_elsewhere) {
    return InvalidRequest(fmt::format(
        "blocking {} would have no effect, because the controllers accept callers without a "
        "certificate; require mutual TLS first",
        ShownText(principal)));
  }
  const bool covers_caller = principal == kEveryPrincipal ||
                             (context.caller != nullptr && context.caller->HasPrincipal(principal));
  if (covers_caller && !access->has_super_users && !access->admits_anonymous) {
    return InvalidRequest(fmt::format(
        "blocking {} would lock you out, and there is no super-user to undo it; set super-users "
        "on the controllers first",
        ShownText(principal)));
  }
  return absl::OkStatus();
}

absl::Status CheckBlockLimit(const CommandContext& context, std::string_view principal) {
  const MetadataImage& image = context.image;
  const auto& states = image.acls().block_states;
  if (states.size() < context.limits.max_blocks ||
      IsListedAsBlocked(image.acls().BlockStateOf(principal))) {
    return absl::OkStatus();
  }
  size_t count = 0;
  for (const auto& entry : states) {
    count += IsListedAsBlocked(entry.value) ? 1 : 0;
  }
  return count < context.limits.max_blocks
             ? absl::OkStatus()
             : MakeError(ErrorReason::LIMIT_EXCEEDED,
                         fmt::format("{} principals are blocked, which is the limit; unblock those "
                                     "whose certificates have expired or were revoked",
                                     count));
}

void AddBlockWarnings(const CommandContext& context, const v1::BlockPrincipalRequest& request,
                      v1::BlockPrincipalResponse& response) {
  const std::string& principal = request.principal();
  const AclsImage& acls = context.image.acls();
  const bool enforces_acls =
      context.access != nullptr && context.access->authorization == Authorization::kOn;
  if (CanEvadeBlocks(context)) {
    response.add_warnings(
        "the block covers the etcd listener and Kafka's brokers, but the client port still accepts "
        "callers without a certificate");
  } else if (!principal.starts_with(kUserType)) {
    response.add_warnings("the controllers know only principals that begin with User:");
  } else if (enforces_acls && principal != kEveryPrincipal && !HasAllowAcl(acls, principal) &&
             RoleOfBlocked(context, principal) != PrincipalRole::kBroker) {
    response.add_warnings(
        fmt::format("no ALLOW ACL names {}; check the spelling, which `kvorumctl whoami` prints",
                    ShownText(principal)));
  }
  if (response.results().empty() && !acls.BlockStateOf(principal).is_denied_on_brokers()) {
    response.add_warnings(
        "the block covers only the controllers, so the principal can still produce and consume; "
        "--deny-on-brokers adds DENY ACLs, but with allow.everyone.if.no.acl.found they lock out "
        "every user that has no ACL");
  }
}

// Adds the missing DENY ACLs to `result`, and notes in `block` those that unblocking will delete.
// An ACL that was created for another purpose stays, unless it is part of a block without a record.
void PlanBlockAcls(const CommandContext& context, v1::BlockRecord& block,
                   CommandResult<v1::BlockPrincipalResponse>& result) {
  const AclsImage& acls = context.image.acls();
  const bool adopts_all = acls.BlockStateOf(block.principal()).is_denied_on_brokers();
  const auto owned = std::exchange(*block.mutable_acl_ids(), {});
  for (const v1::AclBinding& binding : BlockBindings(block.principal())) {
    const AclsImage::RecordPtr* existing = acls.by_binding.Find(AclKey::Of(binding));
    if (existing == nullptr) {
      result.records.push_back(MakeAclRecord(context, binding));
    }
    const std::string& id =
        existing != nullptr ? (*existing)->id() : result.records.back().access_control_entry().id();
    if (existing == nullptr || (adopts_all && owned.empty()) ||
        std::find(owned.begin(), owned.end(), id) != owned.end()) {
      block.add_acl_ids(id);
    }
    v1::BlockPrincipalResponse::Result& item = *result.response.add_results();
    *item.mutable_status() = ToItemStatus(absl::OkStatus());
    item.set_id(Uuid::FromBytes(id)->ToString());
    *item.mutable_binding() = binding;
  }
}

// Returns the ACLs that unblocking `principal` deletes.
std::vector<AclsImage::RecordPtr> AclsOfBlock(const MetadataImage& image,
                                              std::string_view principal) {
  const v1::BlockRecord* block = image.blocks().Find(principal);
  std::vector<AclsImage::RecordPtr> all;
  std::vector<AclsImage::RecordPtr> owned;
  for (const v1::AclBinding& binding : BlockBindings(principal)) {
    if (const AclsImage::RecordPtr* acl = image.acls().by_binding.Find(AclKey::Of(binding))) {
      all.push_back(*acl);
      if (block != nullptr && std::find(block->acl_ids().begin(), block->acl_ids().end(),
                                        (*acl)->id()) != block->acl_ids().end()) {
        owned.push_back(*acl);
      }
    }
  }
  return owned.empty() && image.acls().BlockStateOf(principal).is_denied_on_brokers() ? all : owned;
}

}  // namespace

absl::StatusOr<CommandResult<v1::BlockPrincipalResponse>> Execute(
    const CommandContext& context, const v1::BlockPrincipalRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckCanBeBlocked(context, request.principal()));
  KVORUM_RETURN_IF_ERROR(CheckBlockTakesEffect(context, request));
  KVORUM_RETURN_IF_ERROR(CheckBlockLimit(context, request.principal()));
  const MetadataImage& image = context.image;
  const v1::BlockRecord* stored = image.blocks().Find(request.principal());
  v1::BlockRecord block = stored == nullptr ? v1::BlockRecord() : *stored;
  block.set_principal(request.principal());
  CommandResult<v1::BlockPrincipalResponse> result;
  if (!image.kafka().is_enabled() || request.deny_on_brokers()) {
    PlanBlockAcls(context, block, result);
  }
  if (stored == nullptr || !result.records.empty()) {
    *result.records.emplace_back().mutable_block() = std::move(block);
  }
  AddBlockWarnings(context, request, result.response);
  return result;
}

absl::StatusOr<CommandResult<v1::UnblockPrincipalResponse>> Execute(
    const CommandContext& context, const v1::UnblockPrincipalRequest& request) {
  KVORUM_RETURN_IF_ERROR(ValidateAclPrincipal(request.principal()));
  CommandResult<v1::UnblockPrincipalResponse> result;
  for (const AclsImage::RecordPtr& acl : AclsOfBlock(context.image, request.principal())) {
    result.records.push_back(MakeAclRemoval(context.image, *acl));
    v1::Acl& deleted = *result.response.add_deleted_acls();
    deleted.set_id(Uuid::FromBytes(acl->id())->ToString());
    *deleted.mutable_binding() = acl->binding();
  }
  if (context.image.blocks().Find(request.principal()) != nullptr) {
    result.records.emplace_back().mutable_remove_block()->set_principal(request.principal());
  }
  result.response.set_was_blocked(!result.records.empty());
  return result;
}

absl::StatusOr<v1::ListBlocksResponse> Query(const QueryContext& context,
                                             const v1::ListBlocksRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), "blocks"));
  const auto& states = context.image.acls().block_states;
  v1::ListBlocksResponse response;
  for (auto next = states.upper_bound(page.after()); next != states.end(); ++next) {
    if (!IsListedAsBlocked(next->value)) {
      continue;
    }
    v1::ListBlocksResponse::Block block;
    block.set_principal(next->key);
    block.set_is_denied_on_brokers(next->value.is_denied_on_brokers());
    if (!page.Admit(block.ByteSizeLong())) {
      *response.mutable_page() = page.Continue(response.blocks().rbegin()->principal());
      break;
    }
    *response.add_blocks() = std::move(block);
  }
  return response;
}

}  // namespace kvorum
