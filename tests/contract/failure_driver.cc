// Runs operations of the C++ library for failures_test.py, which describes the protocol.
#include <chrono>
#include <cmath>
#include <cstdio>
#include <functional>
#include <future>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "client/broker_session.h"
#include "client/kvorum.h"
#include "client/node.h"

namespace kvorum::client {
namespace {

using std::chrono::seconds;

constexpr seconds kLong{120};

template <typename Call>
CallError RepeatUntilFailure(const Call& call) {
  while (true) {
    if (const auto result = call(); !result.ok()) {
      return result.error();
    }
  }
}

std::string ResultOfWrite(const CallError& error) {
  return (error.outcome == Outcome::kUnknown ? "unknown " : "fail ") + ToText(error);
}

// Polls, because background operations report a failure only through their status.
std::string AwaitFailure(const std::function<std::string()>& error) {
  while (error().empty()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return "fail " + error();
}

std::string RunInBackground(Kvorum& kvorum, const std::string& operation, seconds time) {
  ControllerClient& client = kvorum.client();
  if (operation == "session") {
    const auto session = Session::Open(client, {.ttl = time});
    return AwaitFailure([&] { return session.ok() && session.value()->IsValid() ? "" : "lost"; });
  }
  if (operation == "watch") {
    const auto watch = kvorum.Watch("key", [](const EntryEvent& /*event*/) {});
    return AwaitFailure(
        [&] { return watch.ok() ? watch.value()->status().fatal_error : ToText(watch.error()); });
  }
  if (operation == "replica") {
    MetadataCache cache;
    MetadataWatcher watcher(client.endpoints(), {}, cache);
    watcher.SetBroker(1, 5);
    watcher.Start();
    return AwaitFailure([&] { return watcher.status().fatal_error; });
  }
  if (operation == "node" || operation == "lease") {
    Node node(client, {.address = "localhost:1", .topics = {"shards"}}, time);
    const std::optional<CallError> invalid = node.Start();
    return AwaitFailure([&] { return invalid.has_value() ? ToText(*invalid) : node.error(); });
  }
  BrokerSession session(client, {.broker_id = 1}, nullptr);
  session.Start();
  return AwaitFailure([&] { return session.status().fatal_error; });
}

template <typename T>
std::string ResultOf(const Result<T>& result) {
  return result.ok() ? "ok" : "fail " + ToText(result.error());
}

std::string PutFromEightThreads(Kvorum& kvorum) {
  const auto put_ten_times = [&kvorum] {
    std::string result = "ok";
    for (int i = 0; i < 10 && result == "ok"; ++i) {
      result = ResultOf(kvorum.Put("key", ""));
    }
    return result;
  };
  std::vector<std::future<std::string>> threads(8);
  for (std::future<std::string>& thread : threads) {
    thread = std::async(std::launch::async, put_ten_times);
  }
  for (std::future<std::string>& thread : threads) {
    if (std::string result = thread.get(); result != "ok") {
      return result;
    }
  }
  return "ok";
}

std::string RunCondition(const std::string& condition, const std::string& endpoints, seconds time) {
  const auto kvorum = Kvorum::Connect(endpoints, {.client = {.timeout = time}}).value();
  if (condition == "slow_link" || condition == "full_link") {
    std::vector<std::unique_ptr<EntryWatch>> watches(condition == "full_link" ? 4 : 0);
    for (std::unique_ptr<EntryWatch>& watch : watches) {
      watch = kvorum->Watch("key", [](const EntryEvent& /*event*/) {}).value();
    }
    return ResultOf(kvorum->Put("key", ""));
  }
  if (condition == "held_link") {
    return PutFromEightThreads(*kvorum);
  }
  if (condition == "many_keys") {
    return ResultOf(kvorum->GetMany(std::vector<std::string>(1'001, "key")));
  }
  if (condition == "zero_limit") {
    return ResultOf(kvorum->Scan({.limit = 0}));
  }
  if (condition == "delete_ttl") {
    return ResultOf(kvorum->Delete("key", {.ttl = time}));
  }
  Node node(kvorum->client(), {.address = "localhost:1", .topics = {"shards"}}, time);
  if (const std::optional<CallError> invalid = node.Start()) {
    return "fail " + ToText(*invalid);
  }
  std::optional<Grant> grant;
  while (!(grant = node.GrantFor("shards", "key")).has_value()) {
    if (!node.error().empty()) {
      return "fail " + node.error();
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  node.AddLoad(*grant, condition == "nan_load" ? std::nan("") : -1);
  return "ok";
}

std::string RunUntilFailure(const std::string& operation, const std::string& endpoints,
                            seconds time) {
  const auto kvorum = Kvorum::Connect(endpoints, {.client = {.timeout = kLong}}).value();
  ControllerClient& client = kvorum->client();
  if (operation == "read" || operation == "pair") {
    return "fail " + ToText(RepeatUntilFailure([&] { return client.GetEntry({}); }));
  }
  if (operation == "write") {
    return ResultOfWrite(RepeatUntilFailure([&] { return client.PutEntry({}); }));
  }
  if (operation == "voter") {
    return ResultOfWrite(RepeatUntilFailure([&] { return client.AddVoter({}); }));
  }
  if (operation == "lock") {
    return "fail " + ToText(RepeatUntilFailure([&] {
             return kvorum->Acquire({.key = "key", .session = {.ttl = kLong}});
           }));
  }
  return RunInBackground(*kvorum, operation, time);
}

}  // namespace
}  // namespace kvorum::client

int main() {
  std::string operation;
  std::string endpoints;
  for (int time = 0; std::cin >> operation >> endpoints >> time;) {
    std::thread([operation, endpoints, time] {
      const auto run = operation.find('_') == std::string::npos ? kvorum::client::RunUntilFailure
                                                                : kvorum::client::RunCondition;
      const std::string result = run(operation, endpoints, std::chrono::seconds(time));
      std::printf("%s %s\n", endpoints.c_str(), result.c_str());
      std::fflush(stdout);
    }).detach();
  }
  return 0;
}
