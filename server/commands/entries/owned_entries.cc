#include "server/commands/entries/owned_entries.h"

#include "server/commands/entries/entries_commands.h"

namespace kvorum {

std::vector<v1::MetadataRecord> RemoveOwnedEntries(const MetadataImage& image, BrokerId owner) {
  const auto& owned = image.entries().owned;
  std::vector<v1::MetadataRecord> records;
  for (auto at = owned.lower_bound(OwnedEntryKey{owner, {}});
       at != owned.end() && at->key.owner == owner; ++at) {
    records.push_back(RemovalOf(*at->value));
  }
  return records;
}

}  // namespace kvorum
