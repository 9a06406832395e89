// Neither SIGHUP nor a shortage of threads ends a controller, and it runs the intended gRPC
// threads.

#include <fcntl.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "server/rpc/compat/polling_threads.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/test_util.h"
#include "tests/support/preloading.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

// Returns the response with its status line.
std::string Get(const Cluster& cluster, int index, const std::string& path) {
  return RunCommand({"curl", "-sSi", "-m", "10", "http://" + cluster.http_endpoint(index) + path})
      .output;
}

::testing::AssertionResult Logs(Cluster& cluster, int index, const std::string& text) {
  const auto has_text = [&] { return Contains(cluster.ReadLog(index), text); };
  Eventually([&] { return has_text() || !cluster.process(index).is_running(); });
  return has_text() ? ::testing::AssertionSuccess()
                    : ::testing::AssertionFailure() << cluster.ReadLog(index);
}

std::vector<std::string> DevCommand(const std::string& directory, int controllers) {
  return {Cluster::BinaryPath("kvorumd"),
          "dev",
          "--data-dir=" + directory + "/data",
          fmt::format("--controllers={}", controllers),
          "--client-listener=127.0.0.1:0",
          "--controller-listener=127.0.0.1:0",
          "--http-listener=off"};
}

// Starts a controller and returns the names of its threads, one per line.
std::string ThreadNamesOfAController() {
  Cluster cluster({.controllers = 1});
  cluster.StartAll();
  EXPECT_EQ(cluster.WaitForLeader(), 0);
  std::string names;
  const std::string tasks = fmt::format("/proc/{}/task", cluster.process(0).pid());
  for (const auto& task : std::filesystem::directory_iterator(tasks)) {
    names += ReadFile(task.path() / "comm");
  }
  return names;
}

// gRPC ignores the selection if the daemon has used it before. gRPC names its polling threads
// "nexting_thread".
TEST(PollingThreadsTest, AreSelectedUnlessTheEnvironmentChooses) {
  const std::string selected = ThreadNamesOfAController();
  EXPECT_EQ(Contains(selected, "nexting_thread"), rpc::kIsGrpc151 || rpc::kIsGrpc183) << selected;

  ::setenv(rpc::kGrpcExperiments, "", 1);
  const std::string by_default = ThreadNamesOfAController();
  ::unsetenv(rpc::kGrpcExperiments);
  EXPECT_EQ(Contains(by_default, "nexting_thread"), rpc::kIsGrpc151) << by_default;
}

TEST(HangupTest, ReloadsCertificatesAndReportsInvalidFiles) {
  Cluster cluster({.controllers = 1, .is_secure = true});
  cluster.StartAll();
  ASSERT_EQ(cluster.WaitForLeader(), 0);
  const tls::Time now = std::chrono::system_clock::now();
  const std::string folder = cluster.authority().Give(
      "controller-1",
      {.not_before = now - std::chrono::hours(1), .not_after = now + std::chrono::hours(1)});
  cluster.process(0).Signal(SIGHUP);
  ASSERT_TRUE(Logs(cluster, 0, "reloaded the certificates"));
  const std::string renewed =
      "\nkvorum_tls_certificate_lifetime_seconds{listener=\"client\",of=\"own\"} 7200\n";
  EXPECT_THAT(Get(cluster, 0, "/metrics"), HasSubstr(renewed));

  std::ofstream(folder + "/tls.crt") << "not a certificate";
  cluster.process(0).Signal(SIGHUP);
  ASSERT_TRUE(Logs(cluster, 0, "reloading the certificates failed"));
  EXPECT_THAT(Get(cluster, 0, "/metrics"), HasSubstr(renewed));
  EXPECT_TRUE(cluster.MakeClient()->PutEntry(MakePut("a", "b")).ok());
}

TEST(HangupTest, IsHandledWhileWaitingForInitialization) {
  Cluster cluster({.controllers = 1, .is_formatted = false, .is_secure = true});
  cluster.Start(0);
  ASSERT_TRUE(Logs(cluster, 0, "kvorumd waiting"));
  cluster.process(0).Signal(SIGHUP);
  EXPECT_TRUE(Logs(cluster, 0, "reloaded the certificates"));
  EXPECT_EQ(cluster.Stop(0), 0);
}

TEST(HangupTest, IsHandledWhileWaitingForOtherVotersWithoutTls) {
  Cluster cluster({.is_secure = false});
  cluster.Start(0);
  const int observer = cluster.AddObserver();
  cluster.Start(observer);
  for (const int index : {0, observer}) {
    ASSERT_TRUE(Logs(cluster, index, index == 0 ? "kvorumd ready" : "kvorumd waiting"));
    cluster.process(index).Signal(SIGHUP);
    EXPECT_TRUE(Logs(cluster, index, "no certificates to reload"));
    EXPECT_EQ(cluster.Stop(index), 0);
  }
}

