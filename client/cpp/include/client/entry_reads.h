#pragma once

#include "client/controller_client.h"

// Reads of entries that take several calls. Kvorum and kvorumctl share them; they are not
// installed.
namespace kvorum::client {

// Adds the items, the count and the range's state of `page` to `all`, which holds the earlier pages
// of the same list. `request` is the request that `page` answers.
void AppendEntryPage(const v1::ListEntriesRequest& request, const v1::ListEntriesResponse& page,
                     v1::ListEntriesResponse& all);

struct EntryResults {
  v1::GetEntriesResponse response;  // the first header, and one result for each name
  bool is_atomic = true;            // one call has read all names
};

// Calls GetEntries until no name is unread.
Result<EntryResults> GetAllEntries(ControllerClient& client, v1::GetEntriesRequest request);

}  // namespace kvorum::client
