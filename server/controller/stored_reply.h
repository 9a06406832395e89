#pragma once

#include <algorithm>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "server/commands/access/allowed_items.h"
#include "server/commands/common/item_status.h"

namespace kvorum::controller {

// The items of a request that authorization refused, by index.
using RefusedItems = std::map<int, absl::Status>;

// Returns the bytes to store for retries. Of a `refused` item it keeps only the code, and the
// reason if that differs from the previous one, so that unauthorized items take almost no space.
template <typename Request, typename Response>
std::string EncodeStoredReply(const Response& response, const RefusedItems& refused) {
  if constexpr (IsAuthorizedByItem<Request>) {
    if (!refused.empty()) {
      Response stored = response;
      std::string previous_reason;
      for (const auto& item : refused) {
        const v1::ItemStatus& status = response.results(item.first).status();
        auto& result = *stored.mutable_results(item.first);
        result.Clear();
        result.mutable_status()->set_code(status.code());
        if (status.reason() != previous_reason) {
          previous_reason = status.reason();
          result.mutable_status()->set_reason(previous_reason);
        }
      }
      return stored.SerializeAsString();
    }
  }
  return response.SerializeAsString();
}

// Returns true if the first attempt was refused every item that is `refused` to its retry.
template <typename Response>
bool WasRefusedBefore(const RefusedItems& refused, const Response& first) {
  if constexpr (requires { first.results(0).status().code(); }) {
    return std::all_of(refused.begin(), refused.end(), [&first](const auto& item) {
      return first.results(item.first).status().code() == item.second.raw_code();
    });
  }
  return true;
}

// Rebuilds the results that EncodeStoredReply shortened, from the retry and its `refused` items.
template <typename Request, typename Response>
void RestoreRefusedItems(const Request& retry, const RefusedItems& refused, Response& stored) {
  if constexpr (IsAuthorizedByItem<Request>) {
    Request request = retry;
    std::string reason;
    for (int i = 0; i < stored.results_size(); ++i) {
      auto& result = *stored.mutable_results(i);
      if (result.status().code() == 0 || !result.status().message().empty()) {
        continue;
      }
      NameItem(ItemsOf(request)[i], result);
      v1::ItemStatus& status = *result.mutable_status();
      reason = status.reason().empty() ? reason : status.reason();
      status.set_reason(reason);
      const auto still_refused = refused.find(i);
      status.set_message(still_refused == refused.end()
                             ? "the first attempt of this request was refused this item"
                             : ToItemStatus(still_refused->second).message());
    }
  }
}

}  // namespace kvorum::controller
