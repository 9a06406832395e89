#include "server/node/write_weight.h"

#include <string_view>

namespace kvorum {
namespace {

constexpr size_t kWeightOfItem = 256;

// NOLINTNEXTLINE(misc-no-recursion): protobuf limits the depth to 100.
size_t ExtraWeightOf(const v1::TenantTransaction& transaction, const tenants::Keyspace* keyspace) {
  size_t weight = kWeightOfItem * transaction.comparisons_size();
  for (const auto* branch : {&transaction.success(), &transaction.failure()}) {
    for (const v1::TenantTransaction::Operation& operation : *branch) {
      weight += kWeightOfItem;
      if (operation.has_transaction()) {
        weight += ExtraWeightOf(operation.transaction(), keyspace);
      } else if (keyspace != nullptr && operation.put().keeps_value()) {
        const auto* live = keyspace->keys().Find(std::string_view(operation.put().key()));
        weight += live == nullptr ? 0 : live->value().size();
      }
    }
  }
  return weight;
}

}  // namespace

size_t WeightOf(const v1::TenantWrite& write, const tenants::Keyspace* keyspace) {
  return write.ByteSizeLong() + ExtraWeightOf(write.transaction(), keyspace) +
         kWeightOfItem * write.reads().ranges_size();
}

}  // namespace kvorum
