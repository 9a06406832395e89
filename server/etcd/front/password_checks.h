#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

// Verifies passwords, and remembers the right ones, because a client logs in for each of its
// streams. One thread at a time may use it.
class PasswordVerifier {
 public:
  bool Verify(const v1::TenantBinding::Password& stored, const std::string& password);

 private:
  std::set<std::string> verified_;  // keyed hashes of the passwords
};

// Hashes passwords off the loop, one at a time. The tenant whose jobs have taken the least time
// goes next, so a flood of logins delays mainly its own tenant. Owned by Context; etcd loop only.
class PasswordChecks {
 public:
  struct Job {
    std::shared_ptr<const OneWayFlag> is_cancelled;  // then the job is dropped
    std::function<bool(PasswordVerifier&)> work;     // must not own a call
    std::function<void(bool)> done;
  };

  explicit PasswordChecks(Host& host) : host_(host) {}

  void Add(TenantId tenant, Job job);

 private:
  struct Line {
    std::deque<Job> jobs;
    Duration used = {};
  };

  void StartNext();

  Host& host_;
  const std::shared_ptr<PasswordVerifier> verifier_ = std::make_shared<PasswordVerifier>();
  std::map<TenantId, Line> lines_;
  Duration least_used_ = {};  // a new line starts here, so that idle time earns no credit
  bool is_busy_ = false;
};

}  // namespace kvorum::etcd
