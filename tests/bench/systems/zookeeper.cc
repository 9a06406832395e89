#include <fmt/format.h>
#include <zookeeper/zookeeper.h>

#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <mutex>

#include "server/base/check.h"
#include "tests/bench/systems/system.h"

namespace kvorum::bench {
namespace {

using Session = std::unique_ptr<zhandle_t, decltype(&zookeeper_close)>;

// A closed loop of setData calls. Each session's thread receives a response and sends the next.
class SetLoop {
 public:
  explicit SetLoop(const LoadOptions& options) : tally_(options), open_(options.in_flight) {}

  LoadResult Run(const std::vector<Session>& sessions) {
    std::unique_lock<std::mutex> lock(mutex_);
    std::vector<Slot> slots(open_);
    for (size_t i = 0; i < slots.size(); ++i) {
      slots[i] = {this, sessions[i % sessions.size()].get()};
      Send(slots[i], next_++);
    }
    ended_.wait(lock, [this] { return open_ == 0; });
    return tally_.Summarize();
  }

 private:
  struct Slot {
    SetLoop* loop = nullptr;
    zhandle_t* session = nullptr;
    mutable Tally::Clock::time_point sent;
  };

  static void Send(const Slot& slot, uint64_t n) {
    slot.sent = Tally::Clock::now();
    const int error = zoo_aset(slot.session, fmt::format("/{}", KeyOf(n)).c_str(), Value().data(),
                               static_cast<int>(Value().size()), -1, &OnAnswer, &slot);
    KVORUM_CHECK(error == ZOK, "setData: {}", zerror(error));
  }

  static void OnAnswer(int error, const Stat*, const void* data) {
    const Slot& slot = *static_cast<const Slot*>(data);
    SetLoop& loop = *slot.loop;
    std::unique_lock<std::mutex> lock(loop.mutex_);
    if (loop.tally_.Add(slot.sent, error == ZOK)) {
      const uint64_t n = loop.next_++;
      lock.unlock();
      Send(slot, n);
    } else if (--loop.open_ == 0) {
      loop.ended_.notify_one();
    }
  }

  std::mutex mutex_;  // guards all below
  std::condition_variable ended_;
  Tally tally_;
  int open_;
  uint64_t next_ = 0;
};

// Runs ZooKeeper from Debian's package, with its default settings.
class ZooKeeper : public System {
 public:
  ZooKeeper() : directory_("kvorum-bench-zookeeper"), ports_(testing::FreePorts(9)) {
    zoo_set_debug_level(ZOO_LOG_LEVEL_ERROR);
    for (int i = 0; i < 3; ++i) {
      StartServer(i);
    }
    FindLeader();
    CreateNodes();
    // Warm up until the JVMs have compiled the measured code.
    Set({.in_flight = 64, .duration = std::chrono::seconds(15)});
  }

  std::optional<LoadResult> Run(Work work, const LoadOptions& options) override {
    return work == Work::kPut ? std::optional(Set(options)) : std::nullopt;
  }

  std::vector<pid_t> pids() override { return LeaderFirst(processes_, leader_); }

 private:
  void StartServer(int index) {
    const std::string home = fmt::format("{}/{}", directory_.path(), index);
    std::filesystem::create_directory(home);
    std::ofstream(home + "/myid") << index + 1;
    std::string config = fmt::format(
        "tickTime=2000\ninitLimit=10\nsyncLimit=5\nadmin.enableServer=false\ndataDir={}\n"
        "clientPortAddress=127.0.0.1\nclientPort={}\n",
        home, ports_[index]);
    for (int i = 0; i < 3; ++i) {
      config += fmt::format("server.{}=127.0.0.1:{}:{}\n", i + 1, ports_[3 + i], ports_[6 + i]);
    }
    std::ofstream(home + "/zoo.cfg") << config;
    processes_.emplace_back(
        std::vector<std::string>{"java", "-cp", "/usr/share/java/zookeeper.jar",
                                 "org.apache.zookeeper.server.quorum.QuorumPeerMain",
                                 home + "/zoo.cfg"},
        home + "/output");
  }

  void FindLeader() {
    const auto give_up = Tally::Clock::now() + std::chrono::minutes(1);
    for (;; leader_ = (leader_ + 1) % 3) {
      KVORUM_CHECK(Tally::Clock::now() < give_up, "no leader; logs in {}", directory_.path());
      const std::string ask =
          fmt::format("echo srvr | socat - TCP:127.0.0.1:{},retry=5,shut-none", ports_[leader_]);
      if (testing::RunCommand({"sh", "-c", ask}).output.find("Mode: leader") != std::string::npos) {
        return;
      }
    }
  }

  Session Connect() const {
    const std::string leader = fmt::format("127.0.0.1:{}", ports_[leader_]);
    return {zookeeper_init(leader.c_str(), nullptr, 30'000, nullptr, nullptr, 0), &zookeeper_close};
  }

  // A session executes requests in order, so waiting for one also waits for all earlier ones.
  void CreateNodes() const {
    const Session session = Connect();
    const auto create = [&](const std::string& path) {
      zoo_acreate(
          session.get(), path.c_str(), "", 0, &ZOO_OPEN_ACL_UNSAFE, 0,
          [](int, const char*, const void*) {}, nullptr);
    };
    create("/bench");
    for (uint64_t n = 1; n <= kKeys; ++n) {
      const std::string path = fmt::format("/{}", KeyOf(n));
      create(path);
      const int error = n % 500 == 0 ? zoo_exists(session.get(), path.c_str(), 0, nullptr) : ZOK;
      KVORUM_CHECK(error == ZOK, "create {}: {}", path, zerror(error));
    }
  }

  LoadResult Set(const LoadOptions& options) const {
    std::vector<Session> sessions;
    sessions.reserve(options.channels);
    for (int i = 0; i < options.channels; ++i) {
      sessions.push_back(Connect());
    }
    return SetLoop(options).Run(sessions);
  }

  testing::TemporaryDirectory directory_;
  std::vector<int> ports_;  // three for clients, three for the quorum, three for elections
  std::vector<testing::Process> processes_;
  int leader_ = 0;
};

}  // namespace

std::unique_ptr<System> StartZooKeeper() { return std::make_unique<ZooKeeper>(); }

}  // namespace kvorum::bench
