#include "server/commands/entries/entry_queries.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/item_status.h"
#include "server/commands/common/paging.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/entries/entry_expiry.h"
#include "server/commands/entries/entry_ranges.h"
#include "server/commands/entries/entry_scan.h"
#include "server/commands/entries/key_window.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

void FillEntry(const StoredEntry& record, const StoreImage& store, bool with_value,
               v1::Entry& entry) {
  entry.mutable_key()->assign(record.key());
  entry.set_version(record.version());
  if (!record.namespace_().empty()) {  // even an empty text would be allocated
    entry.mutable_namespace_()->assign(record.namespace_());
  }
  if (record.has_owner()) {
    *entry.mutable_owner() = record.owner();
  }
  if (!record.session_id().empty()) {
    entry.mutable_session_id()->assign(record.session_id());
  }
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

v1::KeyRange RangeOfList(const v1::ListEntriesRequest& request) {
  v1::KeyRange range;
  range.set_namespace_(request.namespace_());
  range.set_prefix(request.prefix());
  range.set_start(request.selection().start());
  range.set_end(request.selection().end());
  return range;
}

absl::Status ValidateSelection(const v1::ListEntriesRequest& request) {
  const v1::ListSelection& selection = request.selection();
  for (const std::string* text : {&selection.after(), &selection.delimiter()}) {
    if (text->size() > kMaxEntryKeyBytes || !IsPrintableUtf8(*text)) {
      return MakeError(
          ErrorReason::INVALID_KEY,
          fmt::format("{} has {} bytes; use at most {} bytes of UTF-8 without control characters",
                      text == &selection.after() ? "after" : "delimiter", text->size(),
                      kMaxEntryKeyBytes));
    }
  }
  if (selection.limit() < 0 || std::cmp_greater(selection.limit(), kMaxPageItems)) {
    return InvalidRequest(
        fmt::format("limit is {}; use 1 to {}, or 0 for pages", selection.limit(), kMaxPageItems));
  }
  if (selection.limit() > 0 && request.page().ByteSizeLong() > 0) {
    return InvalidRequest("a list with a limit has no pages; continue it with `after`");
  }
  return absl::OkStatus();
}

absl::StatusOr<Page> OpenListPage(const v1::ListEntriesRequest& request) {
  const v1::ListSelection& selection = request.selection();
  // No namespace contains a slash, and no prefix a line feed.
  std::string scope = fmt::format("entries/{}/{}", request.namespace_(), request.prefix());
  if (request.has_selection()) {
    scope += fmt::format("\n{}\n{}\n{}\n{}\n{}", selection.start(), selection.end(),
                         selection.after(), selection.delimiter(), selection.reverse());
  }
  size_t items = kDefaultPageItems;
  if (selection.limit() > 0) {
    items = static_cast<size_t>(selection.limit());
  } else if (selection.count_only()) {
    // A step to the next entry is much cheaper than a search for it.
    const bool searches = selection.reverse() || !selection.delimiter().empty();
    items = searches ? kMaxPageItems : static_cast<size_t>(kMaxExaminedEntries);
  }
  return Page::Open(request.page(), std::move(scope), items);
}

// Returns the prefix into which the list folds `key`, or nothing if it shows the key itself.
std::string_view FoldedPrefix(const v1::ListEntriesRequest& request, std::string_view key) {
  const std::string& delimiter = request.selection().delimiter();
  const size_t at = delimiter.empty() || !key.starts_with(request.prefix())
                        ? std::string_view::npos
                        : key.find(delimiter, request.prefix().size());
  return at == std::string_view::npos ? std::string_view() : key.substr(0, at + delimiter.size());
}

// Fills one page of `response`. Returns its last item if more follow, and otherwise nothing.
std::string_view FillListPage(const QueryContext& context, const v1::ListEntriesRequest& request,
                              EntryScan& scan, Page& page, v1::ListEntriesResponse& response) {
  const bool counts = request.selection().count_only();
  std::string_view last;
  v1::Entry entry;
  while (const StoredEntry* stored = scan.Next()) {
    const std::string_view folded = FoldedPrefix(request, stored->key());
    size_t bytes = counts ? 0 : folded.size();
    if (!counts && folded.empty()) {
      entry.Clear();
      FillEntry(*stored, context.image.store(), !request.keys_only(), entry);
      bytes = entry.ByteSizeLong();
    }
    if (!page.Admit(bytes)) {
      return last;
    }
    response.set_count(response.count() + 1);
    last = folded.empty() ? stored->key() : folded;
    if (!folded.empty()) {
      scan.SkipPrefix(folded);
    }
    if (!counts && folded.empty()) {
      response.add_entries()->Swap(&entry);
    } else if (!counts) {
      response.add_prefixes()->assign(folded);
    }
  }
  return scan.is_exhausted() ? last : std::string_view();
}

// Narrows `range` to the keys after `after`, up to and including `last`. Either can be empty.
void NarrowToPage(std::string_view after, std::string_view last, bool is_reverse,
                  v1::KeyRange& range) {
  const std::string_view low = is_reverse ? last : after;
  const std::string_view high = is_reverse ? after : last;
  if (!low.empty()) {
    range.set_start(std::max(range.start(), is_reverse ? std::string(low) : KeyAfter(low)));
  }
  if (!high.empty()) {
    const std::string end = is_reverse ? std::string(high) : KeyAfter(high);
    range.set_end(range.end().empty() ? end : std::min(range.end(), end));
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
    const v1::EntryKey& name = request.names(i);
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
  const v1::ListSelection& selection = request.selection();
  v1::KeyRange range = RangeOfList(request);
  KVORUM_RETURN_IF_ERROR(ValidateKeyRange(range));
  KVORUM_RETURN_IF_ERROR(ValidateSelection(request));
  KVORUM_ASSIGN_OR_RETURN(Page page, OpenListPage(request));
  const std::string& after = page.after().empty() ? selection.after() : page.after();
  if (!IsPrintableUtf8(after)) {
    return InvalidRequest("page_token does not belong to this list");
  }
  EntryScan scan(context, KeyWindow(range), OperationOfList(request), selection.reverse());
  if (const std::string_view folded = FoldedPrefix(request, after); !folded.empty()) {
    scan.SkipPrefix(folded);
  } else if (!after.empty()) {
    scan.SkipKey(after);
  }
  v1::ListEntriesResponse response;
  const std::string_view last = FillListPage(context, request, scan, page, response);
  if (last.empty() && scan.is_exhausted()) {
    // A page token would reveal a hidden key.
    return MakeError(ErrorReason::POLICY_VIOLATION,
                     fmt::format("the list found no entry that you may see in {} checks of your "
                                 "ACLs; narrow its range, or use prefixes in the ACLs",
                                 kMaxCheckedKeys));
  }
  if (!last.empty() && selection.limit() > 0) {
    response.mutable_next_after()->assign(last);
  } else if (!last.empty()) {
    *response.mutable_page() = page.Continue(last);
  }
  if (request.has_selection()) {
    *response.mutable_selection() = selection;
    response.mutable_selection()->DiscardUnknownFields();
  }
  if (selection.delimiter().empty() && context.viewer == nullptr) {
    NarrowToPage(after, last, selection.reverse(), range);
    *response.mutable_state()->mutable_range() = std::move(range);
    response.mutable_state()->set_count(response.count());
  }
  return response;
}

v1::AclOperation OperationOfList(const v1::ListEntriesRequest& request) {
  return request.keys_only() || request.selection().count_only() ? v1::ACL_OPERATION_DESCRIBE
                                                                 : v1::ACL_OPERATION_READ;
}

}  // namespace kvorum
