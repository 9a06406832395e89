#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/status.h"
#include "kvorum/v1/entry.pb.h"

namespace kvorum::client {

// An entry with its statistics. An entry that was last written before release 0.5 counts as created
// by that write, and its times are 0.
struct StoredEntry {
  std::string key;
  std::string value;
  int64_t version = 0;
  int64_t created_version = 0;  // the version of the first write
  int64_t write_count = 0;      // 1 after the first write
  int64_t created_ms = 0;       // Unix milliseconds, by the leader's wall clock
  int64_t modified_ms = 0;
  bool expires = false;                            // it has a time to live
  std::optional<std::chrono::seconds> expires_in;  // set by reads, but not by watches
  int64_t lock_token = 0;                          // if not 0, the entry is a held lock

  friend bool operator==(const StoredEntry&, const StoredEntry&) = default;
};

StoredEntry StoredEntryOf(const v1::Entry& entry);
StoredEntry StoredEntryOf(const v1::EntryRecord& record);

// The result of Kvorum::GetMany. A missing key is in neither map.
struct EntryLookup {
  std::map<std::string, StoredEntry> entries;
  std::map<std::string, CallError> errors;  // such as a denial
  v1::Position position;                    // of the first response
  // False if the values exceeded one response of 1 MiB, so that some were read later.
  bool is_atomic = true;
};

// The keys that begin with `prefix` and lie within the bounds, in the order of their UTF-8 bytes.
// A bound is a whole key, so it includes the prefix.
struct KeyRange {
  std::string prefix;
  std::string start;  // inclusive; empty for no bound
  std::string end;    // exclusive; empty for no bound
};

struct ScanOptions {
  // As in KeyRange.
  std::string prefix;
  std::string start;
  std::string end;
  std::string after;  // continues after this item; see EntryPage::next_after
  // If 1 to 10,000, the scan makes one call, which also stops at 1 MiB. If 0, it reads all pages.
  int32_t limit = 0;
  bool reverse = false;
  // Keys that contain the delimiter after the prefix are folded into prefixes, like directories.
  std::string delimiter;
  bool keys_only = false;
};

// The result of Kvorum::Scan, as of one position.
struct EntryPage {
  std::vector<StoredEntry> entries;
  std::vector<std::string> prefixes;  // each up to and including the delimiter
  v1::Position position;
  std::string next_after;  // empty if the range has no more items
  // For Transaction::RequireUnchanged. It is absent after a scan with a delimiter, or without
  // DESCRIBE on the whole prefix.
  std::optional<v1::RangeState> state;
};

}  // namespace kvorum::client
