#include "client/common/balance/spreader.h"

#include <cmath>
#include <functional>
#include <map>
#include <utility>

namespace kvorum::balance {
namespace {

constexpr double kRoundingError = 1e-6;
// A swap must shift at least this part of the weight that it moves.
constexpr double kMinSwapEfficiency = 0.05;
// A trade may copy at most this multiple of the weight by which it narrows a gap.
constexpr double kMaxCopiedOverBenefit = 2;

}  // namespace

Band Band::OfCount(double share, double margin) {
  return {.share = share,
          .low = std::min(std::floor(share + kRoundingError), std::ceil(share - margin)),
          .high = std::max(std::ceil(share - kRoundingError), std::floor(share + margin))};
}

Spreader::Spreader(Layout& layout)
    : layout_(layout),
      hosted_(layout.broker_count()),
      topics_(layout.topic_count()),
      weights_(layout.broker_count()),
      topic_counts_(layout.topic_count()) {}

void Spreader::Add(const Item& item) {
  const auto index = static_cast<int32_t>(items_.size());
  items_.push_back(item);
  places_.push_back(hosted_[item.broker].size());
  hosted_[item.broker].push_back(index);
  topics_[TopicOf(index)].push_back(index);
  weights_[item.broker] += item.weight;
  topic_counts_.Add(TopicOf(index), item.broker, 1);
}

void Spreader::Move(int32_t item, int32_t to) {
  Apply(items_[item], to);
  const int32_t from = std::exchange(items_[item].broker, to);
  const int32_t last = hosted_[from].back();
  hosted_[from][places_[item]] = last;
  hosted_[from].pop_back();
  places_[last] = places_[item];
  places_[item] = hosted_[to].size();
  hosted_[to].push_back(item);
  weights_[from] -= items_[item].weight;
  weights_[to] += items_[item].weight;
  topic_counts_.Add(TopicOf(item), from, -1);
  topic_counts_.Add(TopicOf(item), to, 1);
}

Spreader::Items Spreader::Movable(const Items& items, int32_t from, int32_t to) const {
  Items movable;
  for (const int32_t item : items) {
    if (items_[item].broker == from && MayMove(items_[item], to)) {
      movable.push_back(item);
    }
  }
  return movable;
}

void Spreader::Settle(double tolerance) {
  while (EvenOutCounts() || EvenOutWeights(tolerance)) {
  }
}

// --- Counts ---

int32_t Spreader::CountOf(int32_t topic, int32_t broker) const {
  return topic == kAllTopics ? static_cast<int32_t>(hosted_[broker].size())
                             : topic_counts_.Get(topic, broker);
}

bool Spreader::CountsAllow(int32_t topic, int32_t from, int32_t to) const {
  return CountOf(topic, from) > StepBand(topic, from).low &&
         CountOf(topic, to) < StepBand(topic, to).high;
}

bool Spreader::EvenOutCounts() {
  bool has_moved = false;
  for (int32_t topic = 0; topic < layout_.topic_count(); ++topic) {
    has_moved = EvenOutCount(topic) || has_moved;
  }
  return EvenOutCount(kAllTopics) || has_moved;
}

bool Spreader::EvenOutCount(int32_t topic) {
  bool has_moved = false;
  // Deficits come first, because filling them also removes most surpluses.
  for (const int sign : {-1, 1}) {
    for (const int32_t broker : layout_.active()) {
      if (sign * CountBand(topic, broker).Excess(CountOf(topic, broker)) > 0) {
        has_moved = CorrectCount(topic, broker, sign) || has_moved;
      }
    }
  }
  return has_moved;
}

// Takes items off `broker` if `sign` is 1, and brings it items if `sign` is -1. Each step uses the
// partner whose count deviates most in the other direction.
bool Spreader::CorrectCount(int32_t topic, int32_t broker, int sign) {
  const auto surplus = [&](int32_t of) {
    return sign * (CountOf(topic, of) - CountBand(topic, of).share);
  };
  const auto rank = [&](int32_t of) {
    return std::pair(std::round(surplus(of) / kRoundingError), sign * Deviation(of));
  };
  std::multimap<std::pair<double, double>, int32_t> partners;
  for (const int32_t partner : layout_.active()) {
    partners.emplace(rank(partner), partner);
  }
  std::map<int32_t, Items> offers;  // by partner; the cheapest item is last
  const int32_t before = CountOf(topic, broker);
  while (!partners.empty() && CountBand(topic, broker).Excess(CountOf(topic, broker)) != 0) {
    const int32_t partner = partners.extract(partners.begin()).mapped();
    if (surplus(broker) - surplus(partner) <= 1 + kRoundingError) {
      break;
    }
    const int32_t from = sign > 0 ? broker : partner;
    const int32_t to = sign > 0 ? partner : broker;
    if (!offers.contains(partner)) {
      offers[partner] = Movable(topic == kAllTopics ? hosted_[from] : topics_[topic], from, to);
      std::ranges::sort(offers[partner], std::greater(),
                        [&](int32_t item) { return std::pair(Price(items_[item], to), item); });
    }
    for (Items& offer = offers[partner]; !offer.empty(); offer.pop_back()) {
      const int32_t item = offer.back();
      if (items_[item].broker == from && MayMove(items_[item], to) &&
          (topic != kAllTopics || CountsAllow(TopicOf(item), from, to))) {
        Move(item, to);
        partners.emplace(rank(partner), partner);
        break;
      }
    }
  }
  return CountOf(topic, broker) != before;
}

bool Spreader::Relay() { return RelayAcross(&Band::high) || RelayAcross(&Band::low); }

// Searches breadth-first from the brokers above `bound` for one below it.
bool Spreader::RelayAcross(double Band::* bound) {
  const auto surplus = [&](int32_t of) {
    return CountOf(kAllTopics, of) - CountBand(kAllTopics, of).*bound;
  };
  std::vector<int32_t> queue;
  std::vector<bool> is_open(hosted_.size());
  for (const int32_t broker : layout_.active()) {
    is_open[broker] = surplus(broker) <= 0;
    if (!is_open[broker]) {
      queue.push_back(broker);
    }
  }
  Items received(hosted_.size(), kNoItem);  // by broker
  for (size_t next = 0; next < queue.size(); ++next) {
    const int32_t from = queue[next];
    if (surplus(from) < 0) {
      for (int32_t to = from; received[to] != kNoItem;) {
        const int32_t item = received[to];
        Move(item, std::exchange(to, items_[item].broker));
      }
      return true;
    }
    for (const int32_t item : hosted_[from]) {
      for (const int32_t to : layout_.target(items_[item].partition)) {
        if (is_open[to] && MayMove(items_[item], to) && CountsAllow(TopicOf(item), from, to)) {
          is_open[to] = false;
          received[to] = item;
          queue.push_back(to);
        }
      }
    }
  }
  return false;
}

// --- Weights ---

double Spreader::Deviation(int32_t broker) const {
  return weights_[broker] / std::max(WeightBand(broker, 0).share, 1.0) - 1;
}

double Spreader::Gap(int32_t from, int32_t to) const {
  const auto inverse = [this](int32_t of) { return 1 / std::max(WeightBand(of, 0).share, 1.0); };
  return (Deviation(from) - Deviation(to)) / (inverse(from) + inverse(to));
}

double Spreader::Score(const Trade& trade, int32_t from, int32_t to) const {
  const bool is_swap = trade.taken != kNoItem;
  const double given = items_[trade.given].weight;
  const double taken = is_swap ? items_[trade.taken].weight : 0;
  const double shifted = given - taken;
  // The squared deviations fall by a multiple of shifted * headroom.
  const double headroom = 2 * Gap(from, to) - shifted;
  const double benefit = std::min(shifted, headroom);
  if (benefit <= kMinSwapEfficiency * (given + taken)) {
    return 0;
  }
  const double copied =
      Copied(items_[trade.given], to) + (is_swap ? Copied(items_[trade.taken], from) : 0);
  if (copied > kMaxCopiedOverBenefit * benefit) {
    return 0;
  }
  const bool is_allowed =
      (is_swap && TopicOf(trade.given) == TopicOf(trade.taken)) ||
      (CountsAllow(TopicOf(trade.given), from, to) &&
       (is_swap ? CountsAllow(TopicOf(trade.taken), to, from) : CountsAllow(kAllTopics, from, to)));
  return is_allowed ? shifted * headroom * shifted / (given + taken) : 0;
}

// Returns the best trade for each item that `from` can give, with the best of them first.
std::vector<Spreader::Trade> Spreader::FindTrades(int32_t from, int32_t to) const {
  const Items givable = Movable(hosted_[from], from, to);
  if (givable.empty()) {
    return {};
  }
  // By topic and weight. Those under kAllTopics can be swapped for an item of any topic.
  std::map<int32_t, std::multimap<double, int32_t>> takable;
  for (const int32_t item : Movable(hosted_[to], to, from)) {
    takable[TopicOf(item)].emplace(items_[item].weight, item);
    if (CountsAllow(TopicOf(item), to, from)) {
      takable[kAllTopics].emplace(items_[item].weight, item);
    }
  }
  std::vector<Trade> trades;
  for (const int32_t given : givable) {
    Trade best;
    const auto consider = [&](int32_t taken) {
      Trade trade{.given = given, .taken = taken};
      trade.score = Score(trade, from, to);
      best = trade.score > best.score ? trade : best;
    };
    consider(kNoItem);
    for (const int32_t topic : {TopicOf(given), kAllTopics}) {
      const auto& choices = takable[topic];
      const auto above = choices.lower_bound(items_[given].weight - Gap(from, to));
      if (above != choices.end()) {
        consider(above->second);
      }
      if (above != choices.begin()) {
        consider(std::prev(above)->second);
        consider(choices.begin()->second);  // the lightest one copies the least
      }
    }
    if (best.score > 0) {
      trades.push_back(best);
    }
  }
  std::ranges::sort(trades, {},
                    [](const Trade& trade) { return std::pair(-trade.score, trade.given); });
  return trades;
}

// Trades with each partner once, starting with the one that deviates most in the other direction.
bool Spreader::CorrectWeight(int32_t broker, double tolerance) {
  const auto excess = [&] { return WeightBand(broker, tolerance).Excess(weights_[broker]); };
  const int sign = excess() > 0 ? 1 : -1;
  std::vector<int32_t> partners = layout_.active();
  std::ranges::sort(partners, {}, [&](int32_t of) { return std::pair(sign * Deviation(of), of); });
  bool has_moved = false;
  for (const int32_t partner : partners) {
    const int32_t from = sign > 0 ? broker : partner;
    const int32_t to = sign > 0 ? partner : broker;
    if (sign * excess() <= 0 || Deviation(from) - Deviation(to) <= tolerance / 2) {
      break;
    }
    const auto can_move = [&](int32_t item, int32_t source, int32_t destination) {
      return item == kNoItem ||
             (items_[item].broker == source && MayMove(items_[item], destination));
    };
    const bool was_above = Deviation(partner) > 0;
    for (const Trade& trade : FindTrades(from, to)) {
      if (sign * excess() <= 0 || (Deviation(partner) > 0) != was_above) {
        break;
      }
      if (can_move(trade.given, from, to) && can_move(trade.taken, to, from) &&
          Score(trade, from, to) > 0) {
        Move(trade.given, to);
        if (trade.taken != kNoItem) {
          Move(trade.taken, from);
        }
        has_moved = true;
      }
    }
  }
  return has_moved;
}

bool Spreader::EvenOutWeights(double tolerance) {
  for (bool has_moved = false;; has_moved = true) {
    bool has_improved = false;
    for (const int32_t broker : layout_.active()) {
      has_improved = CorrectWeight(broker, tolerance) || has_improved;
    }
    if (!has_improved) {
      return has_moved;
    }
  }
}

void Spreader::FindShortfalls(Shortfall::Kind of_counts, Shortfall::Kind of_weights,
                              double tolerance, std::vector<Shortfall>& shortfalls) const {
  std::map<Shortfall::Kind, std::pair<double, Shortfall>> worst;  // with its distance from the band
  const auto check = [&worst](const Band& band, Shortfall found) {
    const double distance = std::abs(band.Excess(found.amount));
    if (distance > 0 && distance > worst[found.kind].first) {
      found.share = band.share;
      worst[found.kind] = {distance, found};
    }
  };
  for (const int32_t broker : layout_.active()) {
    check(WeightBand(broker, tolerance), {of_weights, broker, std::nullopt, weights_[broker]});
    check(CountBand(kAllTopics, broker),
          {of_counts, broker, std::nullopt, 1.0 * CountOf(kAllTopics, broker)});
  }
  for (int32_t topic = 0; topic < layout_.topic_count(); ++topic) {
    if (topics_[topic].empty() ||
        layout_.partition(items_[topics_[topic][0]].partition).is_excluded) {
      continue;
    }
    for (const int32_t broker : layout_.active()) {
      check(CountBand(topic, broker), {of_counts, broker, topic, 1.0 * CountOf(topic, broker)});
    }
  }
  for (const auto& [kind, example] : worst) {
    shortfalls.push_back(example.second);
  }
}

}  // namespace kvorum::balance
