#pragma once

#include <gmock/gmock.h>

#include <string>
#include <utility>
#include <vector>

#include "client/kvorum.h"
#include "tests/integration/restore_fixture.h"

namespace kvorum::testing {

// Provides a cluster, not yet started, for tests that contend for the lock "job".
class LockFixture : public RestoreFixture {
 protected:
  explicit LockFixture(int controllers) : cluster_({.controllers = controllers}) {}

  static int PortOf(const std::string& endpoint) {
    return std::stoi(endpoint.substr(endpoint.rfind(':') + 1));
  }

  static std::unique_ptr<client::Kvorum> Connect(const std::string& endpoints,
                                                 client::KvorumOptions options = {}) {
    if (const std::string directory = CallerDirectory(); !directory.empty()) {
      options.tls.emplace().directory = directory;
    }
    options.client.timeout = kPatience;
    return client::Kvorum::Connect(endpoints, std::move(options)).value();
  }

  std::string PathOf(const std::string& name) const { return directory_.path() + "/" + name; }

  // Starts kvorumctl in the background, with its output in the file `name`.
  Process StartCtl(const std::string& name, std::vector<std::string> args,
                   const std::string& endpoints = "") const {
    args.insert(args.begin(), {Cluster::BinaryPath("kvorumctl"), "--endpoints",
                               endpoints.empty() ? cluster_.endpoints() : endpoints});
    return {args, PathOf(name)};
  }
  bool AwaitText(const std::string& name, const std::string& part) const {
    return Eventually([&] { return Contains(ReadFile(PathOf(name)), part); });
  }

  bool AwaitWaiters(int count) {
    return Eventually([&] {
      const auto all = client_->ListSessions({});
      return all.ok() && count == std::count_if(all->sessions().begin(), all->sessions().end(),
                                                [](const auto& one) { return one.is_waiting(); });
    });
  }

  // Writes with that fencing token. Returns "OK" or the reason for the rejection.
  std::string WriteUnder(int64_t number) {
    v1::CommitRequest request;
    v1::Precondition::LockHeld& lock = *request.add_preconditions()->mutable_lock();
    lock.set_key("job");
    lock.set_lock_number(number);
    *request.add_operations()->mutable_put_entry() = MakePut("guarded", std::to_string(number));
    const auto answer = client_->Commit(std::move(request));
    return answer.ok() ? "OK" : answer.error().reason_name;
  }

  Cluster cluster_;
  const std::unique_ptr<client::ControllerClient> client_ = cluster_.MakeClient(kPatience);
};

}  // namespace kvorum::testing
