#include "tests/sim/tenants/plain_keys.h"

#include <fmt/format.h>

#include <iterator>

namespace kvorum::sim {

bool IsInEtcdRange(const std::string& key, const std::string& start, const std::string& end) {
  const bool is_unbounded = end.size() == 1 && end[0] == '\0';
  return end.empty() ? key == start : key >= start && (is_unbounded || key < end);
}

int64_t ChargedBytes(const mvccpb::KeyValue& version) {
  constexpr size_t kBytesPerKey = 128;
  const size_t bytes = version.key().size() + version.value().size() + kBytesPerKey;
  return version.key().empty() ? 0 : static_cast<int64_t>(bytes);
}

void PlainRevision::Put(const std::string& key, const std::string& value, int64_t lease) {
  mvccpb::Event& event = events_.emplace_back();
  mvccpb::KeyValue& version = keys_[key];
  if (version.version() > 0) {
    *event.mutable_prev_kv() = version;
  } else {
    version.set_key(key);
    version.set_create_revision(revision());
  }
  version.set_mod_revision(revision());
  version.set_version(version.version() + 1);
  version.set_value(value);
  version.set_lease(lease);
  *event.mutable_kv() = version;
}

void PlainRevision::Delete(const std::string& start, const std::string& end) {
  for (auto at = keys_.begin(); at != keys_.end();) {
    at = IsInEtcdRange(at->first, start, end) ? Erase(at) : std::next(at);
  }
}

void PlainRevision::EndLease(int64_t lease) {
  ended_lease_ = lease;
  for (auto at = keys_.begin(); at != keys_.end();) {
    at = at->second.lease() == lease ? Erase(at) : std::next(at);
  }
}

PlainKeys::iterator PlainRevision::Erase(PlainKeys::iterator at) {
  mvccpb::Event& event = events_.emplace_back();
  event.set_type(mvccpb::Event::DELETE);
  event.mutable_kv()->set_key(at->first);
  event.mutable_kv()->set_mod_revision(revision());
  *event.mutable_prev_kv() = at->second;
  return keys_.erase(at);
}

std::string PlainRevision::Effect() const {
  std::string text = ended_lease_ == 0 ? "" : fmt::format("end lease {};", ended_lease_);
  for (const mvccpb::Event& event : events_) {
    const mvccpb::KeyValue& version = event.kv();
    text += event.type() == mvccpb::Event::DELETE
                ? fmt::format("{}: delete {:?};", revision(), version.key())
                : fmt::format("{}: put {:?} {:?} lease {};", revision(), version.key(),
                              version.value(), version.lease());
  }
  return text;
}

std::string EffectOfGrant(int64_t lease, int64_t ttl_seconds) {
  return fmt::format("grant lease {} for {} s", lease, ttl_seconds);
}

std::string EffectOfCompaction(int64_t revision) { return fmt::format("compact {}", revision); }

}  // namespace kvorum::sim
