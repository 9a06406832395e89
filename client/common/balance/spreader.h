#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "client/common/balance/layout.h"
#include "client/common/balance/topic_counts.h"

namespace kvorum::balance {

// The range around a broker's share in which an amount counts as even.
struct Band {
  double share = 0;
  double low = 0;
  double high = 0;

  // Returns the band from `share` rounded down to `share` rounded up, or `margin` to each side if
  // that is wider.
  static Band OfCount(double share, double margin = 0);
  // Returns this band with `amount` more to each side.
  Band Widened(double amount) const { return {share, low - amount, high + amount}; }
  // Returns this band, extended so that it contains `other`.
  Band Including(const Band& other) const {
    return {share, std::min(low, other.low), std::max(high, other.high)};
  }
  // Returns the distance of `amount` from the band, which is negative below it.
  double Excess(double amount) const { return amount - std::clamp(amount, low, high); }
};

// Spreads weighted items over the active brokers. The items are replicas with their bytes, or
// leaderships with their write rates. There are three goals: the count of each topic, the total
// count and the total weight. A step lowers the squared deviation for one goal, and takes no broker
// further from the bands of an earlier goal, so the search ends. It borrows the layout.
class Spreader {
 public:
  struct Item {
    int32_t partition = 0;
    int32_t broker = 0;
    double weight = 0;
  };

  explicit Spreader(Layout& layout);
  virtual ~Spreader() = default;
  Spreader(const Spreader&) = delete;
  Spreader& operator=(const Spreader&) = delete;

  // These return true if they have moved an item. `tolerance` is a fraction of a broker's share.
  bool EvenOutCounts();
  bool EvenOutWeights(double tolerance);
  // Repeats both until neither finds a step, so that another search would change nothing.
  void Settle(double tolerance);

  // Corrects a total count through a chain of brokers, each of which passes an item to another
  // replica of its partition. This helps leaders when the two ends share no partition. Returns
  // false if there is no such chain.
  bool Relay();

  // Adds the worst example of each goal that is missed.
  void FindShortfalls(Shortfall::Kind of_counts, Shortfall::Kind of_weights, double tolerance,
                      std::vector<Shortfall>& shortfalls) const;

 protected:
  static constexpr int32_t kAllTopics = -1;

  Layout& layout() const { return layout_; }
  void Add(const Item& item);

 private:
  using Items = std::vector<int32_t>;  // indexes into items_
  static constexpr int32_t kNoItem = -1;

  // A step for the weights. It moves `given`, and moves `taken` in the opposite direction.
  struct Trade {
    double score = 0;
    int32_t given = kNoItem;
    int32_t taken = kNoItem;
  };

  // Returns the counts that need no correction. Here and below, `topic` can be kAllTopics.
  virtual Band CountBand(int32_t topic, int32_t broker) const = 0;
  // Returns the part of that band which the steps for later goals may use.
  virtual Band StepBand(int32_t topic, int32_t broker) const { return CountBand(topic, broker); }
  virtual Band WeightBand(int32_t broker, double tolerance) const = 0;
  virtual bool MayMove(const Item& item, int32_t to) const = 0;
  // Ranks items that are equally useful. The one with the lowest price moves.
  virtual double Price(const Item& item, int32_t to) const = 0;
  // Returns the weight that the move adds to the plan's copies. It is negative if it saves a copy.
  virtual double Copied(const Item& /*item*/, int32_t /*to*/) const { return 0; }
  // Makes the change in the layout.
  virtual void Apply(const Item& item, int32_t to) = 0;

  int32_t TopicOf(int32_t item) const { return layout_.partition(items_[item].partition).topic; }
  void Move(int32_t item, int32_t to);
  Items Movable(const Items& items, int32_t from, int32_t to) const;

  int32_t CountOf(int32_t topic, int32_t broker) const;
  bool CountsAllow(int32_t topic, int32_t from, int32_t to) const;
  bool EvenOutCount(int32_t topic);
  bool CorrectCount(int32_t topic, int32_t broker, int sign);
  bool RelayAcross(double Band::* bound);

  // Returns how far the weight of `broker` is above its share, as a fraction of the share.
  double Deviation(int32_t broker) const;
  // Returns the weight whose transfer would give both brokers the same deviation.
  double Gap(int32_t from, int32_t to) const;
  // Returns a positive number if the trade is worthwhile and the counts allow it.
  double Score(const Trade& trade, int32_t from, int32_t to) const;
  std::vector<Trade> FindTrades(int32_t from, int32_t to) const;
  bool CorrectWeight(int32_t broker, double tolerance);

  Layout& layout_;
  std::vector<Item> items_;
  std::vector<size_t> places_;   // by item: its index in hosted_
  std::vector<Items> hosted_;    // by broker
  std::vector<Items> topics_;    // by topic
  std::vector<double> weights_;  // by broker
  TopicCounts topic_counts_;
};

}  // namespace kvorum::balance
