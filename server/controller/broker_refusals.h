#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <string>

#include "server/base/ids.h"
#include "server/base/time.h"

namespace kvorum::controller {

// Remembers why broker processes were recently refused. Owned by BrokerSessions; loop thread only.
class BrokerRefusals {
 public:
  // This exceeds the longest pause between two attempts of a Kafka broker.
  static constexpr Duration kWindow = std::chrono::seconds(10);
  static constexpr size_t kMaxBrokers = 1'000;

  explicit BrokerRefusals(Duration session_timeout) : session_timeout_(session_timeout) {}

  // `is_duplicate` means that another process has a live session with this id.
  void Note(TimePoint now, BrokerId broker, std::string reason, bool is_duplicate);
  void Forget(BrokerId broker) { refusals_.erase(broker); }
  void Clear() { refusals_.clear(); }

  bool HasDuplicate(TimePoint now, BrokerId broker) const;
  // Returns the reasons that an operator must act on. A duplicate is included only once it has
  // outlasted a session, because it is normal after a crash.
  std::map<BrokerId, std::string> Reasons(TimePoint now) const;

 private:
  struct Refusal {
    TimePoint first;
    TimePoint last;
    std::string reason;
    bool is_duplicate = false;
  };

  bool IsLasting(const Refusal& refusal) const {
    return refusal.last - refusal.first > session_timeout_;
  }

  Duration session_timeout_;
  std::map<BrokerId, Refusal> refusals_;
};

}  // namespace kvorum::controller