TEST(HangupTest, EndsNeitherAStartNorAShutdown) {
  const TemporaryDirectory directory("hangup");
  const std::string settings = directory.path() + "/kvorumd.toml";
  const std::string log = directory.path() + "/log";
  ASSERT_EQ(::mkfifo(settings.c_str(), 0600), 0);
  std::vector<std::string> command = DevCommand(directory.path(), 1);
  command.push_back("--config=" + settings);
  Process daemon(command, log);
  // The pipe can be opened once the daemon is reading its settings.
  int pipe = -1;
  ASSERT_TRUE(Eventually([&] {
    pipe = ::open(settings.c_str(), O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    return pipe >= 0;
  })) << ReadFile(log);
  daemon.Signal(SIGHUP);
  ::close(pipe);
  ASSERT_TRUE(Eventually([&] { return Contains(ReadFile(log), "kvorumd ready"); }))
      << ReadFile(log);
  daemon.Signal(SIGTERM);
  while (daemon.is_running()) {
    daemon.Signal(SIGHUP);
    ::usleep(100);
  }
  EXPECT_EQ(daemon.Wait(), 0);
}

class ThreadShortageTest : public ::testing::Test {
 protected:
  // Runs `start` so that the processes that it creates are subject to UseUpThreads().
  template <typename Start>
  void StartLimited(const Start& start) {
    ::setenv("KVORUM_NO_THREADS", marker_.c_str(), 1);
    // gRPC leaks the record of each timer thread that it cannot start. A suppression cannot name
    // that function, because Debian's library has no symbol for it.
    const char* const options = std::getenv("LSAN_OPTIONS");
    ::setenv("LSAN_OPTIONS",
             fmt::format("{}:detect_leaks=0", options == nullptr ? "" : options).c_str(), 1);
    WithPreload("kvorum_thread_limit.so", start);
  }
  void UseUpThreads() const { std::ofstream(marker_) << "\n"; }

  const TemporaryDirectory directory_{"threads"};
  const std::string marker_ = directory_.path() + "/no-threads";
};

TEST_F(ThreadShortageTest, ControllersKeepRunningAndServeHttp) {
  Cluster cluster(QuietOptions());
  StartLimited([&] { cluster.StartAll(); });
  const int leader = cluster.WaitForLeader();
  ASSERT_GE(leader, 0);
  ASSERT_TRUE(AwaitConvergence(cluster).has_value());
  // A starting controller already answers gRPC calls. The HTTP listener's threads start last.
  for (int i = 0; i < cluster.size(); ++i) {
    ASSERT_TRUE(Eventually([&] { return Get(cluster, i, "/readyz").starts_with("HTTP/1.1 200"); }));
  }
  UseUpThreads();

  for (const std::string path : {"/livez", "/metrics", "/", "/api/overview"}) {
    EXPECT_THAT(Get(cluster, leader, path), StartsWith("HTTP/1.1 200 ")) << path;
  }
  // These calls must not end a process. They can time out, because gRPC loses callbacks after it
  // has failed to start one of its own threads.
  Call(MakeRawChannel(cluster.endpoint(leader)),
       {"kvorum.v1.DiagnosisService/Diagnose", "", seconds(2)});
  RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster.endpoints(), "--timeout",
              "2s", "snapshot", "make"});

  // Without a leader, the overview also checks each voter.
  const int last = (leader + 1) % 3;
  for (const int index : {(leader + 2) % 3, leader}) {
    EXPECT_EQ(cluster.Stop(index), 0) << cluster.ReadLog(index);
  }
  EXPECT_THAT(Get(cluster, last, "/api/overview"), StartsWith("HTTP/1.1 200 "));
  EXPECT_EQ(cluster.Stop(last), 0) << cluster.ReadLog(last);
}

TEST_F(ThreadShortageTest, InitializationIsRefusedWithTheReason) {
  Cluster cluster({.is_formatted = false});
  StartLimited([&] { cluster.StartAll(); });
  for (int i = 0; i < cluster.size(); ++i) {
    ASSERT_TRUE(Logs(cluster, i, "kvorumd waiting"));
  }
  UseUpThreads();
  const CommandResult init =
      RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster.endpoints(), "--timeout",
                  "3s", "cluster", "init", "--cluster-id", "test"});
  EXPECT_THAT(init.output, HasSubstr("cannot start a thread"));
  for (int i = 0; i < cluster.size(); ++i) {
    EXPECT_EQ(cluster.Stop(i), 0) << cluster.ReadLog(i);
  }
}

TEST_F(ThreadShortageTest, ADevelopmentClusterShutsDown) {
  const std::string log = directory_.path() + "/log";
  Process daemon;
  StartLimited([&] { daemon = Process(DevCommand(directory_.path(), 3), log); });
  ASSERT_TRUE(Eventually([&] { return Contains(ReadFile(log), "kvorumd ready"); }))
      << ReadFile(log);
  UseUpThreads();
  daemon.Signal(SIGHUP);
  daemon.Signal(SIGTERM);
  EXPECT_EQ(daemon.Wait(), 0) << ReadFile(log);
}

}  // namespace
}  // namespace kvorum::testing
