#include "server/metadata/entries/entry_queries.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "server/base/status_macros.h"
#include "server/metadata/entries/entries_commands.h"
#include "server/metadata/entries/entry_expiry.h"
#include "server/metadata/entries/entry_ranges.h"
#include "server/metadata/item_status.h"
#include "server/metadata/paging.h"

namespace kvorum {
namespace {

void FillEntry(const StoredEntry& record, const StoreImage& store, bool with_value,
               v1::Entry& entry) {
  entry.mutable_key()->assign(record.key());
  entry.set_version(record.version());
  entry.mutable_namespace_()->assign(record.namespace_());
  if (record.has_owner()) {
    *entry.mutable_owner() = record.owner();
  }
  entry.mutable_session_id()->assign(record.session_id());
  entry.set_lock_number(record.lock_number());
  *entry.mutable_stats() = record.stats();
  if (record.expires_at() != 0) {
    entry.mutable_expires_in()->set_seconds(RemainingSeconds(record, store));
  }
  if (with_value) {
    entry.mutable_value()->assign(record.value());
  }
}

absl::Status ReadEntry(const MetadataImage& image, std::string_view name_space,
                       std::string_view key, v1::Entry& entry) {
  KVORUM_RETURN_IF_ERROR(ValidateEntry(name_space, key, {}));
  const StoredEntry* stored = image.entries().Find(key, name_space);
  if (stored == nullptr) {
    return UnknownEntry(key);
  }
  FillEntry(*stored, image.store(), /*with_value=*/true, entry);
  return absl::OkStatus();
}

// Goes on to the first entry of the namespace that the caller may see, or to the end.
template <typename Iterator>
void SkipHiddenEntries(const QueryContext& context, const std::string& name_space,
                       v1::AclOperation needed, Iterator& next) {
  constexpr auto kEntries = v1::ACL_RESOURCE_TYPE_ENTRY;
  const auto& entries = context.image.entries().entries;
  const std::string prefix = EntryResourceName(name_space, "");
  while (next != entries.end() && next->key.name_space == name_space &&
         !context.viewer->Allows(needed, kEntries, EntryResourceName(name_space, next->key.key))) {
    if (++next == entries.end()) {
      return;
    }
    const std::string name = EntryResourceName(next->key.name_space, next->key.key);
    const auto from = context.viewer->NextCandidate(needed, kEntries, name);
    next = from.has_value() && from->starts_with(prefix)
               ? entries.lower_bound(EntryKey{name_space, from->substr(prefix.size())})
               : entries.end();
  }
}

}  // namespace

absl::StatusOr<v1::GetEntryResponse> Query(const QueryContext& context,
                                           const v1::GetEntryRequest& request) {
  v1::GetEntryResponse response;
  KVORUM_RETURN_IF_ERROR(
      ReadEntry(context.image, request.namespace_(), request.key(), *response.mutable_entry()));
  return response;
}

absl::StatusOr<v1::GetEntriesResponse> Query(const QueryContext& context,
                                             const v1::GetEntriesRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckItemCount("names", request.names_size(), kMaxEntryNamesPerRequest));
  v1::GetEntriesResponse response;
  size_t bytes = 0;
  for (int i = 0; i < request.names_size(); ++i) {
    const v1::EntryName& name = request.names(i);
    v1::GetEntriesResponse::Result result;
    const absl::Status status =
        context.refused != nullptr && context.refused->contains(i)
            ? context.refused->at(i)
            : ReadEntry(context.image, name.namespace_(), name.key(), *result.mutable_entry());
    if (!status.ok()) {
      result.clear_entry();
      *result.mutable_status() = ToItemStatus(status);
    }
    bytes += result.ByteSizeLong();
    if (i > 0 && bytes > kMaxPageBytes) {
      response.mutable_unread()->Add(request.names().begin() + i, request.names().end());
      break;
    }
    *response.add_results() = std::move(result);
  }
  return response;
}

absl::StatusOr<v1::ListEntriesResponse> Query(const QueryContext& context,
                                              const v1::ListEntriesRequest& request) {
  KVORUM_RETURN_IF_ERROR(ValidateEntryPrefix(request.namespace_(), request.prefix()));
  // No namespace holds a '/'.
  KVORUM_ASSIGN_OR_RETURN(
      Page page, Page::Open(request.page(),
                            fmt::format("entries/{}/{}", request.namespace_(), request.prefix())));
  const auto& entries = context.image.entries().entries;
  auto next = page.after().empty()
                  ? entries.lower_bound(EntryKey{request.namespace_(), request.prefix()})
                  : entries.upper_bound(EntryKey{request.namespace_(), page.after()});
  const v1::AclOperation needed =
      request.keys_only() ? v1::ACL_OPERATION_DESCRIBE : v1::ACL_OPERATION_READ;
  v1::ListEntriesResponse response;
  const auto skip_hidden = [&] {
    if (context.viewer != nullptr) {
      SkipHiddenEntries(context, request.namespace_(), needed, next);
    }
  };
  for (skip_hidden(); next != entries.end() && next->key.name_space == request.namespace_() &&
                      next->key.key.starts_with(request.prefix());
       ++next, skip_hidden()) {
    v1::Entry entry;
    FillEntry(*next->value, context.image.store(), !request.keys_only(), entry);
    if (!page.Admit(entry.ByteSizeLong())) {
      *response.mutable_page() = page.Continue(response.entries(response.entries_size() - 1).key());
      break;
    }
    *response.add_entries() = std::move(entry);
  }
  return response;
}

}  // namespace kvorum
