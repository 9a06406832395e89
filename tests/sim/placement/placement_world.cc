#include "tests/sim/placement/placement_world.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <ctime>
#include <numbers>
#include <numeric>
#include <optional>
#include <utility>

#include "server/base/check.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/metadata_delta.h"

namespace kvorum::sim {
namespace {

constexpr char kPlacedTopic[] = "shards";
constexpr int kStepSeconds = 10;
// One step stands for the three renewals of a default lease, each of which has 30% noise.
constexpr double kNoise = 0.3 / std::numbers::sqrt3;
// In shares of a largest node. A far hotter partition would hide how even the other nodes are.
constexpr double kHottestRate = 1.5;
constexpr int kLargestCapacity = 4;

int CapacityOf(int node) { return 1 << (node % 3); }

controller::ControllerConfig PlacementConfig() {
  controller::ControllerConfig config;
  config.bootstrap_metadata_level = kMaxMetadataLevel;
  config.max_idle_interval = {};
  return config;
}

}  // namespace

PlacementWorld::PlacementWorld(const PlacementSetup& setup)
    : setup_(setup),
      random_(setup.seed),
      committed_(MetadataDelta(*MetadataImage::Empty()).Apply({Offset(1), Epoch(1), 0})),
      controller_(PlacementConfig(), /*generation=*/1, *this, random_.Fork()),
      swings_(setup.partition_count, 1),
      swing_random_(setup.seed + 1'000) {
  for (int rank = 1; rank <= setup.partition_count; ++rank) {
    rates_.push_back(setup.skew == PlacementSetup::kLogNormal
                         ? 100 * std::exp(DrawNormal())
                         : 100 * std::sqrt(1.0 * setup.partition_count / rank));
    rates_.back() = setup.skew == PlacementSetup::kEqual ? 100 : rates_.back();
    std::swap(rates_.back(), rates_[random_.Below(rates_.size())]);
  }
  controller_.Activate(now_, Epoch(1), committed_);
  for (int number = 0; number < setup.node_count; ++number) {
    AddNode(number);
  }
  const double limit = kHottestRate * kLargestCapacity * RateOfUnitCapacity();
  for (double& rate : rates_) {
    rate = std::min(rate, limit);
  }
  CreateTopic();
}

double PlacementWorld::DrawNormal() {
  const auto draw = [this] {
    return (static_cast<double>(random_.Below(1 << 30)) + 1) / (1 << 30);
  };
  const double radius = std::sqrt(-2 * std::log(draw()));
  return radius * std::cos(2 * std::numbers::pi * draw());
}

double PlacementWorld::RateOfUnitCapacity() const {
  double capacity = 0;
  for (const Node& node : nodes_) {
    capacity += node.request.capacity();
  }
  return std::accumulate(rates_.begin(), rates_.end(), 0.0) / capacity;
}

// --- the controller ---

void PlacementWorld::Commit() {
  if (committed_ != controller_.latest()) {
    committed_ = controller_.latest();
    controller_.OnCommitted(now_, committed_);
  }
}

controller::CommandReply PlacementWorld::Call(const controller::Command& command) {
  std::optional<controller::CommandReply> reply;
  controller_.HandleCommand(
      now_, command, {}, [&](absl::StatusOr<controller::CommandReply> result) {
        KVORUM_CHECK(result.ok(), "a call has failed: {}", result.status().ToString());
        reply = *std::move(result);
      });
  Commit();
  return std::move(reply).value();
}

void PlacementWorld::CreateTopic() {
  v1::CreateTopicsRequest request;
  v1::NewTopic& topic = *request.add_topics();
  topic.set_name(kPlacedTopic);
  topic.set_exclusive(true);
  topic.set_partition_count(setup_.partition_count);
  topic.add_configs()->set_name(kLevellingByLoad);
  topic.mutable_configs(0)->set_value(setup_.levels_by_load ? "true" : "false");
  Call(request);
}

void PlacementWorld::FailOver() {
  controller_.Deactivate();
  controller_.Activate(now_, Epoch(controller_.epoch().value() + 1), committed_);
}

// --- nodes ---

void PlacementWorld::AddNode(int number) {
  v1::RegisterBrokerRequest request;
  request.set_broker_id(-1);
  request.set_incarnation_id(Uuid::FromRandom(random_).ToBytes());
  request.add_topics(kPlacedTopic);
  request.mutable_ephemeral_lease()->set_seconds(int64_t{3} * kStepSeconds);
  request.set_capacity(CapacityOf(number));
  v1::Endpoint& endpoint = *request.add_endpoints();
  endpoint.set_name("SERVICE");
  endpoint.set_host(fmt::format("node-{}", number));
  endpoint.set_port(80);
  const auto response = std::get<v1::RegisterBrokerResponse>(Call(request));
  v1::ClaimPartitionsRequest& renewal = nodes_.emplace_back().request;
  renewal.set_broker_id(response.ephemeral_id());
  renewal.set_broker_epoch(response.broker_epoch());
  renewal.set_capacity(request.capacity());
  *renewal.mutable_lease() = request.ephemeral_lease();
  *renewal.mutable_topics() = request.topics();
  renewal.mutable_progress();
}

bool PlacementWorld::Renew(Node& node) {
  node.request.clear_held_tokens();
  v1::LoadReport& load = *node.request.mutable_load();
  load.Clear();
  load.set_clock_ms(now_.now.time_since_epoch() / std::chrono::milliseconds(1));
  for (const auto& [token, index] : node.partitions) {
    node.request.add_held_tokens(token);
    load.add_tokens(token);
    load.add_totals(setup_.unit * node.totals[token]);
  }
  const auto response = std::get<v1::ClaimPartitionsResponse>(Call(node.request));
  for (const v1::PartitionClaim& claim : response.granted()) {
    node.partitions[claim.token()] = claim.partition_index();
    node.request.set_highest_token(claim.token());
  }
  for (const int64_t token : response.revoked_tokens()) {
    node.partitions.erase(token);
    node.totals.erase(token);
    figures_.moved_percent += 100.0 / setup_.partition_count;
  }
  *node.request.mutable_progress()->mutable_ready() = response.incoming();
  return !response.granted().empty() || !response.revoked_tokens().empty() ||
         !response.incoming().empty();
}

// --- time ---

void PlacementWorld::Swing() {
  for (size_t index = 0; index < rates_.size(); ++index) {
    const double swing = swing_random_.Below(2) == 0 ? 1 - setup_.swing : 1 + setup_.swing;
    rates_[index] *= swing / std::exchange(swings_[index], swing);
  }
}

void PlacementWorld::Step() {
  constexpr int kCallsPerMove = 6;
  now_.now += std::chrono::seconds(kStepSeconds);
  for (double& rate : rates_) {
    rate *= std::exp(setup_.drift * std::sqrt(kStepSeconds / 3'600.0) * DrawNormal());
  }
  if (now_.now.time_since_epoch() % std::chrono::minutes(1) == Duration::zero()) {
    Swing();
  }
  const std::clock_t start = std::clock();
  controller_.HandleTimer(now_);
  figures_.longest_round_ms =
      std::max(figures_.longest_round_ms,
               1'000 * static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC);
  Commit();
  std::vector<Node*> busy;
  for (Node& node : nodes_) {
    for (const auto& [token, index] : node.partitions) {
      node.totals[token] += kStepSeconds * rates_[index] * std::max(1 + kNoise * DrawNormal(), 0.0);
    }
    busy.push_back(&node);
  }
  // An owner that has renewed before its target was ready releases the partition in the next step.
  for (int call = 0; call < kCallsPerMove; ++call) {
    std::erase_if(busy, [this](Node* node) { return !Renew(*node); });
  }
}

PlacementWorld::Figures PlacementWorld::Run(Duration time) {
  figures_ = {};
  const int64_t steps = time / std::chrono::seconds(kStepSeconds);
  for (int64_t step = 0; step < steps; ++step) {
    Step();
    const double level = RateOfUnitCapacity();
    double peak = 0;
    for (const Node& node : nodes_) {
      double load = 0;
      for (const auto& [token, index] : node.partitions) {
        load += rates_[index];
      }
      peak = std::max(peak, load / node.request.capacity() / level);
    }
    figures_.peak_use += peak;
    figures_.lower_bound += std::max(std::ranges::max(rates_) / kLargestCapacity / level, 1.0);
  }
  figures_.peak_use /= static_cast<double>(steps);
  figures_.lower_bound /= static_cast<double>(steps);
  return figures_;
}

}  // namespace kvorum::sim
