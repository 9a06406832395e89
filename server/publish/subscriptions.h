#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>

#include "server/publish/subscription.h"

namespace kvorum::publish {

// Holds all subscriptions by id. Idle ones can be put to sleep, so that a commit does not visit
// them. A visitor may remove the subscription that it is visiting or put it to sleep, but no other.
// Owned by UpdatePublisher; publish loop only.
class Subscriptions {
 public:
  Subscription& Add(Subscription subscription) {
    const SubscriptionId id = subscription.id();
    Subscription& added = by_id_.emplace(id, std::move(subscription)).first->second;
    awake_.emplace(id, &added);
    return added;
  }
  void Remove(SubscriptionId id) {
    Wake(id);
    awake_.erase(id);
    by_id_.erase(id);
  }
  Subscription* Find(SubscriptionId id) {
    const auto it = by_id_.find(id);
    return it == by_id_.end() ? nullptr : &it->second;
  }

  size_t size() const { return by_id_.size(); }
  size_t awake_count() const { return awake_.size(); }
  const std::map<SubscriptionId, Subscription>& by_id() const { return by_id_; }

  // REQUIRES: the subscription's filter does not change any more.
  void PutToSleep(Subscription& subscription) {
    awake_.erase(subscription.id());
    asleep_.emplace(SleeperOf(subscription), &subscription);
  }
  // Does nothing for a subscription that is awake or removed.
  void Wake(SubscriptionId id) {
    Subscription* subscription = asleep_.empty() ? nullptr : Find(id);
    if (subscription != nullptr && asleep_.erase(SleeperOf(*subscription)) > 0) {
      awake_.emplace(id, subscription);
    }
  }
  void WakeFilter(uint64_t filter_id) {
    auto it = asleep_.lower_bound({filter_id, SubscriptionId(0)});
    for (; it != asleep_.end() && it->first.first == filter_id; it = asleep_.erase(it)) {
      awake_.emplace(it->first.second, it->second);
    }
  }

  template <typename Visitor>
  void VisitAll(Visitor visit) {
    for (auto it = by_id_.begin(); it != by_id_.end();) {
      visit((it++)->second);
    }
  }

  // Visits those that are awake. It alternates the direction, so that the same subscriber does not
  // always wait for all the others.
  template <typename Visitor>
  void VisitInTurn(Visitor visit) {
    is_backwards_ = !is_backwards_;
    if (!is_backwards_) {
      for (auto it = awake_.begin(); it != awake_.end();) {
        visit(*(it++)->second);
      }
      return;
    }
    for (auto it = awake_.end(); it != awake_.begin();) {
      const SubscriptionId id = std::prev(it)->first;
      visit(*std::prev(it)->second);
      it = awake_.lower_bound(id);
    }
  }

 private:
  using Sleeper = std::pair<uint64_t, SubscriptionId>;  // the filter's id comes first

  static Sleeper SleeperOf(const Subscription& subscription) {
    return {subscription.cursor().filter_id(), subscription.id()};
  }

  std::map<SubscriptionId, Subscription> by_id_;
  std::map<SubscriptionId, Subscription*> awake_;
  std::map<Sleeper, Subscription*> asleep_;
  bool is_backwards_ = false;
};

}  // namespace kvorum::publish
