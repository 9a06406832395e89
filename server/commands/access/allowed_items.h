#pragma once

#include <map>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/status_macros.h"
#include "server/commands/commands.h"
#include "server/commands/common/item_status.h"

namespace kvorum {

// Accessors for request items that are authorized individually, and for naming a refused item in
// its result.
inline auto& ItemsOf(v1::CreateTopicsRequest& request) { return *request.mutable_topics(); }
inline auto& ItemsOf(v1::DeleteTopicsRequest& request) { return *request.mutable_topics(); }
inline auto& ItemsOf(v1::CreatePartitionsRequest& request) { return *request.mutable_topics(); }
inline auto& ItemsOf(v1::AlterConfigsRequest& request) { return *request.mutable_resources(); }

inline void NameItem(const v1::NewTopic& item, v1::CreateTopicsResponse::Result& result) {
  result.set_name(item.name());
}
inline void NameItem(const v1::TopicRef& item, v1::DeleteTopicsResponse::Result& result) {
  result.set_name(item.name());
  result.set_topic_id(item.topic_id());
}
inline void NameItem(const v1::CreatePartitionsRequest::Item& item,
                     v1::CreatePartitionsResponse::Result& result) {
  result.set_name(item.name());
}
inline void NameItem(const v1::AlterConfigsRequest::Item& item,
                     v1::AlterConfigsResponse::Result& result) {
  *result.mutable_resource() = item.resource();
}

template <typename Request>
concept IsAuthorizedByItem = requires(Request& request) { ItemsOf(request); };

// Executes `request` without the `refused` items. Returns results for all items in request order.
template <IsAuthorizedByItem Request>
auto ExecuteWithout(const std::map<int, absl::Status>& refused, const CommandContext& context,
                    const Request& request) -> decltype(Execute(context, request)) {
  Request rest = request;
  auto& items = ItemsOf(rest);
  int kept = 0;
  for (int i = 0; i < items.size(); ++i) {
    if (!refused.contains(i)) {
      items.SwapElements(kept++, i);
    }
  }
  items.DeleteSubrange(kept, items.size() - kept);
  typename decltype(Execute(context, request))::value_type result;
  if (kept > 0) {
    KVORUM_ASSIGN_OR_RETURN(result, Execute(context, rest));
  }
  auto done = std::move(*result.response.mutable_results());
  result.response.clear_results();
  rest = request;
  int next = 0;
  for (int i = 0; i < ItemsOf(rest).size(); ++i) {
    auto& item = *result.response.add_results();
    if (const auto fault = refused.find(i); fault != refused.end()) {
      NameItem(ItemsOf(rest)[i], item);
      *item.mutable_status() = ToItemStatus(fault->second);
    } else {
      item = std::move(done[next++]);
    }
  }
  if (request.all_or_nothing()) {
    RefuseAllIfAny(result);
  }
  return result;
}

// Like ExecuteWithout, but also accepts requests that are not authorized by item.
template <typename Request>
auto ExecuteAllowed(const std::map<int, absl::Status>& refused, const CommandContext& context,
                    const Request& request) -> decltype(Execute(context, request)) {
  if constexpr (IsAuthorizedByItem<Request>) {
    if (!refused.empty()) {
      return ExecuteWithout(refused, context, request);
    }
  }
  return Execute(context, request);
}

}  // namespace kvorum
