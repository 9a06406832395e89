#include "server/security/gate.h"

#include <utility>

#include "client/common/text/utf8.h"

namespace kvorum {

void Gate::Configure(AddressRules rules, std::vector<std::string> warnings) {
  const MutexLock lock(mutex_);
  rules_ = std::move(rules);
  warnings_ = std::move(warnings);
}

bool Gate::Admits(const std::string& address) {
  {
    const MutexLock lock(mutex_);
    const auto listed = rules_.admits_host.find(address);
    if (listed == rules_.admits_host.end() ? rules_.admits_others : listed->second) {
      return true;
    }
  }
  NoteRefusal(address + ": max.connections.per.ip or its overrides exclude this address");
  return false;
}

void Gate::NoteRefusal(const std::string& reason) {
  constexpr size_t kMaxReasonBytes = 500;
  const MutexLock lock(mutex_);
  last_refusal_ = CutText(reason, kMaxReasonBytes);
  refused_at_ = std::chrono::steady_clock::now();
  ++refusal_count_;
}

void Gate::Describe(v1::NodeSecurity& out) const {
  const MutexLock lock(mutex_);
  out.mutable_warnings()->Add(warnings_.begin(), warnings_.end());
  out.set_refusal_count(refusal_count_);
  if (std::chrono::steady_clock::now() < refused_at_ + std::chrono::minutes(10)) {
    out.set_last_refusal(last_refusal_);
  }
}

}  // namespace kvorum
