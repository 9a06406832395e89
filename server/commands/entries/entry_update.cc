#include "server/commands/entries/entry_update.h"

#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/entries/entry_expiry.h"

namespace kvorum {

absl::StatusOr<CommandResult<v1::UpdateEntryResponse>> Execute(
    const CommandContext& context, const v1::UpdateEntryRequest& request) {
  KVORUM_RETURN_IF_ERROR(ValidateEntry(request.namespace_(), request.key(), {}));
  if (request.keep_owner() && request.has_ttl()) {
    return InvalidRequest("keep_owner also keeps the time to live, so leave ttl unset");
  }
  if (request.keep_value() && !request.value().empty()) {
    return InvalidRequest("keep_value is set, so leave the value empty");
  }
  int64_t expires_at = 0;
  if (request.has_ttl()) {
    KVORUM_ASSIGN_OR_RETURN(expires_at, ExpiryAfter(request.ttl(), context.image.store()));
  }
  const StoredEntry* current = context.image.entries().Find(request.key(), request.namespace_());
  if (current == nullptr || current->lock_number() != 0) {
    return current == nullptr ? UnknownEntry(request.key()) : EntryLocked(request.key());
  }
  v1::PutEntryRequest target = TargetOf(request);
  if (request.keep_owner()) {
    expires_at = current->expires_at();
    target.mutable_session_id()->assign(current->session_id());
    if (current->has_owner()) {
      *target.mutable_owner() = current->owner();
    }
  }
  const std::string kept(request.keep_value() ? current->value() : "");
  return WithExpiry<v1::UpdateEntryResponse>(
      ExecutePut(context, target, request.keep_value() ? kept : request.value()), expires_at);
}

}  // namespace kvorum
