#include "tests/support/cluster.h"

#include <fmt/format.h>
#include <signal.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <utility>

#include "server/base/check.h"
#include "storage/datadir/birth_file.h"
#include "tests/support/eventually.h"
#include "tests/support/read_file.h"

namespace kvorum::testing {
namespace {

std::string Loopback(int port) { return fmt::format("127.0.0.1:{}", port); }

bool AwaitsConfirmation(const std::string& data_dir) {
  const absl::StatusOr<ClaimRecord> claim = ReadBirthFile(data_dir);
  return claim.ok() && claim->state == ClaimState::kPending;
}

}  // namespace

// Resolved at start-up, because in a chroot the link breaks once a test unshares its mounts.
static const std::filesystem::path kOwnProgram = std::filesystem::canonical("/proc/self/exe");

std::string Cluster::BinaryPath(const std::string& name) {
  if (const char* other = std::getenv("KVORUM_TEST_DAEMON");
      other != nullptr && name == "kvorumd") {
    return other;  // another build, to compare with
  }
  return (kOwnProgram.parent_path() / name).string();
}

Cluster::Cluster(ClusterOptions options)
    : options_(std::move(options)),
      directory_("kvorum-cluster"),
      nodes_(static_cast<size_t>(options_.controllers)) {
  if (options_.is_secure) {
    authority_.emplace(path() + "/certificates");
    tls_ = {.directory = authority_->Give("admin")};
    ::setenv("KVORUM_TLS_DIRECTORY", tls_->directory.c_str(), 1);
  }
  const std::vector<int> ports = FreePorts(3 * options_.controllers);
  for (int i = 0; i < options_.controllers; ++i) {
    ControllerNode& node = nodes_[static_cast<size_t>(i)];
    node.client_port = ports[static_cast<size_t>(3 * i)];
    node.controller_port = ports[static_cast<size_t>(3 * i + 1)];
    node.http_port = ports[static_cast<size_t>(3 * i + 2)];
    voters_ += fmt::format("{}{}@{}:00000000-0000-4000-8000-{:012d}", i == 0 ? "" : ",", i + 1,
                           controller_endpoint(i), i + 1);
  }
  for (int i = 0; i < options_.controllers && options_.is_formatted; ++i) {
    FormatFromList(i);
  }
}

Cluster::~Cluster() {
  if (options_.is_secure) {
    ::unsetenv("KVORUM_TLS_DIRECTORY");
  }
}

void Cluster::FormatAlike(int index) {
  std::filesystem::remove_all(data_dir(index));
  FormatFromList(index);
}

void Cluster::FormatFromList(int index) {
  const CommandResult result = RunCommand(
      {BinaryPath("kvorumd"), "format", "--data-dir", data_dir(index), "--cluster-id",
       options_.cluster_id, "--node-id", std::to_string(index + 1), "--initial-voters", voters_});
  KVORUM_CHECK(result.exit_code == 0, "format: {}", result.output);
}

void Cluster::SetFlags(int index, std::vector<std::string> flags) {
  nodes_[static_cast<size_t>(index)].flags = std::move(flags);
}

void Cluster::StartAll() {
  std::vector<size_t> log_sizes;
  bool is_new = true;
  for (int i = 0; i < size(); ++i) {
    log_sizes.push_back(ReadLog(i).size());
    is_new = is_new && AwaitsConfirmation(data_dir(i));
  }
  for (int i = 0; i < size(); ++i) {
    Start(i);
  }
  const auto all_run = [this] {
    return std::ranges::all_of(nodes_,
                               [](ControllerNode& node) { return node.process.is_running(); });
  };
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  for (int i = 0; i < size(); ++i) {
    const auto has_logged = [&](const char* text) {
      return ReadLog(i).find(text, log_sizes[static_cast<size_t>(i)]) != std::string::npos;
    };
    // A new voter rejects requests until it is confirmed, which can be after the first election.
    const auto has_started = [&] {
      return is_new && all_run() ? has_logged("identity confirmed")
                                 : has_logged("kvorumd ready") || has_logged("kvorumd waiting");
    };
    const auto remaining =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    const bool is_settled =
        Eventually([&] { return !process(i).is_running() || has_started(); }, remaining);
    KVORUM_CHECK(is_settled, "controller {} did not start: {}", i + 1, ReadLog(i));
  }
}

void Cluster::Start(int index) {
  const ControllerNode& node = nodes_[static_cast<size_t>(index)];
  std::vector<std::string> argv = {BinaryPath("kvorumd"),
                                   "run",
                                   "--data-dir",
                                   data_dir(index),
                                   "--client-listener",
                                   endpoint(index),
                                   "--controller-listener",
                                   node.hidden_controller_port == 0
                                       ? controller_endpoint(index)
                                       : Loopback(node.hidden_controller_port),
                                   "--http-listener",
                                   http_endpoint(index)};
  if (!options_.is_formatted || node.is_observer) {
    argv.insert(argv.end(), {"--node-id", std::to_string(index + 1)});
  }
  if (node.is_observer) {
    argv.emplace_back("--observer");
  }
  if (node.is_joiner || node.is_observer) {
    std::string servers;
    for (int i = 0; i < size(); ++i) {
      servers += i == index ? "" : (servers.empty() ? "" : ",") + controller_endpoint(i);
    }
    argv.insert(argv.end(), {"--quorum-bootstrap-servers", servers});
  }
  if (node.has_moved) {
    argv.insert(argv.end(), {"--controller-advertised", controller_endpoint(index)});
  }
  if (authority_.has_value()) {
    argv.insert(argv.end(), {"--tls-directory", IdentityOf(fmt::format("controller-{}", index + 1)),
                             "--authorization", "on", "--super-users", "User:admin"});
  }
  argv.insert(argv.end(), options_.run_flags.begin(), options_.run_flags.end());
  argv.insert(argv.end(), node.flags.begin(), node.flags.end());
  process(index) = Process(argv, fmt::format("{}/controller-{}.log", path(), index + 1));
}

int Cluster::AddNode() {
  const std::vector<int> ports = FreePorts(3);
  ControllerNode& node = nodes_.emplace_back();
  node.client_port = ports[0];
  node.controller_port = ports[1];
  node.http_port = ports[2];
  return size() - 1;
}

int Cluster::AddJoiner(uint64_t generation) {
  const int index = AddNode();
  FormatJoiner(index, generation);
  return index;
}

int Cluster::AddObserver() {
  const int index = AddNode();
  nodes_[static_cast<size_t>(index)].is_observer = true;
  return index;
}

int Cluster::AddClone(int original) {
  const int index = AddNode();
  std::filesystem::copy(data_dir(original), data_dir(index),
                        std::filesystem::copy_options::recursive);
  return index;
}

void Cluster::ReplaceDisk(int index, uint64_t generation) {
  std::filesystem::remove_all(data_dir(index));
  FormatJoiner(index, generation);
}

void Cluster::MoveControllerListener(int index) {
  ControllerNode& node = nodes_[static_cast<size_t>(index)];
  node.controller_port = FreePorts(1).front();
  node.has_moved = true;
}

int Cluster::HideControllerListener(int index) {
  ControllerNode& node = nodes_[static_cast<size_t>(index)];
  node.hidden_controller_port = FreePorts(1).front();
  return node.hidden_controller_port;
}

void Cluster::FormatJoiner(int index, uint64_t generation) {
  nodes_[static_cast<size_t>(index)].is_joiner = true;
  const CommandResult result =
      RunCommand({BinaryPath("kvorumd"), "format", "--data-dir", data_dir(index), "--cluster-id",
                  options_.cluster_id, "--node-id", std::to_string(index + 1),
                  "--no-initial-voters", "--generation", fmt::format("{:016x}", generation)});
  KVORUM_CHECK(result.exit_code == 0, "format: {}", result.output);
}

void Cluster::Kill(int index) {
  process(index).Signal(SIGKILL);
  process(index).Wait();
}

int Cluster::Stop(int index) {
  process(index).Signal(SIGTERM);
  return process(index).Wait();
}

std::string Cluster::endpoint(int index) const {
  return Loopback(nodes_[static_cast<size_t>(index)].client_port);
}

std::string Cluster::controller_endpoint(int index) const {
  return Loopback(nodes_[static_cast<size_t>(index)].controller_port);
}

std::string Cluster::http_endpoint(int index) const {
  return Loopback(nodes_[static_cast<size_t>(index)].http_port);
}

std::string Cluster::data_dir(int index) const {
  if (!options_.data_dirs.empty()) {
    return options_.data_dirs[static_cast<size_t>(index)];
  }
  return fmt::format("{}/controller-{}", path(), index + 1);
}

std::string Cluster::endpoints() const {
  std::string all;
  for (int i = 0; i < size(); ++i) {
    all += (i == 0 ? "" : ",") + endpoint(i);
  }
  return all;
}

std::string Cluster::ReadLog(int index) const {
  return ReadFile(fmt::format("{}/controller-{}.log", path(), index + 1));
}

std::string Cluster::IdentityOf(const std::string& name) const {
  if (!authority_.has_value()) {
    return "";
  }
  const std::string folder = fmt::format("{}/certificates/{}", path(), name);
  // What a test has put there stays.
  return std::filesystem::exists(folder) ? folder : authority_->Give(name);
}

std::shared_ptr<grpc::ChannelCredentials> Cluster::credentials() const {
  return tls_.has_value() ? ChannelCredentialsOf(tls_->directory)
                          : grpc::InsecureChannelCredentials();
}

std::shared_ptr<client::Endpoints> Cluster::MakeEndpoints(const std::string& text) const {
  auto parsed = client::ParseEndpoints(text);
  KVORUM_CHECK(parsed.ok(), "endpoints {}", text);
  return std::make_shared<client::Endpoints>(*std::move(parsed), tls_);
}

std::unique_ptr<client::ControllerClient> Cluster::MakeClient(
    std::chrono::milliseconds timeout) const {
  client::ControllerClientOptions options;
  options.timeout = timeout;
  return std::make_unique<client::ControllerClient>(MakeEndpoints(endpoints()), options);
}

std::optional<v1::DescribeQuorumResponse> Cluster::Describe(int index) const {
  client::ControllerClient client(MakeEndpoints(endpoint(index)));
  client::CallOptions call;
  call.timeout = std::chrono::milliseconds(500);
  call.endpoint = endpoint(index);
  auto response = client.DescribeQuorum({}, call);
  if (!response.ok()) {
    return std::nullopt;
  }
  return *std::move(response);
}

v1::DescribeQuorumResponse Cluster::AwaitDescription(int index) const {
  std::optional<v1::DescribeQuorumResponse> description;
  Eventually([&] { return (description = Describe(index)).has_value(); }, std::chrono::seconds(30));
  KVORUM_CHECK(description.has_value(), "controller {} does not answer: {}", index + 1,
               ReadLog(index));
  return *std::move(description);
}

int Cluster::WaitForLeader(std::chrono::milliseconds timeout) const {
  // A linearizable read is answered as soon as there is an active controller: the client waits for
  // it, so nothing here polls.
  const auto client = MakeClient(timeout);
  auto answer = client->ListBrokers({});
  return answer.ok() ? answer->header().leader_id() - 1 : -1;
}

}  // namespace kvorum::testing
