// A small broker that registers, follows and acknowledges the metadata across failovers, and shuts
// down gracefully.
#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <csignal>
#include <cstdio>

#include "client/acknowledging_listener.h"
#include "client/metadata_watcher.h"

namespace {

namespace client = kvorum::client;

// Returns why the broker cannot continue, or an empty string if it was asked to shut down.
std::string Serve(const std::shared_ptr<client::Endpoints>& endpoints, int32_t id,
                  const std::string& until, const sigset_t& signals) {
  client::BrokerSessionOptions options;
  options.broker_id = id;
  kvorum::v1::Endpoint& own = options.endpoints.emplace_back();
  own.set_name("PLAINTEXT");
  own.set_host("localhost");
  own.set_port(9092);

  client::ControllerClient controllers(endpoints);
  client::MetadataCache cache;
  std::unique_ptr<client::MetadataWatcher> watcher;
  std::atomic<bool> is_done = false;
  client::BrokerSession session(controllers, options, [&](int64_t epoch) {
    fmt::print("registered broker {} with epoch {}\n", id, epoch);
    watcher->SetBroker(id, epoch);
    if (session.status().registration_count == 1) {
      watcher->Start();
    }
  });
  client::AcknowledgingListener listener(cache, session, [&] {  // acknowledges when this returns
    const auto now = cache.Snapshot();
    fmt::print("applied {} epoch {}: {} entries\n", now->position.offset(), now->position.epoch(),
               now->entries.size());
    is_done = is_done || now->entries.contains(until);
  });
  watcher = std::make_unique<client::MetadataWatcher>(endpoints, client::MetadataWatcherOptions(),
                                                      listener);
  session.Start();

  std::string error;
  const timespec tick{.tv_sec = 0, .tv_nsec = 100'000'000};
  while (!is_done && error.empty() && sigtimedwait(&signals, nullptr, &tick) < 0) {
    error = session.status().fatal_error + watcher->status().fatal_error;
  }
  session.Stop();  // leadership moves away first
  watcher->Stop();
  return error;
}

}  // namespace

int main(int argc, char** argv) {
  int32_t id = 0;
  std::string addresses = "localhost:7400";
  std::string until;
  client::TlsOptions tls;
  CLI::App app("A small broker that follows Kvorum's metadata");
  app.add_option("--id", id)->required();
  app.add_option("--endpoints", addresses);
  app.add_option("--tls-directory", tls.directory)->envname("KVORUM_TLS_DIRECTORY");
  app.add_option("--until", until, "Leave when this key is there");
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
    error = Serve(std::make_shared<client::Endpoints>(*parsed, security), id, until, signals);
  }
  if (!error.empty()) {
    fmt::print(stderr, "{}\n", error);
  }
  return error.empty() ? 0 : 1;
}
