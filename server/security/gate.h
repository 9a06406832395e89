#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "kvorum/v1/quorum.pb.h"
#include "server/base/mutex.h"
#include "server/config/security_settings.h"

namespace kvorum {

// Applies the address allow-list, and remembers refused connections for `kvorumctl status`. Owned
// by Security; thread-safe.
class Gate {
 public:
  // The hosts in `rules` are numeric. `warnings` describe the rules that are not in effect.
  void Configure(AddressRules rules, std::vector<std::string> warnings) EXCLUDES_LOCK(mutex_);
  bool Admits(const std::string& address) EXCLUDES_LOCK(mutex_);
  void NoteRefusal(const std::string& reason) EXCLUDES_LOCK(mutex_);
  void Describe(v1::NodeSecurity& out) const EXCLUDES_LOCK(mutex_);

 private:
  mutable Mutex mutex_;
  AddressRules rules_ GUARDED_BY(mutex_);
  std::vector<std::string> warnings_ GUARDED_BY(mutex_);
  std::string last_refusal_ GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point refused_at_ GUARDED_BY(mutex_);
  int64_t refusal_count_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum
