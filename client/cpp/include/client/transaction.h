#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/stored_entry.h"
#include "kvorum/v1/metadata.pb.h"

namespace kvorum::client {

class Kvorum;
class Lock;

// The result of one write of a transaction. A number that does not apply is 0.
struct WriteResult {
  int64_t version = 0;
  // As in StoredEntry.
  int64_t created_version = 0;
  int64_t write_count = 0;
  int64_t created_ms = 0;
  int64_t modified_ms = 0;
  int64_t deleted_count = 0;
};

// The parts of an existing entry that a put keeps. It then fails with UNKNOWN_KEY if there is none.
struct Keep {
  bool owner = false;  // the session, the broker or the remaining time to live
  bool value = false;  // for example to extend the time to live; pass an empty value
};

struct CommitResult {
  v1::Position position;             // the end of the commit; a watch can begin here
  std::vector<WriteResult> results;  // one for each write, in order
};

// Collects conditions and writes, and commits them atomically. The conditions are checked before
// the first write, and each write sees the earlier ones. An invalid argument is reported by Commit.
// Created by Kvorum::NewTransaction, and the Kvorum must outlive it. Use from one thread.
class Transaction {
 public:
  // These fail the commit with INVALID_UPDATE_VERSION. The number 0 requires an absent key.
  Transaction& RequireVersion(std::string key, int64_t version);
  Transaction& RequireWrites(std::string key, int64_t write_count);
  // Requires that no entry in the range that `page` covers was created, changed or deleted since.
  Transaction& RequireUnchanged(const EntryPage& page);
  // Fails the commit with LOCK_NOT_HELD if the lock was lost.
  Transaction& Require(const Lock& lock);
  // Takes any condition, such as the guard of a Grant.
  Transaction& Require(v1::Precondition condition);

  // With `ttl`, the entry is deleted after that time, which is rounded up to whole seconds.
  Transaction& Put(std::string key, std::string value,
                   std::optional<std::chrono::milliseconds> ttl = std::nullopt, Keep keep = {});
  // Ignores a missing key.
  Transaction& Delete(std::string key);
  // Skips locks. The range needs a prefix or a bound.
  Transaction& DeleteRange(const KeyRange& range);

  Result<CommitResult> Commit() const& { return Transaction(*this).Commit(); }
  Result<CommitResult> Commit() &&;

 private:
  friend class Kvorum;

  Transaction(Kvorum& store, std::string name_space);

  // Returns the request of a new operation.
  v1::DeleteEntriesRequest& AddDeletion();
  void Refuse(std::string message);

  Kvorum* store_;
  std::string namespace_;
  v1::CommitRequest request_;
  std::optional<CallError> error_;  // of the first invalid argument
};

}  // namespace kvorum::client
