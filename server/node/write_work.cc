#include "server/node/write_work.h"

#include <string_view>

namespace kvorum {
namespace {

// NOLINTNEXTLINE(misc-no-recursion): protobuf limits the depth to 100.
tenants::Work WorkOfItems(const v1::TenantTransaction& transaction,
                          const tenants::Keyspace* keyspace) {
  tenants::Work work = transaction.comparisons_size() * tenants::kWorkOfItem;
  for (const auto* branch : {&transaction.success(), &transaction.failure()}) {
    for (const v1::TenantTransaction::Operation& operation : *branch) {
      work += tenants::kWorkOfItem;
      if (operation.has_transaction()) {
        work += WorkOfItems(operation.transaction(), keyspace);
      } else if (keyspace != nullptr && operation.put().keeps_value()) {
        const auto* live = keyspace->keys().Find(std::string_view(operation.put().key()));
        work += tenants::WorkOfBytes(live == nullptr ? 0 : live->value().size());
      }
    }
  }
  return work;
}

}  // namespace

tenants::Work WorkOfForwarding(const v1::TenantWrite& write, const tenants::Keyspace* keyspace) {
  return (1 + write.reads().ranges_size()) * tenants::kWorkOfItem +
         tenants::WorkOfBytes(write.ByteSizeLong()) + WorkOfItems(write.transaction(), keyspace);
}

}  // namespace kvorum
