#include "server/metadata/entries/entry_queries.h"

#include <fmt/format.h>

#include <string>
#include <utility>

#include "server/base/status_macros.h"
#include "server/metadata/entries/entries_commands.h"
#include "server/metadata/paging.h"

namespace kvorum {
namespace {

void FillEntry(const StoredEntry& record, bool with_value, v1::Entry& entry) {
  entry.mutable_key()->assign(record.key());
  entry.set_version(record.version());
  entry.mutable_namespace_()->assign(record.namespace_());
  if (record.has_owner()) {
    *entry.mutable_owner() = record.owner();
  }
  entry.mutable_session_id()->assign(record.session_id());
  entry.set_lock_number(record.lock_number());
  if (with_value) {
    entry.mutable_value()->assign(record.value());
  }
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
  KVORUM_RETURN_IF_ERROR(ValidateEntry(request.namespace_(), request.key(), {}));
  const StoredEntry* record = context.image.entries().Find(request.key(), request.namespace_());
  if (record == nullptr) {
    return UnknownKey(request.key());
  }
  v1::GetEntryResponse response;
  FillEntry(*record, /*with_value=*/true, *response.mutable_entry());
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
    FillEntry(*next->value, !request.keys_only(), entry);
    if (!page.Admit(entry.ByteSizeLong())) {
      *response.mutable_page() = page.Continue(response.entries(response.entries_size() - 1).key());
      break;
    }
    *response.add_entries() = std::move(entry);
  }
  return response;
}

absl::StatusOr<v1::ListEntryNamespacesResponse> Query(
    const QueryContext& context, const v1::ListEntryNamespacesRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), "entry-namespaces"));
  const auto& usage = context.image.entries().usage;
  // A page token names the last one by its place: the default one has no name to be named by.
  const auto token_of = [](const std::string& name) { return "/" + name; };
  auto next = page.after().empty() ? usage.begin() : usage.upper_bound(page.after().substr(1));
  v1::ListEntryNamespacesResponse response;
  for (; next != usage.end(); ++next) {
    // Its counts and sizes tell of all that is in it.
    if (context.viewer != nullptr &&
        !context.viewer->AllowsPrefix(v1::ACL_OPERATION_DESCRIBE, v1::ACL_RESOURCE_TYPE_ENTRY,
                                      EntryResourceName(next->key, ""))) {
      continue;
    }
    v1::ListEntryNamespacesResponse::Namespace name_space;
    name_space.set_name(next->key);
    name_space.set_entry_count(next->value.count);
    name_space.set_size_bytes(next->value.bytes);
    if (!page.Admit(name_space.ByteSizeLong())) {
      *response.mutable_page() =
          page.Continue(token_of(response.namespaces(response.namespaces_size() - 1).name()));
      break;
    }
    *response.add_namespaces() = std::move(name_space);
  }
  return response;
}

}  // namespace kvorum
