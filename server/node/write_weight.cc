#include "server/node/write_weight.h"

namespace kvorum {
namespace {

// NOLINTNEXTLINE(misc-no-recursion): protobuf limits the depth to 100.
size_t ItemsOf(const v1::TenantTransaction& transaction) {
  size_t items = transaction.comparisons_size();
  for (const auto* branch : {&transaction.success(), &transaction.failure()}) {
    for (const v1::TenantTransaction::Operation& operation : *branch) {
      items += 1 + (operation.has_transaction() ? ItemsOf(operation.transaction()) : 0);
    }
  }
  return items;
}

}  // namespace

size_t WeightOf(const v1::TenantWrite& write) {
  constexpr size_t kWeightOfItem = 256;
  return write.ByteSizeLong() +
         kWeightOfItem * (ItemsOf(write.transaction()) + write.reads().ranges_size());
}

}  // namespace kvorum
