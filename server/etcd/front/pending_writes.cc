#include "server/etcd/front/pending_writes.h"

#include <utility>

#include "server/base/mutants.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::etcd {

void PendingWrites::Add(v1::TenantWrite write, std::shared_ptr<const OneWayFlag> is_cancelled,
                        Done done) {
  waiting_.emplace_hint(waiting_.end(), ++last_id_,
                        Write{TenantId(write.tenant_id()), std::move(done)});
  unsent_.push_back({last_id_, std::move(write), std::move(is_cancelled)});
}

void PendingWrites::Flush() {
  if (!unsent_.empty()) {
    backend_.Write(std::exchange(unsent_, {}));
  }
}

void PendingWrites::OnFinished(WriteFinished finished, const TenantsImage& image) {
  auto entry = waiting_.extract(finished.id);
  if (entry.empty()) {
    return;
  }
  if (finished.result.has_value()) {
    entry.mapped().result = *std::move(finished.result);
    PassOnOrHold(std::move(entry.mapped()), image);
  } else {
    entry.mapped().done(std::nullopt);
  }
}

void PendingWrites::OnImage(const TenantsImage& image) {
  for (Write& write : std::exchange(held_, {})) {
    PassOnOrHold(std::move(write), image);
  }
}

void PendingWrites::PassOnOrHold(Write write, const TenantsImage& image) {
  const tenants::Tenant* tenant = image.Find(write.tenant);
  const tenants::Revision revision(write.result.outcome().revision());
  KVORUM_MUTANT(AnswersAtOpening, return write.done(std::move(write.result)));
  if (tenant != nullptr && tenant->open.has_value() &&
      tenants::Revision(tenant->open->record->revision()) == revision) {
    held_.push_back(std::move(write));
  } else if (revision > tenants::kNoRevision &&
             (tenant == nullptr || tenant->keyspace.revision() < revision ||
              tenant->keyspace.trimmed() > revision)) {
    // A deletion of the tenant or an import may have dropped the revision while it was open.
    write.done(std::nullopt);
  } else {
    write.done(std::move(write.result));
  }
}

void PendingWrites::FailHeld() {
  for (const Write& write : std::exchange(held_, {})) {
    write.done(std::nullopt);
  }
}

}  // namespace kvorum::etcd
