#include "client/kvorum.h"

#include <cstdio>
#include <cstdlib>
#include <utility>

#include "session_group.h"

namespace kvorum::client {
namespace {

constexpr int kMaxListRestarts = 3;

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
void AddressWrite(Request& request, const std::string& name_space, std::string key,
                  const WriteConditions& conditions) {
  request.set_namespace_(name_space);
  request.set_key(std::move(key));
  if (conditions.expected_version.has_value()) {
    request.set_expected_version(*conditions.expected_version);
  }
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
  v1::Operation operation;
  AddressWrite(*operation.mutable_put_entry(), options_.name_space, std::move(key), conditions);
  operation.mutable_put_entry()->set_value(std::move(value));
  const Result<v1::OperationResult> written = Write(std::move(operation), conditions.guard);
  if (!written.ok()) {
    return written.error();
  }
  return written->put_entry().version();
}

Result<std::optional<KeyValue>> Kvorum::Get(std::string key) {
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
  return read.ok() ? std::optional(KeyValueOf(read->entry())) : std::nullopt;
}

Result<bool> Kvorum::Delete(std::string key, const WriteConditions& conditions) {
  v1::Operation operation;
  AddressWrite(*operation.mutable_delete_entry(), options_.name_space, std::move(key), conditions);
  const Result<v1::OperationResult> deleted = Write(std::move(operation), conditions.guard);
  if (!deleted.ok() && deleted.error().reason != v1::UNKNOWN_KEY) {
    return deleted.error();
  }
  return deleted.ok();
}

Result<int64_t> Kvorum::DeletePrefix(const std::string& prefix, const Lock* guard) {
  if (prefix.empty()) {
    return ArgumentError("the prefix is empty, which would delete every entry of the namespace");
  }
  const Result<std::vector<v1::Entry>> entries = ReadPages(prefix, /*keys_only=*/true);
  if (!entries.ok()) {
    return entries.error();
  }
  int64_t count = 0;
  for (const v1::Entry& entry : *entries) {
    const Result<bool> deleted =
        entry.lock_number() == 0 ? Delete(entry.key(), {.guard = guard}) : false;
    if (!deleted.ok()) {
      return deleted.error();
    }
    count += *deleted ? 1 : 0;
  }
  return count;
}

Result<std::vector<KeyValue>> Kvorum::List(const std::string& prefix) {
  const Result<std::vector<v1::Entry>> entries = ReadPages(prefix, /*keys_only=*/false);
  if (!entries.ok()) {
    return entries.error();
  }
  std::vector<KeyValue> found;
  found.reserve(entries->size());
  for (const v1::Entry& entry : *entries) {
    found.push_back(KeyValueOf(entry));
  }
  return found;
}

Result<std::unique_ptr<EntryWatch>> Kvorum::Watch(std::string key, EntryListener listener) {
  if (key.empty()) {
    return ArgumentError("the key is empty; use WatchPrefix to watch all entries");
  }
  return StartWatch(std::move(key), /*is_exact=*/true, std::move(listener));
}

Result<std::unique_ptr<EntryWatch>> Kvorum::WatchPrefix(std::string prefix,
                                                        EntryListener listener) {
  return StartWatch(std::move(prefix), /*is_exact=*/false, std::move(listener));
}

Result<std::unique_ptr<EphemeralEntry>> Kvorum::Register(std::string key, std::string value,
                                                         SessionOptions session) {
  v1::PutEntryRequest request;
  AddressWrite(request, options_.name_space, std::move(key), {});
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

Result<v1::OperationResult> Kvorum::Write(v1::Operation operation, const Lock* guard) {
  if (sessions_->is_closed()) {
    return ClosedError();
  }
  v1::CommitRequest request;
  *request.add_operations() = std::move(operation);
  if (guard != nullptr) {
    *request.add_preconditions() = guard->guard();
  }
  const Result<v1::CommitResponse> committed = client_.Commit(std::move(request));
  if (!committed.ok()) {
    return committed.error();
  }
  return committed->results().empty() ? v1::OperationResult() : committed->results(0);
}

Result<std::vector<v1::Entry>> Kvorum::ReadPages(const std::string& prefix, bool keys_only) {
  v1::ListEntriesRequest request;
  request.set_namespace_(options_.name_space);
  request.set_prefix(prefix);
  request.set_keys_only(keys_only);
  std::vector<v1::Entry> found;
  int restarts = 0;
  while (!sessions_->is_closed()) {
    const Result<v1::ListEntriesResponse> page = client_.ListEntries(request);
    if (page.ok()) {
      found.insert(found.end(), page->entries().begin(), page->entries().end());
      if (page->page().next_page_token().empty()) {
        return found;
      }
      request.mutable_page()->set_page_token(page->page().next_page_token());
    } else if (page.error().reason == v1::PAGE_TOKEN_EXPIRED && ++restarts <= kMaxListRestarts) {
      found.clear();
      request.clear_page();
    } else {
      return page.error();
    }
  }
  return ClosedError();
}

Result<std::unique_ptr<EntryWatch>> Kvorum::StartWatch(std::string prefix, bool is_exact,
                                                       EntryListener listener) {
  if (sessions_->is_closed()) {
    return ClosedError();
  }
  v1::EntryRange range;
  range.set_namespace_(options_.name_space);
  range.set_prefix(std::move(prefix));
  range.set_exact(is_exact);
  std::unique_ptr<EntryWatch> watch(
      new EntryWatch(client_.endpoints(), options_, std::move(range), std::move(listener)));
  if (std::optional<CallError> error = watch->Start(options_.client.timeout)) {
    return *std::move(error);
  }
  return watch;
}

}  // namespace kvorum::client
