// Runs the C++ library's nodes for fleet.py, which describes the protocol.
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <grpcpp/grpcpp.h>
#include <netinet/in.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <csignal>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <list>
#include <mutex>
#include <sstream>
#include <thread>

#include "client/kvorum.h"
#include "client/node.h"
#include "client/router.h"
#include "kvorum/v1/entry.grpc.pb.h"

namespace kvorum::client {
namespace {

int64_t MonotonicNanos() {
  return std::chrono::nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count();
}

bool ListenOn(uint16_t port) {
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  const sockaddr_in address{
      .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  return ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
         ::bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 &&
         ::listen(listener, SOMAXCONN) == 0;
}

// Returns the pid of a child that inherits all descriptors which are not close-on-exec.
pid_t SpawnSleeper() {
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    ::posix_spawn_file_actions_addopen(&actions, fd, "/dev/null", O_RDWR, 0);
  }
  std::string program = "sleep";
  std::string seconds = "60";
  const std::array<char*, 3> words{program.data(), seconds.data(), nullptr};
  pid_t child = -1;
  ::posix_spawnp(&child, program.c_str(), &actions, nullptr, words.data(), environ);
  ::posix_spawn_file_actions_destroy(&actions);
  return child;
}

// Returns false if the command does not concern the process.
bool DisturbProcess(const std::string& command) {
  if (command == "fork") {
    const pid_t child = ::fork();
    if (child == 0) {
      ::_exit(0);
    }
    ::waitpid(child, nullptr, 0);
  } else if (command == "interrupt") {
    struct sigaction ignore = {};
    ignore.sa_handler = [](int /*signal*/) {};
    ::sigaction(SIGUSR1, &ignore, nullptr);
    for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task")) {
      ::tgkill(::getpid(), std::stoi(thread.path().filename()), SIGUSR1);
    }
  }
  return command == "fork" || command == "interrupt";
}

// Runs the commands that use no node.
class Entries {
 public:
  Entries(const std::string& endpoints, std::chrono::milliseconds timeout)
      : ttl_(timeout),
        client_(Kvorum::Connect(endpoints, {.client = {.timeout = timeout}}).value()),
        stub_(grpc::CreateChannel(endpoints.substr(0, endpoints.find(',')),
                                  grpc::InsecureChannelCredentials())) {}

  std::string Answer(const std::vector<std::string>& words) {
    const int64_t start = MonotonicNanos();
    return Run(words) ? std::to_string(MonotonicNanos() - start) : "failed";
  }

 private:
  bool Run(const std::vector<std::string>& words) {
    if (words.at(0) == "lock") {
      const auto print = [](const EntryEvent& event) { fmt::print("saw {}\n", event.entry.value); };
      watch_ = client_->Watch(words.at(1), print).value();
      lock_ = client_->Acquire({.key = words.at(1) + "-lock", .session = {.ttl = ttl_}}).value();
      return lock_ != nullptr;
    }
    if (words.at(0) == "put") {
      return client_->Put(words.at(1), words.at(2), {.guard = lock_.get()}).ok();
    }
    if (words.at(1) == "library") {
      return client_->Put("timed", "").ok();
    }
    grpc::ClientContext context;
    v1::PutEntryRequest request;
    v1::PutEntryResponse response;
    request.set_key("timed");
    return stub_.Put(&context, request, &response).ok();
  }

  const std::chrono::milliseconds ttl_;
  const std::unique_ptr<Kvorum> client_;
  v1::EntryService::Stub stub_;
  std::unique_ptr<EntryWatch> watch_;
  std::unique_ptr<Lock> lock_;
};

class Driver {
 public:
  Driver(const std::string& endpoints, int32_t id, const std::string& address,
         std::chrono::milliseconds lease, const std::string& traits)
      : entries_(endpoints, lease),
        client_(std::make_shared<Endpoints>(*ParseEndpoints(endpoints))),
        counters_(client_, Options(id + 100, address, "counters")),
        shards_(client_, ShardOptions(id, address, lease, traits), lease) {
    counters_.Start();
    shards_.Start();
  }

  std::string Answer(const std::vector<std::string>& words) {
    const std::string& command = words.at(0);
    if (command == "lock" || command == "put" || command == "time") {
      return entries_.Answer(words);
    }
    if (command == "owned") {
      return Owned(words.at(1), std::stoi(words.at(2)));
    }
    if (command == "route") {
      const auto router = Router::Open(client_, "shards").value();
      return fmt::format("{} {}", router->PartitionFor(words.at(1)).value_or(-1),
                         router->AddressFor(words.at(1)).value_or("none"));
    }
    if (command == "epoch") {
      return std::to_string(counters_.epoch());
    }
    if (command == "guard") {
      const auto leader = counters_.GrantOf("counters", 0).value().guard().partition_leader();
      return fmt::format("{} {} {}", leader.topic_id(), leader.partition_index(),
                         leader.leader_epoch());
    }
    if (command == "errors") {
      return shards_.error() + " " + counters_.error();
    }
    if (command == "key") {
      const auto grant = shards_.GrantFor("shards", words.at(1));
      return std::to_string(grant.has_value() ? grant->partition : -1);
    }
    if (command == "ready" || command == "proven") {
      return (command == "ready" ? shards_.is_ready() : shards_.is_proven()) ? command : "";
    }
    if (command == "load") {
      if (const auto grant = shards_.GrantOf("shards", std::stoi(words.at(1)))) {
        shards_.AddLoad(*grant, std::stod(words.at(2)));
      }
      return "";
    }
    if (command == "spawn") {
      return std::to_string(SpawnSleeper());
    }
    if (Configure(words) || DisturbProcess(command)) {
      return "";
    }
    return Report(command, {"counters", std::stoi(words.at(1)), std::stoll(words.at(2))},
                  std::stoi(words.at(3)), std::stoll(words.at(4)));
  }

