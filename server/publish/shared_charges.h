#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "server/base/budget.h"

namespace kvorum::publish {

// Charges memory that several streams keep alive only once, to one of their owners. Owned by
// UpdatePublisher; publish loop only.
class SharedCharges {
 public:
  // The charge ends when the last share of an item is destroyed. No share may outlive this object.
  using Share = std::shared_ptr<const void>;

  explicit SharedCharges(Budget& budget) : budget_(budget) {}

  // Charges `bytes`, even above the limit, unless `item` is already charged. The share keeps `item`
  // alive, and points to it.
  Share Hold(std::shared_ptr<const void> item, size_t bytes, BudgetOwner owner);

 private:
  using Owner = std::pair<std::string, bool>;
  struct Charge {
    std::map<Owner, size_t> share_counts;  // the first owner pays
    size_t bytes = 0;
    Budget::Lease lease;
  };

  void Release(const void* item, const Owner& owner);
  void ChargeFirstOwner(Charge& charge);

  Budget& budget_;
  std::map<const void*, Charge> charges_;  // never iterated, because its order is not deterministic
};

}  // namespace kvorum::publish
