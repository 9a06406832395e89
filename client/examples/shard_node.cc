// Serves the exclusive topic "shards" until SIGINT or SIGTERM.
// Usage: shard_node HOST:PORT [CONTROLLERS [WITNESS_SOCKET]]
#include <csignal>
#include <iostream>
#include <syncstream>
#include <thread>

#include "client/node.h"

namespace client = kvorum::client;

int main(int argc, char** argv) {
  const auto endpoints = client::ParseEndpoints(argc > 2 ? argv[2] : "localhost:7400");
  if (argc < 2 || !endpoints.ok()) {
    std::cerr << "Usage: shard_node HOST:PORT [CONTROLLERS [WITNESS_SOCKET]]\n";
    return 2;
  }
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);  // before any thread starts

  const auto print = [](const char* event, int32_t partition) {
    std::osyncstream(std::cout) << event << ' ' << partition << '\n' << std::flush;
  };
  client::NodeOptions options{.address = argv[1], .topics = {"shards"}, .concurrency = 16};
  options.capacity = std::thread::hardware_concurrency();
  options.witness = argc > 3 ? argv[3] : "";
  options.on_prepare = [&](const client::Shard& shard) {
    print("loading", shard.partition);  // before a move, or as the standby
    return true;
  };
  options.on_cancelled = [&](const client::Shard& shard) { print("unloaded", shard.partition); };
  options.on_gained = [&](const client::Grant& grant) {
    print("serving", grant.partition);  // catch up with its last writes here
    return true;
  };
  options.on_lost = [&](const client::Grant& grant) { print("stopped", grant.partition); };

  client::ControllerClient controllers(std::make_shared<client::Endpoints>(*endpoints));
  client::Node node(controllers, options);
  if (const auto error = node.Start()) {
    std::cerr << client::ToText(*error) << '\n';
    return 2;
  }
  // A server would now check node.GrantFor("shards", key) for each request, and count the
  // request with node.AddLoad(*grant).
  const timespec tick{.tv_sec = 1};
  while (node.error().empty() && sigtimedwait(&signals, nullptr, &tick) < 0) {
  }
  node.Stop();
  if (!node.error().empty()) {
    std::cerr << node.error() << '\n';
    return 1;
  }
  return 0;
}