 private:
  // Returns false if the command is not a setting.
  bool Configure(const std::vector<std::string>& words) {
    const std::string& command = words.at(0);
    if (command == "refuse") {
      refused_ = std::stoi(words.at(1));
    } else if (command == "hang") {
      hung_ = std::stoi(words.at(1));
      hung_.notify_all();
    } else if (command == "delay") {
      (words.at(1) == "gained" ? gained_ms_
       : words.at(1) == "lost" ? lost_ms_
                               : prepare_ms_) = std::stoi(words.at(2));
    } else if (command == "block" || command == "unblock") {
      is_blocked_ = command == "block";
      is_blocked_.notify_all();
    } else {
      return false;
    }
    return true;
  }

  NodeOptions ShardOptions(int32_t id, const std::string& address, std::chrono::milliseconds lease,
                           const std::string& traits) {
    const auto has = [&traits](const char* trait) {
      return traits.find(trait) != std::string::npos;
    };
    NodeOptions options = Options(has("ephemeral") ? -1 : id, address, "shards");
    options.name = fmt::format("node-{}", id);
    options.concurrency = has("concurrent") ? 4 : 1;
    options.prepare_timeout = options.stop_timeout = lease;
    if (const char* witness = std::getenv("NODE_WITNESS")) {
      options.witness = witness;
    }
    if (const char* capacity = std::getenv("NODE_CAPACITY")) {
      options.capacity = std::stod(capacity);
    }
    if (has("prepares")) {
      options.on_prepare = [this](const Shard& shard) {
        hung_.wait(shard.partition);
        Work(shard.topic, prepare_ms_);
        fmt::print("prepared {}\n", shard.partition);
        return shard.partition != refused_;
      };
      options.on_cancelled = [](const Shard& shard) {
        fmt::print("cancelled {}\n", shard.partition);
      };
    }
    return options;
  }

  void WatchLoss(const Grant& grant) {
    const std::scoped_lock lock(mutex_);
    losses_.emplace_back(shards_.LossOf(grant), [token = grant.token] {
      fmt::print("ended {} {}\n", token, MonotonicNanos());
    });
  }

  static void Work(const std::string& topic, int duration_ms) {
    std::this_thread::sleep_for(std::chrono::milliseconds(topic == "shards" ? duration_ms : 0));
  }

  NodeOptions Options(int32_t id, const std::string& address, const std::string& topic) {
    NodeOptions options{.id = id, .address = address, .topics = {topic}};
    options.on_gained = [this](const Grant& grant) {
      if (grant.partition == refused_) {
        return false;
      }
      fmt::print("gained {} {} {} {}\n", grant.topic, grant.partition, grant.token,
                 MonotonicNanos());
      if (grant.topic == "shards") {
        WatchLoss(grant);
        hung_.wait(grant.partition);
      }
      Work(grant.topic, gained_ms_);
      return true;
    };
    options.on_lost = [this](const Grant& grant) {
      is_blocked_.wait(true);
      Work(grant.topic, lost_ms_);
      fmt::print("lost {} {} {} {}\n", grant.topic, grant.partition, grant.token, MonotonicNanos());
    };
    return options;
  }

  std::string Owned(const std::string& topic, int32_t count) const {
    std::string answer = std::to_string(MonotonicNanos());
    for (int32_t partition = 0; partition < count; ++partition) {
      const auto grant = topic == "shards" ? shards_.GrantOf(topic, partition)
                                           : counters_.GrantOf(topic, partition);
      answer += fmt::format(" {}", grant.has_value() ? grant->token : -1);
    }
    return answer;
  }

  std::string Report(const std::string& report, const Grant& grant, int32_t follower,
                     int64_t epoch) {
    IsrKeeper& isr = counters_.isr();
    if (report == "caught-up") {
      isr.CaughtUp(grant, follower, epoch);
    } else if (report == "lagging") {
      isr.Lagging(grant, follower);
    } else if (report == "recovered") {
      isr.Recovered(grant);
    }
    return fmt::format("{}",
                       fmt::join(isr.RequiredReplicas(grant).value_or(std::set<int32_t>()), " "));
  }

  std::atomic<int32_t> refused_ = -1;
  std::atomic<int32_t> hung_ = -1;
  std::atomic<int> prepare_ms_ = 0;
  std::atomic<int> gained_ms_ = 0;
  std::atomic<int> lost_ms_ = 0;
  std::atomic<bool> is_blocked_ = false;
  std::mutex mutex_;
  std::list<std::stop_callback<std::function<void()>>> losses_;  // guarded by mutex_
  Entries entries_;
  ControllerClient client_;
  ReplicatedNode counters_;
  Node shards_;
};

}  // namespace
}  // namespace kvorum::client

int main(int argc, char** argv) {
  const std::vector<std::string> args(argv + 1, argv + argc);
  setlinebuf(stdout);
  if (!kvorum::client::ListenOn(static_cast<uint16_t>(std::stoi(args.at(1))))) {
    return 1;
  }
  kvorum::client::Driver driver(args.at(2), std::stoi(args.at(0)), "127.0.0.1:" + args.at(1),
                                std::chrono::milliseconds(std::stoi(args.at(3))), args.at(4));
  for (std::string line; std::getline(std::cin, line) && line != "stop";) {
    std::istringstream words(line);
    fmt::print("= {}\n", driver.Answer({std::istream_iterator<std::string>(words),
                                        std::istream_iterator<std::string>()}));
  }
  return 0;
}
