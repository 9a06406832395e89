#include "client/kvorum.h"

#include <cstdio>
#include <cstdlib>
#include <utility>

#include "client/entry_reads.h"
#include "session_group.h"

namespace kvorum::client {
namespace {

constexpr int kMaxListRestarts = 3;
constexpr size_t kMaxKeysPerDeletion = 1000;

KeyValue KeyValueOf(const v1::Entry& entry) {
  return {entry.key(), entry.value(), entry.version()};
}

CallError ArgumentError(std::string message) {
  return LocalError(grpc::StatusCode::INVALID_ARGUMENT, std::move(message));
}

std::string VariableOrEmpty(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? "" : value;
}

template <typename Request>
void ExpectVersion(const WriteConditions& conditions, Request& request) {
  if (conditions.expected_version.has_value()) {
    request.set_expected_version(*conditions.expected_version);
  }
}

// A plain put costs both sides less than a transaction, but can check only the version.
bool NeedsTransaction(const WriteConditions& conditions) {
  return conditions.guard != nullptr || conditions.expected_writes.has_value() ||
         conditions.ttl.has_value() || conditions.keep.owner || conditions.keep.value;
}

v1::ListEntriesRequest MakeListRequest(const ScanOptions& options, bool count_only) {
  v1::ListEntriesRequest request;
  request.set_prefix(options.prefix);
  request.set_keys_only(options.keys_only);
  v1::ListSelection& selection = *request.mutable_selection();
  selection.set_start(options.start);
  selection.set_end(options.end);
  selection.set_after(options.after);
  selection.set_limit(options.limit);
  selection.set_reverse(options.reverse);
  selection.set_delimiter(options.delimiter);
  selection.set_count_only(count_only);
  return request;
}

Result<int64_t> DeletedCountOf(const Result<CommitResult>& committed) {
  if (!committed.ok()) {
    return committed.error();
  }
  return committed->results.front().deleted_count;
}

}  // namespace

void WarnOnStderr(const std::string& message) {
  std::fprintf(stderr, "kvorum: %s\n", message.c_str());
}

Result<std::unique_ptr<Kvorum>> Kvorum::Connect(std::string_view endpoints, KvorumOptions options) {
  const Result<std::vector<std::string>> parsed = ParseEndpoints(endpoints);
  if (!parsed.ok()) {
    return parsed.error();
  }
  auto controllers = std::make_shared<Endpoints>(*parsed, options.tls, options.discovery);
  return std::unique_ptr<Kvorum>(new Kvorum(std::move(controllers), std::move(options)));
}

Result<std::unique_ptr<Kvorum>> Kvorum::FromEnvironment(KvorumOptions options) {
  const std::string endpoints = VariableOrEmpty("KVORUM_ENDPOINTS");
  const std::string directory = VariableOrEmpty("KVORUM_TLS_DIRECTORY");
  if (!options.tls.has_value() && !directory.empty()) {
    options.tls.emplace().directory = directory;
  }
  return Connect(endpoints.empty() ? "localhost" : endpoints, std::move(options));
}

Kvorum::Kvorum(std::shared_ptr<Endpoints> endpoints, KvorumOptions options)
    : options_(std::move(options)),
      client_(std::move(endpoints), options_.client),
      sessions_(std::make_unique<SessionGroup>(options_.on_warning)) {}

Kvorum::~Kvorum() { Close(); }

void Kvorum::Close() { sessions_->Close(); }

Result<int64_t> Kvorum::Put(std::string key, std::string value, const WriteConditions& conditions) {
  if (!NeedsTransaction(conditions)) {
    if (sessions_->is_closed()) {
      return ClosedError();
    }
    v1::PutEntryRequest request;
    request.set_namespace_(options_.name_space);
    request.set_key(std::move(key));
    request.set_value(std::move(value));
    ExpectVersion(conditions, request);
    const Result<v1::PutEntryResponse> put = client_.PutEntry(std::move(request));
    return put.ok() ? Result<int64_t>(put->version()) : put.error();
  }
  Transaction write = Conditional(key, conditions);
  write.Put(std::move(key), std::move(value), conditions.ttl, conditions.keep);
  v1::Operation& operation = *write.request_.mutable_operations(0);
  if (operation.has_put_entry()) {
    ExpectVersion(conditions, *operation.mutable_put_entry());
  } else if (operation.has_update_entry()) {
    ExpectVersion(conditions, *operation.mutable_update_entry());
  } else {
    ExpectVersion(conditions, *operation.mutable_put_expiring_entry());
  }
  const Result<CommitResult> written = std::move(write).Commit();
  if (!written.ok()) {
    return written.error();
  }
  return written->results.front().version;
}

Result<std::optional<KeyValue>> Kvorum::Get(std::string key) {
  Result<std::optional<StoredEntry>> read = Stat(std::move(key));
  if (!read.ok()) {
    return read.error();
  }
  std::optional<StoredEntry> entry = std::move(read).value();
  if (!entry.has_value()) {
    return std::optional<KeyValue>();
  }
  return std::optional(KeyValue{std::move(entry->key), std::move(entry->value), entry->version});
}

Result<std::optional<StoredEntry>> Kvorum::Stat(std::string key) {
  if (sessions_->is_closed()) {
    return ClosedError();
  }
  v1::GetEntryRequest request;
  request.set_namespace_(options_.name_space);
  request.set_key(std::move(key));
  const Result<v1::GetEntryResponse> read = client_.GetEntry(std::move(request));
  if (!read.ok() && read.error().reason != v1::UNKNOWN_KEY) {
    return read.error();
  }
  return read.ok() ? std::optional(StoredEntryOf(read->entry())) : std::nullopt;
}

Result<EntryLookup> Kvorum::GetMany(const std::vector<std::string>& keys) {
  if (sessions_->is_closed()) {
    return ClosedError();
  }
  v1::GetEntriesRequest request;
  for (const std::string& key : keys) {
    v1::EntryKey& name = *request.add_names();
    name.set_namespace_(options_.name_space);
    name.set_key(key);
  }
  const Result<EntryResults> read = GetAllEntries(client_, std::move(request));
  if (!read.ok()) {
    return read.error();
  }
  EntryLookup lookup{.position = read->response.header().applied(), .is_atomic = read->is_atomic};
  auto key = keys.begin();
  for (const v1::GetEntriesResponse::Result& result : read->response.results()) {
    if (result.status().code() == 0) {
      lookup.entries.emplace(*key, StoredEntryOf(result.entry()));
    } else if (CallError error = ItemError(result.status()); error.reason != v1::UNKNOWN_KEY) {
      lookup.errors.emplace(*key, std::move(error));
    }
    ++key;
  }
  return lookup;
}

Result<bool> Kvorum::Delete(std::string key, const WriteConditions& conditions) {
  if (conditions.ttl.has_value()) {
    return ArgumentError("a deletion cannot have a time to live");
  }
  // Transaction::Delete cannot expect a version.
  Transaction write = Conditional(key, conditions);
  v1::DeleteEntryRequest& request = *write.request_.add_operations()->mutable_delete_entry();
  request.set_namespace_(options_.name_space);
  request.set_key(std::move(key));
  ExpectVersion(conditions, request);
  const Result<CommitResult> deleted = std::move(write).Commit();
  if (!deleted.ok() && deleted.error().reason != v1::UNKNOWN_KEY) {
    return deleted.error();
  }
  return deleted.ok();
}

Result<int64_t> Kvorum::DeletePrefix(const std::string& prefix, const Lock* guard) {
  if (prefix.empty()) {
    return ArgumentError("the prefix is empty, which would delete every entry of the namespace");
  }
  const Result<EntryPage> listed = Scan({.prefix = prefix, .keys_only = true});
  if (!listed.ok()) {
    return listed.error();
  }
  std::vector<std::vector<std::string>> groups;
  for (const StoredEntry& entry : listed->entries) {
    if (entry.lock_token == 0) {
      if (groups.empty() || groups.back().size() == kMaxKeysPerDeletion) {
        groups.emplace_back();
      }
      groups.back().push_back(entry.key);
    }
  }
  int64_t count = 0;
  for (const std::vector<std::string>& keys : groups) {
    const Result<int64_t> deleted = DeleteKeys(keys, guard);
    if (!deleted.ok()) {
      return deleted;
    }
    count += *deleted;
  }
  return count;
}

Result<int64_t> Kvorum::DeleteRange(const KeyRange& range, const Lock* guard) {
  return DeletedCountOf(Guarded(guard).DeleteRange(range).Commit());
}

Result<std::vector<KeyValue>> Kvorum::List(const std::string& prefix) {
  const Result<v1::ListEntriesResponse> all = ReadPages({.prefix = prefix}, /*count_only=*/false);
  if (!all.ok()) {
    return all.error();
  }
  std::vector<KeyValue> found;
  found.reserve(all->entries_size());
  for (const v1::Entry& entry : all->entries()) {
    found.push_back(KeyValueOf(entry));
  }
  return found;
}

Result<EntryPage> Kvorum::Scan(const ScanOptions& options) {
  const Result<v1::ListEntriesResponse> all = ReadPages(options, /*count_only=*/false);
  if (!all.ok()) {
    return all.error();
  }
  EntryPage page{.position = all->header().applied(), .next_after = all->next_after()};
  page.entries.reserve(all->entries_size());
  for (const v1::Entry& entry : all->entries()) {
    page.entries.push_back(StoredEntryOf(entry));
  }
  page.prefixes.assign(all->prefixes().begin(), all->prefixes().end());
  if (all->has_state()) {
    page.state = all->state();
  }
  return page;
}

Result<int64_t> Kvorum::Count(const KeyRange& range, const std::string& delimiter) {
  const Result<v1::ListEntriesResponse> all = ReadPages(
      {.prefix = range.prefix, .start = range.start, .end = range.end, .delimiter = delimiter},
      /*count_only=*/true);
  if (!all.ok()) {
    return all.error();
  }
  return all->count();
}

Transaction Kvorum::NewTransaction() { return {*this, options_.name_space}; }

Result<std::unique_ptr<EntryWatch>> Kvorum::Watch(std::string key, EntryListener listener) {
  return WatchBatches({.prefix = std::move(key), .exact = true},
                      EntryWatch::ReportEvents(std::move(listener)));
}

Result<std::unique_ptr<EntryWatch>> Kvorum::WatchPrefix(std::string prefix,
                                                        EntryListener listener) {
  return WatchBatches({.prefix = std::move(prefix)}, EntryWatch::ReportEvents(std::move(listener)));
}

Result<std::unique_ptr<EntryWatch>> Kvorum::WatchBatches(WatchOptions options,
                                                         BatchListener listener) {
  if (options.exact && options.prefix.empty()) {
    return ArgumentError("the key is empty; use WatchPrefix to watch all entries");
  }
  if (sessions_->is_closed()) {
    return ClosedError();
  }
  std::unique_ptr<EntryWatch> watch(
      new EntryWatch(client_.endpoints(), options_, std::move(options), std::move(listener)));
  if (std::optional<CallError> error = watch->Start(options_.client.timeout)) {
    return *std::move(error);
  }
  return watch;
}

Result<std::unique_ptr<EphemeralEntry>> Kvorum::Register(std::string key, std::string value,
                                                         SessionOptions session) {
  v1::PutEntryRequest request;
  request.set_namespace_(options_.name_space);
  request.set_key(std::move(key));
  request.set_value(std::move(value));
  session.group = sessions_.get();
  std::unique_ptr<EphemeralEntry> entry(
      new EphemeralEntry(client_, std::move(request), std::move(session)));
  if (std::optional<CallError> error = entry->Start()) {
    return *std::move(error);
  }
  return entry;
}

Result<std::unique_ptr<Lock>> Kvorum::Acquire(LockOptions options) {
  if (options.name_space.empty()) {
    options.name_space = options_.name_space;
  }
  options.session.group = sessions_.get();
  options.waits_through_outages = true;
  return Lock::Acquire(client_, options);
}

Result<std::unique_ptr<ElectionObserver>> Kvorum::Observe(
    const std::string& key, std::function<void(const ElectedLeader&)> on_change) {
  // The observer cannot report an invalid key or a missing permission, but a read does.
  if (const auto read = Get(key); !read.ok()) {
    return read.error();
  }
  return std::make_unique<ElectionObserver>(client_.endpoints(), options_.name_space, key,
                                            std::move(on_change), options_.on_warning);
}

Result<v1::CommitResponse> Kvorum::Send(v1::CommitRequest request) {
  if (sessions_->is_closed()) {
    return ClosedError();
  }
  return client_.Commit(std::move(request));
}

Transaction Kvorum::Guarded(const Lock* guard) {
  Transaction transaction = NewTransaction();
  if (guard != nullptr) {
    transaction.Require(*guard);
  }
  return transaction;
}

// The expected version is left to the caller, because it is part of the write.
Transaction Kvorum::Conditional(const std::string& key, const WriteConditions& conditions) {
  Transaction transaction = Guarded(conditions.guard);
  if (conditions.expected_writes.has_value()) {
    transaction.RequireWrites(key, *conditions.expected_writes);
  }
  return transaction;
}

Result<int64_t> Kvorum::DeleteKeys(const std::vector<std::string>& keys, const Lock* guard) {
  Transaction group = Guarded(guard);
  v1::DeleteEntriesRequest& request = group.AddDeletion();
  for (const std::string& key : keys) {
    v1::EntryKey& name = *request.add_names();
    name.set_namespace_(options_.name_space);
    name.set_key(key);
  }
  return DeletedCountOf(std::move(group).Commit());
}

Result<v1::ListEntriesResponse> Kvorum::ReadPages(const ScanOptions& options, bool count_only) {
  v1::ListEntriesRequest request = MakeListRequest(options, count_only);
  request.set_namespace_(options_.name_space);
  v1::ListEntriesResponse all;
  int restarts = 0;
  while (!sessions_->is_closed()) {
    const Result<v1::ListEntriesResponse> page = client_.ListEntries(request);
    if (page.ok()) {
      if (!all.has_header()) {
        *all.mutable_header() = page->header();
      }
      AppendEntryPage(request, *page, all);
      if (page->page().next_page_token().empty()) {
        return all;
      }
      request.mutable_page()->set_page_token(page->page().next_page_token());
    } else if (page.error().reason == v1::PAGE_TOKEN_EXPIRED && ++restarts <= kMaxListRestarts) {
      all.Clear();
      request.clear_page();
    } else {
      return page.error();
    }
  }
  return ClosedError();
}

}  // namespace kvorum::client
