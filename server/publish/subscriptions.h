#pragma once

#include <cstddef>
#include <iterator>
#include <map>
#include <utility>

#include "server/publish/subscription.h"

namespace kvorum::publish {

// Holds all subscriptions by id. A visitor may remove the subscription that it is visiting, but no
// other. Owned by UpdatePublisher; publish loop only.
class Subscriptions {
 public:
  Subscription& Add(Subscription subscription) {
    const SubscriptionId id = subscription.id();
    return by_id_.emplace(id, std::move(subscription)).first->second;
  }
  void Remove(SubscriptionId id) { by_id_.erase(id); }
  Subscription* Find(SubscriptionId id) {
    const auto it = by_id_.find(id);
    return it == by_id_.end() ? nullptr : &it->second;
  }

  size_t size() const { return by_id_.size(); }
  const std::map<SubscriptionId, Subscription>& by_id() const { return by_id_; }

  template <typename Visitor>
  void VisitAll(Visitor visit) {
    for (auto it = by_id_.begin(); it != by_id_.end();) {
      visit((it++)->second);
    }
  }

  // Alternates the direction, so that the same subscriber does not always wait for all the others.
  template <typename Visitor>
  void VisitInTurn(Visitor visit) {
    is_backwards_ = !is_backwards_;
    if (!is_backwards_) {
      VisitAll(visit);
      return;
    }
    for (auto it = by_id_.end(); it != by_id_.begin();) {
      const SubscriptionId id = std::prev(it)->first;
      visit(std::prev(it)->second);
      it = by_id_.lower_bound(id);
    }
  }

 private:
  std::map<SubscriptionId, Subscription> by_id_;
  bool is_backwards_ = false;
};

}  // namespace kvorum::publish
