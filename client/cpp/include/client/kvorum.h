#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/controller_client.h"
#include "client/election.h"
#include "client/entry_watch.h"
#include "client/ephemeral_entry.h"
#include "client/lock.h"
#include "client/stored_entry.h"
#include "client/transaction.h"

namespace kvorum::client {

struct KvorumOptions {
  std::string name_space;         // of all keys; empty for the default one
  std::optional<TlsOptions> tls;  // absent for plaintext
  ControllerClientOptions client;
  // Receives a line about each suspended or lost session, and about failures of a lock, a watch or
  // an ephemeral entry. It is called from several threads, and may be null.
  std::function<void(const std::string&)> on_warning = WarnOnStderr;
  MemberDiscovery discovery = MemberDiscovery::kOn;
};

struct WriteConditions {
  // The write fails with INVALID_UPDATE_VERSION unless the entry has this version. For Put, 0
  // requires a new key.
  std::optional<int64_t> expected_version;
  const Lock* guard = nullptr;  // the write fails with LOCK_NOT_HELD if this lock was lost
  // Like `expected_version`, for the entry's number of writes. The error's metadata has the actual
  // `write_count`.
  std::optional<int64_t> expected_writes = std::nullopt;
  // For Put only. The entry is deleted after this time, which is rounded up to whole seconds,
  // unless it is written again.
  std::optional<std::chrono::milliseconds> ttl = std::nullopt;
  Keep keep = {};  // for Put only
};

// Entries, transactions, watches, locks and elections by key, without request messages. It must
// outlive the objects that it returns. Thread-safe.
class Kvorum {
 public:
  // Takes "host:port,host:port". Connections are opened on first use.
  static Result<std::unique_ptr<Kvorum>> Connect(std::string_view endpoints,
                                                 KvorumOptions options = {});
  // Connects to KVORUM_ENDPOINTS, or to localhost:7400 if that is unset or empty. Unless
  // `options.tls` is set, a non-empty KVORUM_TLS_DIRECTORY turns on mutual TLS.
  static Result<std::unique_ptr<Kvorum>> FromEnvironment(KvorumOptions options = {});
  ~Kvorum();  // closes

  // Returns the new version.
  Result<int64_t> Put(std::string key, std::string value, const WriteConditions& conditions = {});
  // Returns nullopt if the entry does not exist. The read is linearizable.
  Result<std::optional<KeyValue>> Get(std::string key);
  // Like Get, with the entry's statistics.
  Result<std::optional<StoredEntry>> Stat(std::string key);
  // Reads 1 to 1,000 keys.
  Result<EntryLookup> GetMany(const std::vector<std::string>& keys);
  // Returns false if the entry did not exist.
  Result<bool> Delete(std::string key, const WriteConditions& conditions = {});
  // Deletes the entries under a non-empty prefix in groups, except locks. Returns how many.
  Result<int64_t> DeletePrefix(const std::string& prefix, const Lock* guard = nullptr);
  // Deletes at most 10,000 entries atomically, except locks. Returns how many. The range needs a
  // prefix or a bound.
  Result<int64_t> DeleteRange(const KeyRange& range, const Lock* guard = nullptr);
  // Returns all entries under a prefix, sorted by key, as they were at one moment.
  Result<std::vector<KeyValue>> List(const std::string& prefix);
  // Returns the entries of a range, or its first `options.limit` items.
  Result<EntryPage> Scan(const ScanOptions& options);
  // Returns the number of entries and prefixes that Scan would find.
  Result<int64_t> Count(const KeyRange& range, const std::string& delimiter = "");
  Transaction NewTransaction();

  // These report a put for each existing entry, and then each change. If the stream cannot be
  // resumed after an outage, they report the difference to the current state.
  Result<std::unique_ptr<EntryWatch>> Watch(std::string key, EntryListener listener);
  Result<std::unique_ptr<EntryWatch>> WatchPrefix(std::string prefix, EntryListener listener);
  // Reports whole commits with their positions, and can begin at the position of a read or write.
  Result<std::unique_ptr<EntryWatch>> WatchBatches(WatchOptions options, BatchListener listener);

  // `session.on_state` also receives kConnected when the entry exists again after kLost.
  Result<std::unique_ptr<EphemeralEntry>> Register(std::string key, std::string value,
                                                   SessionOptions session = {});
  // Waits for a lock, also through an outage. Returns null if another holder still has it after
  // `options.wait`. To campaign in an election, set `options.value`.
  Result<std::unique_ptr<Lock>> Acquire(LockOptions options);
  // Reports the leader of an election, and then every change.
  Result<std::unique_ptr<ElectionObserver>> Observe(
      const std::string& key, std::function<void(const ElectedLeader&)> on_change);

  // Returns the client that has the complete API.
  ControllerClient& client() { return client_; }

  // Reports kLost to every lock and ephemeral entry, waits for their listeners, and then releases
  // them. Later calls and waits for locks fail with CANCELLED. Watches run until they are
  // destroyed.
  void Close();

 private:
  friend class Transaction;

  Kvorum(std::shared_ptr<Endpoints> endpoints, KvorumOptions options);

  Result<v1::CommitResponse> Send(v1::CommitRequest request);
  Transaction Guarded(const Lock* guard);
  Transaction Conditional(const std::string& key, const WriteConditions& conditions);
  Result<int64_t> DeleteKeys(const std::vector<std::string>& keys, const Lock* guard);
  Result<v1::ListEntriesResponse> ReadPages(const ScanOptions& options, bool count_only);

  const KvorumOptions options_;
  ControllerClient client_;
  const std::unique_ptr<SessionGroup> sessions_;
};

}  // namespace kvorum::client
