#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "etcd/mvcc.pb.h"

namespace kvorum::sim {

using PlainKeys = std::map<std::string, mvccpb::KeyValue>;

// Returns true if `key` is in the range from `start` to `end`, in etcd's spelling.
bool IsInEtcdRange(const std::string& key, const std::string& start, const std::string& end);

// Returns what a version counts towards a tenant's limits, or 0 if it is empty.
int64_t ChargedBytes(const mvccpb::KeyValue& version);

// One revision in the making, on a copy of the keys.
class PlainRevision {
 public:
  PlainRevision(PlainKeys keys, int64_t previous) : keys_(std::move(keys)), previous_(previous) {}

  void Put(const std::string& key, const std::string& value, int64_t lease);
  void Delete(const std::string& start, const std::string& end);
  void EndLease(int64_t lease);

  const PlainKeys& keys() const { return keys_; }
  // Every event has its previous version, if there was one.
  const std::vector<mvccpb::Event>& events() const { return events_; }
  int64_t revision() const { return previous_ + (events_.empty() ? 0 : 1); }
  // Describes the changes so that equal changes give equal texts. It is empty if there are none.
  std::string Effect() const;

 private:
  PlainKeys::iterator Erase(PlainKeys::iterator at);

  PlainKeys keys_;
  int64_t previous_;
  int64_t ended_lease_ = 0;
  std::vector<mvccpb::Event> events_;
};

std::string EffectOfGrant(int64_t lease, int64_t ttl_seconds);
std::string EffectOfCompaction(int64_t revision);

}  // namespace kvorum::sim
