// Executes the client steps of scenarios.txt with the C++ client, for compiled_scenarios_test.py.
// Reads lines "ID VERB WORDS...", runs each on its own thread, and prints "ID RESULT".
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <iterator>
#include <map>
#include <sstream>
#include <thread>

#include "client/kvorum.h"

namespace kvorum::client {
namespace {

using Words = std::vector<std::string>;

std::mutex state_mutex;  // guards `queues` and all objects
std::condition_variable queued;
std::map<std::string, std::deque<std::string>> queues;

void Push(const std::string& name, std::string item) {
  const std::lock_guard<std::mutex> lock(state_mutex);
  queues[name].push_back(std::move(item));
  queued.notify_all();
}

std::string Pop(const std::string& name) {
  std::unique_lock<std::mutex> lock(state_mutex);
  queued.wait(lock, [&] { return !queues[name].empty(); });
  std::string item = queues[name].front();
  queues[name].pop_front();
  return item;
}

// Returns the object of that name and type, which is null until it is assigned.
template <typename T>
std::unique_ptr<T>& Named(const std::string& name) {
  static std::map<std::string, std::unique_ptr<T>> objects;
  const std::lock_guard<std::mutex> lock(state_mutex);
  return objects[name];
}

// Throws the error, which Run turns into the result of the step.
template <typename T>
T Must(Result<T> result) {
  if (!result.ok()) {
    throw result.error();
  }
  return std::move(result).value();
}

std::string Describe(const CallError& error) {
  if (error.code == grpc::StatusCode::UNAVAILABLE ||
      error.code == grpc::StatusCode::DEADLINE_EXCEEDED || error.outcome == Outcome::kUnknown) {
    return "error unavailable";
  }
  if (error.from_server()) {
    return "error " + error.reason_name;
  }
  const std::map<grpc::StatusCode, std::string> names = {
      {grpc::StatusCode::CANCELLED, "closed"}, {grpc::StatusCode::INVALID_ARGUMENT, "argument"}};
  return "error " + (names.contains(error.code) ? names.at(error.code) : error.message);
}

std::string Describe(const std::optional<CallError>& error) {
  return error.has_value() ? Describe(*error) : "ok";
}

std::chrono::milliseconds Seconds(const std::string& text) {
  return std::chrono::milliseconds(static_cast<int64_t>(std::stod(text) * 1000));
}

SessionOptions QueueStates(const std::string& name, const std::string& ttl) {
  return {.ttl = Seconds(ttl), .on_state = [name](SessionState state) {
            Push(name,
                 Words{"connected", "suspended", "lost", "closed"}.at(static_cast<size_t>(state)));
          }};
}

// Runs the steps whose first word is a client.
std::optional<std::string> RunEntryStep(const std::string& verb, Kvorum& kv, const Words& words) {
  const std::string key = words.size() > 1 ? words[1] : "";
  if (verb.starts_with("put")) {
    WriteConditions conditions;
    if (verb == "put-if") {
      conditions.expected_version =
          words.at(3) == "current" ? Must(kv.Get(key)).value().version : std::stoll(words[3]);
    } else if (verb == "put-guarded") {
      conditions.guard = Named<Lock>(words.at(3)).get();
    }
    Must(kv.Put(key, words.at(2), conditions));
    return "ok";
  }
  if (verb == "get") {
    return Must(kv.Get(key)).value_or(KeyValue{.value = "none"}).value;
  }
  if (verb == "delete") {
    return Must(kv.Delete(key)) ? "true" : "false";
  }
  if (verb == "delete-prefix") {
    return std::to_string(Must(kv.DeletePrefix(key)));
  }
  if (verb == "count") {
    return std::to_string(Must(kv.List(key)).size());
  }
  if (verb == "list") {
    std::string text;
    for (const KeyValue& entry : Must(kv.List(key))) {
      text += " " + entry.key + "=" + entry.value;
    }
    return text.empty() ? "none" : text.substr(1);
  }
  return std::nullopt;
}

// Runs the steps that create the object words[0] with the client words[1].
std::optional<std::string> RunCreatingStep(const std::string& verb, Kvorum& kv,
                                           const Words& words) {
  const std::string& name = words[0];
  if (verb == "watch") {
    const auto listener = [name](const EntryEvent& event) {
      const bool is_put = event.type == EntryEvent::Type::kPut;
      Push(name, is_put ? "put " + event.entry.key + " " + event.entry.value
                        : "delete " + event.entry.key);
    };
    Named<EntryWatch>(name) = Must(words.at(2) == "key" ? kv.Watch(words.at(3), listener)
                                                        : kv.WatchPrefix(words.at(3), listener));
  } else if (verb == "register") {
    Named<EphemeralEntry>(name) =
        Must(kv.Register(words.at(2), words.at(3), QueueStates(name, words.at(4))));
  } else if (verb == "observe") {
    Named<ElectionObserver>(name) =
        Must(kv.Observe(words.at(2), [name](const ElectedLeader& leader) {
          Push(name, leader.lock_number == 0 ? "none" : leader.value);
        }));
  } else if (verb == "acquire" || verb == "campaign") {
    LockOptions options{.key = words.at(2),
                        .session = QueueStates(name, words.at(verb == "acquire" ? 3 : 4))};
    if (verb == "campaign") {
      options.value = words[3];
    } else if (words.at(4) != "forever") {
      options.wait = Seconds(words[4]);
    }
    std::unique_ptr<Lock> lock = Must(kv.Acquire(options));
    if (lock == nullptr) {
      return "busy";
    }
    Named<Lock>(name) = std::move(lock);
    return "held";
  } else {
    return std::nullopt;
  }
  return "ok";
}

std::string Close(const std::string& name) {
  if (Named<Kvorum>(name) != nullptr) {
    Named<Kvorum>(name)->Close();
  }
  Named<EntryWatch>(name).reset();
  Named<ElectionObserver>(name).reset();
  Named<EphemeralEntry>(name).reset();
  return "ok";
}

std::string Run(const std::string& verb, const Words& words) try {
  const std::string& name = words.at(0);
  if (verb == "connect") {  // the runner appends the endpoints
    Named<Kvorum>(name) =
        Must(Kvorum::Connect(words.back(), {.client = {.timeout = Seconds(words.at(1))}}));
    return "ok";
  }
  if (verb == "close") {
    return Close(name);
  }
  if (verb == "next") {
    return Pop(name);
  }
  if (verb == "set") {
    return Describe(Named<EphemeralEntry>(name)->SetValue(words.at(1)));
  }
  if (verb == "held") {
    return Named<Lock>(name)->IsHeld() ? "true" : "false";
  }
  if (verb == "release") {
    return Describe(Named<Lock>(name)->Release());
  }
  const auto& first = Named<Kvorum>(name);
  return (first != nullptr ? RunEntryStep(verb, *first, words)
                           : RunCreatingStep(verb, *Named<Kvorum>(words.at(1)), words))
      .value_or("unknown step");
} catch (const CallError& error) {
  return Describe(error);
}

}  // namespace
}  // namespace kvorum::client

int main() {
  for (std::string line; std::getline(std::cin, line);) {
    std::thread([line] {
      std::istringstream stream(line);
      std::string id;
      std::string verb;
      stream >> id >> verb;
      const std::vector<std::string> words{std::istream_iterator<std::string>(stream), {}};
      const std::string result = kvorum::client::Run(verb, words);
      // The lock orders this step before those that the runner sends after reading its result.
      const std::lock_guard<std::mutex> lock(kvorum::client::state_mutex);
      std::printf("%s %s\n", id.c_str(), result.c_str());
      std::fflush(stdout);
    }).detach();
  }
  std::_Exit(0);  // steps may still be running
}
