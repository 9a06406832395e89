#include "server/admin/client_lists.h"

#include <algorithm>
#include <future>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "server/admin/list_page.h"
#include "server/admin/url_query.h"
#include "server/base/status_macros.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/entries/entry_limits.h"
#include "server/runtime/await.h"

namespace kvorum {
namespace {

// Returns a namespace's name as the web UI shows it.
std::string_view ShownNamespace(std::string_view name) { return name.empty() ? "(default)" : name; }

absl::Status BadCursorError() {
  return absl::InvalidArgumentError("The parameter from must be the `next` of a previous page.");
}

// Parses a cursor of the form "NAMESPACE/KEY". The result points into `from`.
absl::StatusOr<EntryKey> ParseLockCursor(std::string_view from) {
  const size_t slash = from.find('/');
  if (!from.empty() && slash == std::string_view::npos) {
    return BadCursorError();
  }
  return EntryKey{from.substr(0, slash), from.substr(slash + 1)};
}

std::string_view HolderOf(const MetadataImage& image, const StoredEntry& lock) {
  const v1::SessionRecord* holder = image.sessions().Find(lock.session_id());
  return holder == nullptr ? std::string_view() : holder->description();
}

JsonObject SessionJson(const MetadataImage& image, const v1::SessionRecord& session) {
  return JsonObject()
      .String("sessionId", session.session_id())
      .String("description", session.description())
      .String("principal", session.principal())
      .Number("ttlMs", session.ttl_ms())
      .Number("entryCount", image.entries().UsageOfSession(session.session_id()).count)
      .String("awaitedNamespace", session.awaited_namespace())
      .String("awaitedLock", session.awaited_key());
}

JsonObject LockJson(const MetadataImage& image, const StoredEntry& lock) {
  return JsonObject()
      .String("namespace", lock.namespace_())
      .String("key", lock.key())
      .String("token", std::to_string(lock.lock_number()))
      .String("sessionId", lock.session_id())
      .String("description", HolderOf(image, lock));
}

bool OfferLock(const MetadataImage& image, const StoredEntry& lock, bool matches, ListPage& page) {
  return page.Offer(
      matches, [&] { return LockJson(image, lock); },
      [&] { return EntryResourceName(lock.namespace_(), lock.key()); },
      static_cast<double>(lock.lock_number()));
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
    return BadCursorError();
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
                search.Matches(session.principal()) || search.Matches(session.awaited_key()) ||
                search.Matches(session.awaited_namespace()),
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
  KVORUM_ASSIGN_OR_RETURN(const EntryKey first, ParseLockCursor(parameters.Text("from")));
  const NameSearch search(parameters.Text("search"));
  const auto& locks = image.entries().locks;
  ListPage page(limits, /*is_ranked=*/!sort.empty());
  for (auto it = locks.lower_bound(first); it != locks.end(); ++it) {
    const StoredEntry& lock = *it->value;
    const bool matches =
        search.Matches(lock.key()) || search.Matches(ShownNamespace(lock.namespace_())) ||
        search.Matches(lock.session_id()) || search.Matches(HolderOf(image, lock)) ||
        search.Matches(std::to_string(lock.lock_number()));
    if (!OfferLock(image, lock, matches, page)) {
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
            search.Matches(ShownNamespace(it->key)),
            [&] { return UsageJson(DescribeNamespace(image, it->key, it->value)); },
            [&] { return it->key; },
            static_cast<double>(sort == "size" ? it->value.bytes : it->value.count))) {
      break;
    }
  }
  return page.ToJson("namespaces", UsageJson(DescribeStore(image)));
}

Inventory::Result DescribeSessionPage(const MetadataImage& image, std::string_view query,
                                      const InventoryLimits& limits) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters, UrlQuery::Parse(query, {"id", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const EntryKey first, ParseLockCursor(parameters.Text("from")));
  const v1::SessionRecord* session = image.sessions().Find(parameters.Text("id"));
  if (session == nullptr) {
    return absl::NotFoundError("This session is not open.");
  }
  ListPage locks(limits);
  bool has_room = true;
  std::map<std::string_view, int64_t> counts;  // of its entries, by namespace
  for (const StoredEntry* entry : image.entries().OfSession(session->session_id())) {
    const EntryKey key{entry->namespace_(), entry->key()};
    ++counts[entry->namespace_()];
    if (has_room && key >= first) {
      has_room = OfferLock(image, *entry, image.entries().locks.Find(key) != nullptr, locks);
    }
  }
  std::vector<JsonObject> namespaces;
  for (auto it = counts.begin(); it != counts.end() && namespaces.size() < limits.page_size; ++it) {
    namespaces.emplace_back().String("name", it->first).Number("entryCount", it->second);
  }
  return locks.ToJson("locks", SessionJson(image, *session)
                                   .Objects("namespaces", namespaces)
                                   .Number("namespaceCount", std::ssize(counts)));
}

Inventory::Result DescribeLockPage(const MetadataImage& image, std::string_view query,
                                   const InventoryLimits& limits) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters,
                          UrlQuery::Parse(query, {"namespace", "key", "from"}));
  const EntryKey key{parameters.Text("namespace"), parameters.Text("key")};
  int64_t first = 0;  // an offset
  const std::string from(parameters.Text("from"));
  if (!from.empty() && !absl::SimpleAtoi(from, &first)) {
    return BadCursorError();
  }
  const auto* held = image.entries().locks.Find(key);
  if (held == nullptr && image.sessions().FirstInQueue(key) == nullptr) {
    return absl::NotFoundError("No session holds this lock or waits for it.");
  }
  const auto& queues = image.sessions().queues;
  ListPage page(limits);
  for (auto it = queues.lower_bound(QueuePlace{key, first});
       it != queues.end() && it->key.lock == key; ++it) {
    if (!page.Offer(
            /*matches=*/true, [&] { return SessionJson(image, *it->value); },
            [&] { return std::to_string(it->key.queued_offset); })) {
      break;
    }
  }
  return page.ToJson("waiters", held != nullptr
                                    ? LockJson(image, **held)
                                    : JsonObject()
                                          .String("namespace", parameters.Text("namespace"))
                                          .String("key", parameters.Text("key")));
}

Inventory::Result DescribeNamespacePage(const MetadataImage& image, std::string_view query,
                                        const InventoryLimits& limits) {
  KVORUM_ASSIGN_OR_RETURN(const UrlQuery parameters, UrlQuery::Parse(query, {"name", "from"}));
  KVORUM_ASSIGN_OR_RETURN(const EntryKey first, ParseLockCursor(parameters.Text("from")));
  const std::string_view name = parameters.Text("name");
  const EntryUsage* usage = image.entries().usage.Find(name);
  if (usage == nullptr) {
    return absl::NotFoundError("This namespace has no entries.");
  }
  const auto& locks = image.entries().locks;
  ListPage page(limits);
  for (auto it = locks.lower_bound(std::max(first, EntryKey{name, ""}));
       it != locks.end() && it->value->namespace_() == name; ++it) {
    if (!OfferLock(image, *it->value, /*matches=*/true, page)) {
      break;
    }
  }
  return page.ToJson("locks", UsageJson(DescribeNamespace(image, name, *usage)));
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
