#include "client/transaction.h"

#include <utility>

#include "client/kvorum.h"

namespace kvorum::client {
namespace {

template <typename Response>
WriteResult ResultOfPut(const Response& put) {
  const v1::EntryStats& stats = put.stats();
  return {.version = put.version(),
          .created_version = put.has_stats() ? stats.created_version() : put.version(),
          .write_count = put.has_stats() ? stats.write_count() : 1,
          .created_ms = stats.created_ms(),
          .modified_ms = stats.modified_ms()};
}

WriteResult ResultOfOperation(const v1::OperationResult& result) {
  if (result.has_put_entry()) {
    return ResultOfPut(result.put_entry());
  }
  if (result.has_put_expiring_entry()) {
    return ResultOfPut(result.put_expiring_entry());
  }
  if (result.has_update_entry()) {
    return ResultOfPut(result.update_entry());
  }
  return {.deleted_count = result.delete_entries().deleted_count()};
}

}  // namespace

Transaction::Transaction(Kvorum& store, std::string name_space)
    : store_(&store), namespace_(std::move(name_space)) {}

Transaction& Transaction::RequireVersion(std::string key, int64_t version) {
  v1::Precondition::EntryVersion& condition = *request_.add_preconditions()->mutable_entry();
  condition.set_namespace_(namespace_);
  condition.set_key(std::move(key));
  condition.set_version(version);
  return *this;
}

Transaction& Transaction::RequireWrites(std::string key, int64_t write_count) {
  v1::Precondition::EntryWrites& condition = *request_.add_preconditions()->mutable_entry_writes();
  condition.set_namespace_(namespace_);
  condition.set_key(std::move(key));
  condition.set_write_count(write_count);
  return *this;
}

Transaction& Transaction::RequireUnchanged(const EntryPage& page) {
  if (page.state.has_value()) {
    *request_.add_preconditions()->mutable_range() = *page.state;
  } else {
    Refuse(
        "this page cannot be a condition, because it was read with a delimiter, or without "
        "DESCRIBE on its whole prefix");
  }
  return *this;
}

Transaction& Transaction::Require(const Lock& lock) { return Require(lock.guard()); }

Transaction& Transaction::Require(v1::Precondition condition) {
  *request_.add_preconditions() = std::move(condition);
  return *this;
}

Transaction& Transaction::Put(std::string key, std::string value,
                              std::optional<std::chrono::milliseconds> ttl, Keep keep) {
  const auto fill = [&](auto& put) {
    put.set_namespace_(namespace_);
    put.set_key(std::move(key));
    put.set_value(std::move(value));
    if constexpr (requires { put.ttl(); }) {
      if (ttl.has_value()) {
        put.mutable_ttl()->set_seconds(std::chrono::ceil<std::chrono::seconds>(*ttl).count());
      }
    }
  };
  v1::Operation& operation = *request_.add_operations();
  if (keep.owner || keep.value) {
    fill(*operation.mutable_update_entry());
    operation.mutable_update_entry()->set_keep_owner(keep.owner);
    operation.mutable_update_entry()->set_keep_value(keep.value);
  } else if (ttl.has_value()) {
    fill(*operation.mutable_put_expiring_entry());
  } else {
    fill(*operation.mutable_put_entry());
  }
  return *this;
}

Transaction& Transaction::Delete(std::string key) {
  v1::EntryKey& name = *AddDeletion().add_names();
  name.set_namespace_(namespace_);
  name.set_key(std::move(key));
  return *this;
}

Transaction& Transaction::DeleteRange(const KeyRange& range) {
  if (range.prefix.empty() && range.start.empty() && range.end.empty()) {
    Refuse("the range has no prefix or bound, which would delete every entry of the namespace");
  }
  v1::KeyRange& deleted = *AddDeletion().mutable_range();
  deleted.set_namespace_(namespace_);
  deleted.set_prefix(range.prefix);
  deleted.set_start(range.start);
  deleted.set_end(range.end);
  return *this;
}

Result<CommitResult> Transaction::Commit() && {
  if (error_.has_value()) {
    return *error_;
  }
  const int write_count = request_.operations_size();
  const Result<v1::CommitResponse> answer = store_->Send(std::move(request_));
  if (!answer.ok()) {
    return answer.error();
  }
  CommitResult committed{.position = answer->header().applied()};
  for (const v1::OperationResult& result : answer->results()) {
    committed.results.push_back(ResultOfOperation(result));
  }
  committed.results.resize(write_count);  // callers index it by their writes
  return committed;
}

v1::DeleteEntriesRequest& Transaction::AddDeletion() {
  return *request_.add_operations()->mutable_delete_entries();
}

void Transaction::Refuse(std::string message) {
  if (!error_.has_value()) {
    error_ = LocalError(grpc::StatusCode::INVALID_ARGUMENT, std::move(message));
  }
}

}  // namespace kvorum::client
