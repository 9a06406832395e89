#include "server/publish/shared_charges.h"

namespace kvorum::publish {

SharedCharges::Share SharedCharges::Hold(std::shared_ptr<const void> item, size_t bytes,
                                         BudgetOwner owner) {
  const void* address = item.get();
  Charge& charge = charges_[address];
  charge.bytes = bytes;
  const auto [holder, is_new] =
      charge.share_counts.try_emplace(Owner(owner.name, owner.has_reserve));
  ++holder->second;
  if (is_new && holder == charge.share_counts.begin()) {
    ChargeFirstOwner(charge);
  }
  return {address, [this, item = std::move(item), owner = holder->first](const void* released) {
            Release(released, owner);
          }};
}

void SharedCharges::Release(const void* item, const Owner& owner) {
  Charge& charge = charges_.at(item);
  const auto holder = charge.share_counts.find(owner);
  if (--holder->second > 0) {
    return;
  }
  const bool has_paid = holder == charge.share_counts.begin();
  charge.share_counts.erase(holder);
  if (charge.share_counts.empty()) {
    charges_.erase(item);
  } else if (has_paid) {
    ChargeFirstOwner(charge);
  }
}

void SharedCharges::ChargeFirstOwner(Charge& charge) {
  const auto& [name, has_reserve] = charge.share_counts.begin()->first;
  charge.lease = *budget_.Acquire({name, has_reserve}, {});
  charge.lease.Resize({.bytes = charge.bytes});
}

}  // namespace kvorum::publish
