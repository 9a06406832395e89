#include "server/shards/partition_loads.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace kvorum::shards {
namespace {

constexpr double kMomentarySeconds = 30;
constexpr double kRecentSeconds = 120;
constexpr double kLastingSeconds = 180;
constexpr double kSufficientCoverage = 0.2;  // about half a minute of reports
constexpr double kHighestRate = 1e15;        // so that sums stay finite

}  // namespace

// Returns the totals of the claims that the node serves, in the topics that have had some load.
std::map<int64_t, double> PartitionLoads::OpenTotals(const MetadataImage& image,
                                                     const v1::ClaimPartitionsRequest& request) {
  const BrokerEpoch lease(request.broker_epoch());
  std::map<int64_t, double> totals;
  for (int i = 0; i < request.load().tokens_size(); ++i) {
    const Claim* claim = image.claims().Find(lease, request.load().tokens(i));
    const Topic* topic = claim == nullptr ? nullptr : image.topics().Find(claim->topic_id);
    if (const double total = request.load().totals(i); topic != nullptr && std::isfinite(total)) {
      averages_[topic->id].resize(static_cast<size_t>(topic->partition_count()));
      totals[claim->token] = total;
    }
  }
  if (averages_.empty()) {
    return totals;
  }
  for (const int64_t token : request.held_tokens()) {
    const Claim* claim = image.claims().Find(lease, token);
    if (claim != nullptr && averages_.contains(claim->topic_id)) {
      totals.try_emplace(token, 0);
    }
  }
  const v1::NodeProgress& progress = request.progress();
  for (const auto* unserved :
       {&progress.opening_tokens(), &progress.closing_tokens(), &progress.stalled_tokens()}) {
    for (const int64_t token : *unserved) {
      totals.erase(token);
    }
  }
  return totals;
}

void PartitionLoads::AddRates(const MetadataImage& image, BrokerEpoch lease, const Reading& before,
                              const Reading& after) {
  const double seconds =
      (static_cast<double>(after.clock_ms) - static_cast<double>(before.clock_ms)) / 1'000;
  const double part = -std::expm1(-seconds / kRecentSeconds);
  const double momentary_part = -std::expm1(-seconds / kMomentarySeconds);
  const double lasting_part = -std::expm1(-seconds / kLastingSeconds);
  for (const auto& [token, total] : after.totals) {
    const auto earlier = before.totals.find(token);
    if (earlier == before.totals.end() || part <= 0) {
      continue;
    }
    const Claim& claim = *image.claims().Find(lease, token);
    Rates& rates = averages_.at(claim.topic_id)[claim.partition];
    const double rate = std::clamp((total - earlier->second) / seconds, 0.0, kHighestRate);
    rates.recent.Add(rate, part);
    rates.lasting.Add(rate, lasting_part);
    rates.momentary.Add(rate, momentary_part);
    rates.variance.Add(std::pow(rates.momentary.value() - rates.lasting.value(), 2), lasting_part);
  }
}

PartitionRates PartitionLoads::Note(const MetadataImage& image,
                                    const v1::ClaimPartitionsRequest& request) {
  if (!request.has_load()) {
    return {};
  }
  const BrokerEpoch lease(request.broker_epoch());
  const Reading reading{request.load().clock_ms(), OpenTotals(image, request)};
  // A report that is not newer than the last one was delayed or repeated.
  if (const auto [last, is_first] = readings_.try_emplace(lease, reading);
      !is_first && reading.clock_ms > last->second.clock_ms) {
    AddRates(image, lease, last->second, reading);
    last->second = reading;
  }
  PartitionRates rates;
  for (const auto& [token, total] : reading.totals) {
    const Claim& claim = *image.claims().Find(lease, token);
    if (const Average& average = averages_.at(claim.topic_id)[claim.partition].recent;
        average.coverage > 0) {
      rates[{claim.topic_id, claim.partition}] = average.value();
    }
  }
  return rates;
}

LoadHints PartitionLoads::Estimate(const Topic& topic, MoveBudget budget) const {
  const std::vector<double> zeros(topic.partition_count());
  LoadHints hints{.rates = zeros, .variances = zeros, .budget = std::move(budget)};
  const auto found = averages_.find(topic.id);
  if (found == averages_.end()) {
    return hints;
  }
  const auto is_known = [](const Rates& one) { return one.recent.coverage >= kSufficientCoverage; };
  double total_rate = 0;
  double total_coverage = 0;
  int count = 0;
  for (const Rates& rates : found->second) {
    if (is_known(rates)) {
      total_rate += rates.lasting.value();
      total_coverage += rates.recent.coverage;
      ++count;
    }
  }
  for (size_t index = 0; count > 0 && index < zeros.size(); ++index) {
    const Rates& rates = found->second[index];
    hints.rates[index] = is_known(rates) ? rates.lasting.value() : total_rate / count;
    hints.variances[index] = is_known(rates) ? rates.variance.value() : 0;
  }
  hints.confidence = count > 0 ? total_coverage / count : 1;
  return hints;
}

}  // namespace kvorum::shards
