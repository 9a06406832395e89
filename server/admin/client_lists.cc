#include "server/admin/client_lists.h"

#include <future>
#include <string>
#include <vector>

#include "server/admin/list_page.h"
#include "server/admin/url_query.h"
#include "server/base/status_macros.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/entries/entry_limits.h"
#include "server/runtime/await.h"

namespace kvorum {
namespace {

JsonObject SessionJson(const MetadataImage& image, const v1::SessionRecord& session) {
  return JsonObject()
      .String("sessionId", session.session_id())
      .String("description", session.description())
      .String("principal", session.principal())
      .Number("ttlMs", session.ttl_ms())
      .Number("entryCount", image.entries().UsageOfSession(session.session_id()).count)
      .String("awaitedLock", session.awaited_key());
}

JsonObject LockJson(const MetadataImage& image, const StoredEntry& lock) {
  const v1::SessionRecord* holder = image.sessions().Find(lock.session_id());
  return JsonObject()
      .String("namespace", lock.namespace_())
      .String("key", lock.key())
      .String("token", std::to_string(lock.lock_number()))
      .String("sessionId", lock.session_id())
      .String("description", holder == nullptr ? "" : holder->description());
}

JsonObject UsageJson(const v1::ListEntryNamespacesResponse::Namespace& usage) {
  return JsonObject()
      .String("name", usage.name())
      .Number("entryCount", usage.entry_count())
      .Number("maxEntryCount", usage.max_entry_count())
      .Number("sizeBytes", usage.size_bytes())
      .Number("maxSizeBytes", usage.max_size_bytes());
}

}  // namespace

Inventory::Result ListSessionsPage(const MetadataImage& image, std::string_view query,
                                   const InventoryLimits& limits) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters,
                          UrlQuery::Parse(query, {"search", "sort", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const std::string_view sort,
                          parameters.Choice("sort", {"entries", "ttl"}));
  const std::string_view from = parameters.Text("from");
  const std::optional<Uuid> first = from.empty() ? Uuid() : Uuid::Parse(from);
  if (!first.has_value()) {
    return absl::InvalidArgumentError("The parameter from must be the `next` of a previous page.");
  }
  const NameSearch search(parameters.Text("search"));
  const auto& sessions = image.sessions().sessions;
  ListPage page(limits, /*is_ranked=*/!sort.empty());
  for (auto it = sessions.lower_bound(*first); it != sessions.end(); ++it) {
    const v1::SessionRecord& session = *it->value;
    const int64_t score = sort == "entries"
                              ? image.entries().UsageOfSession(session.session_id()).count
                              : session.ttl_ms();
    if (!page.Offer(
            search.Matches(session.session_id()) || search.Matches(session.description()) ||
                search.Matches(session.principal()),
            [&] { return SessionJson(image, session); }, [&] { return session.session_id(); },
            static_cast<double>(score))) {
      break;
    }
  }
  return page.ToJson("sessions");
}

Inventory::Result ListLocksPage(const MetadataImage& image, std::string_view query,
                                const InventoryLimits& limits) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters,
                          UrlQuery::Parse(query, {"search", "sort", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const std::string_view sort, parameters.Choice("sort", {"newest"}));
  const std::string_view from = parameters.Text("from");  // "namespace/key"
  const size_t slash = from.find('/');
  if (!from.empty() && slash == std::string_view::npos) {
    return absl::InvalidArgumentError("The parameter from must be the `next` of a previous page.");
  }
  const NameSearch search(parameters.Text("search"));
  const auto& locks = image.entries().locks;
  ListPage page(limits, /*is_ranked=*/!sort.empty());
  for (auto it = locks.lower_bound(EntryKey{from.substr(0, slash), from.substr(slash + 1)});
       it != locks.end(); ++it) {
    const StoredEntry& entry = *it->value;
    if (!page.Offer(
            search.Matches(entry.key()) || search.Matches(entry.namespace_()) ||
                search.Matches(entry.session_id()),
            [&] { return LockJson(image, entry); },
            [&] { return EntryResourceName(entry.namespace_(), entry.key()); },
            static_cast<double>(entry.lock_number()))) {
      break;
    }
  }
  return page.ToJson("locks");
}

Inventory::Result ListNamespacesPage(const MetadataImage& image, std::string_view query,
                                     const InventoryLimits& limits) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters,
                          UrlQuery::Parse(query, {"search", "sort", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const std::string_view sort,
                          parameters.Choice("sort", {"entries", "size"}));
  const NameSearch search(parameters.Text("search"));
  const auto& usage = image.entries().usage;
  ListPage page(limits, /*is_ranked=*/!sort.empty());
  for (auto it = usage.lower_bound(parameters.Text("from")); it != usage.end(); ++it) {
    if (!page.Offer(
            search.Matches(it->key),
            [&] { return UsageJson(DescribeNamespace(image, it->key, it->value)); },
            [&] { return it->key; },
            static_cast<double>(sort == "size" ? it->value.bytes : it->value.count))) {
      break;
    }
  }
  return page.ToJson("namespaces", UsageJson(DescribeStore(image)));
}

Inventory::Result ListSubscribersPage(PublishRunner& publisher, std::string_view query) {
  KVORUM_RETURN_IF_ERROR(UrlQuery::Parse(query, {}).status());
  auto promise = std::make_shared<std::promise<JsonObject>>();
  std::future<JsonObject> future = promise->get_future();
  publisher.Post([promise = std::move(promise)](Now /*now*/,
                                                const publish::UpdatePublisher& streams) {
    std::vector<JsonObject> rows;
    for (const auto& [name, owner, lag] : streams.SlowestSubscribers(InventoryLimits().page_size)) {
      rows.push_back(JsonObject().String("name", name).String("owner", owner).Number("lag", lag));
    }
    promise->set_value(
        JsonObject()
            .Objects("subscribers", rows)
            .Number("subscriberCount", static_cast<int64_t>(streams.subscription_count())));
  });
  if (auto page =
          Await(std::move(future), std::chrono::steady_clock::now() + std::chrono::seconds(1))) {
    return *std::move(page);
  }
  return absl::UnavailableError("This controller is busy or stopping. Try again.");
}

}  // namespace kvorum
