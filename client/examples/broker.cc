// A small broker that registers, follows and acknowledges the metadata across failovers, and shuts
// down gracefully.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <fstream>

#include "client/node.h"

namespace {

namespace client = kvorum::client;

// Returns why the broker cannot continue, or an empty string if it was asked to shut down.
std::string Serve(const std::shared_ptr<client::Endpoints>& endpoints, int32_t id,
                  const std::string& until, const std::string& epoch_file,
                  const sigset_t& signals) {
  client::ControllerClient controllers(endpoints);
  std::atomic<bool> is_done = false;
  int64_t epoch = -1;
  std::optional<client::ReplicatedNode> node;
  const auto on_metadata = [&] {  // the commit is acknowledged when this returns
    if (node->epoch() >= 0 && node->epoch() != epoch) {
      epoch = node->epoch();
      fmt::print("registered broker {} with epoch {}\n", id, epoch);
    }
    const auto now = node->cache().Snapshot();
    fmt::print("applied {} epoch {}: {} entries\n", now->position.offset(), now->position.epoch(),
               now->entries.size());
    node->isr().AdmitActiveReplicas();  // a real broker reports each follower that has its data
    is_done = is_done || now->entries.contains(until);
  };
  client::ReplicaStorage storage;
  std::ifstream(epoch_file) >> storage.previous_epoch;
  node.emplace(
      controllers,
      client::NodeOptions{.id = id, .address = "localhost:9092", .on_metadata = on_metadata},
      storage);
  if (const auto error = node->Start()) {
    return client::ToText(*error);
  }
  const timespec tick{.tv_sec = 0, .tv_nsec = 100'000'000};
  while (!is_done && node->error().empty() && sigtimedwait(&signals, nullptr, &tick) < 0) {
  }
  node->Stop();                                // leadership moves away first
  std::ofstream(epoch_file) << node->epoch();  // a real broker syncs its logs first
  return node->error();
}

}  // namespace

int main(int argc, char** argv) {
  int32_t id = 0;
  std::string addresses = "localhost:7400";
  std::string until;
  std::string epoch_file;
  client::TlsOptions tls;
  CLI::App app("A small broker that follows Kvorum's metadata");
  app.add_option("--id", id)->required();
  app.add_option("--endpoints", addresses);
  app.add_option("--tls-directory", tls.directory)->envname("KVORUM_TLS_DIRECTORY");
  app.add_option("--until", until, "Leave when this key is there");
  app.add_option("--epoch-file", epoch_file, "Keep the broker epoch here after a graceful stop");
  CLI11_PARSE(app, argc, argv);

  setlinebuf(stdout);
  sigset_t signals;  // blocked before any thread starts, so that only Serve gets them
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  const auto parsed = client::ParseEndpoints(addresses);
  const auto security = tls.directory.empty() ? std::nullopt : std::optional(tls);
  std::string error = security.has_value() ? client::FindFileFault(tls) : "";
  if (!parsed.ok()) {
    error = client::ToText(parsed.error());
  } else if (error.empty()) {
    error = Serve(std::make_shared<client::Endpoints>(*parsed, security), id, until, epoch_file,
                  signals);
  }
  if (!error.empty()) {
    fmt::print(stderr, "{}\n", error);
  }
  return error.empty() ? 0 : 1;
}
