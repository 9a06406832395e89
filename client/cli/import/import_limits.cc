#include "client/cli/import/import_limits.h"

#include <algorithm>

#include "client/cli/commands/entry.h"

namespace kvorum::client::cli {
namespace {

// Takes the limits that `source` sets.
template <typename Source>
void OverrideLimits(const Source& source, ImportLimits& limits) {
  limits.max_entries = source.max_entry_count() > 0 ? source.max_entry_count() : limits.max_entries;
  limits.max_bytes = source.max_size_bytes() > 0 ? source.max_size_bytes() : limits.max_bytes;
}

}  // namespace

Result<ImportLimits> FindImportLimits(const CommandContext& context,
                                      const std::string& name_space) {
  ImportLimits limits;
  const Result<v1::ListEntryNamespacesResponse> listed = ListNamespaces(context, kMaxListLimit);
  if (!listed.ok()) {
    return listed.error();
  }
  if (!listed->has_store()) {
    limits.max_entries = limits.max_bytes = ImportLimits::kUnknown;
  } else {
    const v1::ListEntryNamespacesResponse::Namespace& store = listed->store();
    limits.free_entries = std::max<int64_t>(store.max_entry_count() - store.entry_count(), 0);
    limits.free_bytes = std::max<int64_t>(store.max_size_bytes() - store.size_bytes(), 0);
  }
  // A namespace without entries is not listed, so its limits follow from the changed ones.
  using Record = v1::EntryLimitsRecord;
  for (const Record::Scope scope : {Record::SCOPE_EACH_NAMESPACE, Record::SCOPE_NAMESPACE}) {
    for (const Record& changed : listed->limits()) {
      if (changed.scope() == scope &&
          (scope == Record::SCOPE_EACH_NAMESPACE || changed.namespace_() == name_space)) {
        OverrideLimits(changed, limits);
      }
    }
  }
  for (const v1::ListEntryNamespacesResponse::Namespace& found : listed->namespaces()) {
    if (found.name() == name_space) {
      OverrideLimits(found, limits);
    }
  }
  return limits;
}

}  // namespace kvorum::client::cli
