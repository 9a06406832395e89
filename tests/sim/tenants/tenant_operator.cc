#include "tests/sim/tenants/tenant_operator.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/sim/client_call.h"
#include "tests/sim/tenants/request_draws.h"
#include "tests/sim/tenants/sim_etcd_call.h"

namespace kvorum::sim {
namespace {

constexpr int kTenantOperatorActor = 5000;

// The file follows from the import's id, so that an import can continue after a restore.
v1::ImportTenantRequest::Content FileOfImport(const v1::TenantRecord& settings) {
  Random random(settings.import_id());
  v1::ImportTenantRequest::Content file;
  const int64_t leases = random.Between(0, 2);
  for (int64_t id = 1; id <= leases; ++id) {
    v1::TenantLeaseRecord& lease = *file.add_leases();
    lease.set_lease_id(id);
    lease.set_ttl_seconds(random.Between(2, 6));
  }
  const size_t first = random.Below(kTenantKeys.size());
  for (size_t i = first; i < std::min(first + 4, kTenantKeys.size()); ++i) {
    v1::TenantKey& key = *file.add_keys();
    key.set_key(std::string(kTenantKeys[i]));
    key.set_value(fmt::format("imported {:x}", random.Next()));
    key.set_mod_revision(random.Between(1, settings.import_revision()));
    key.set_create_revision(random.Between(1, key.mod_revision()));
    key.set_version(random.Between(1, std::min<int64_t>(key.mod_revision(), 9)));
    key.set_lease(random.Between(0, leases));
  }
  return file;
}

}  // namespace

TenantOperator::TenantOperator(World& world, const TenantModel& model, Random random)
    : world_(world),
      model_(model),
      random_(random),
      steps_per_disturbance_(static_cast<uint64_t>(LogUniform(random_, 30, 1000))) {}

template <typename Request>
void TenantOperator::Send(const std::string& name, Request request) {
  const SimProcess* leader = world_.NewestLeader();
  if (leader == nullptr) {
    return;
  }
  request.set_cluster_id(world_.options.cluster_id);
  request.set_name(name);
  auto call = MakeCommandCall(world_, kTenantOperatorActor, leader->id().node, std::move(request));
  call.on_leave = [](SimProcess&, const auto&) {};
  call.on_result = [](const auto&) {};
  StartCall(world_, random_, std::move(call));
}

void TenantOperator::Step() {
  int count = 0;
  for (const auto& [id, tenant] : model_.tenants()) {
    const v1::TenantState state = tenant.newest().settings->state();
    if (state == v1::TENANT_STATE_DELETING) {
      continue;
    }
    ++count;
    if (random_.OneIn(1, steps_per_disturbance_)) {
      Disturb(tenant);
    } else if (state == v1::TENANT_STATE_IMPORTING) {
      ContinueImport(tenant);
    }
  }
  if (count < 2) {
    Create();
  }
}

v1::TenantLimits TenantOperator::DrawTenantLimits() {
  v1::TenantLimits limits;
  limits.set_max_bytes(random_.OneIn(1, 3) ? random_.Between(700, 1500) : 1 << 20);
  limits.set_max_history_bytes(LogUniform(random_, 200, 50'000));
  if (limits.max_history_bytes() % 2 == 0) {
    limits.set_keep_history_ms(0);
  }
  return limits;
}

void TenantOperator::Create() {
  const std::string name = fmt::format("t{}-{}", world_.generation, model_.tenants().size());
  v1::CreateTenantRequest request;
  *request.mutable_limits() = DrawTenantLimits();
  request.add_bindings()->set_principal(PrincipalOfTenant(name));
  Send(name, std::move(request));
}

void TenantOperator::Disturb(const TenantTimeline& tenant) {
  // More than a jump adds, as in a file from another cluster with a later clock.
  constexpr int64_t kHighRevision = 100'000'000'000'000;
  const uint64_t percent = random_.Below(100);
  if (percent < 15) {
    Send(tenant.name(), v1::DeleteTenantRequest());
  } else if (percent < 35) {
    v1::AlterTenantRequest request;
    *request.mutable_limits() = DrawTenantLimits();
    Send(tenant.name(), std::move(request));
  } else {
    const int64_t revision = tenant.newest().revision;
    v1::ImportTenantRequest request;
    request.set_import_id(random_.Next() | 1);
    request.mutable_begin()->set_replace(random_.OneIn(4, 5));
    // The second is like an older export of this tenant.
    request.mutable_begin()->set_revision(percent < 55   ? random_.Between(1, 1000)
                                          : percent < 80 ? revision - revision / 100
                                                         : revision + kHighRevision);
    Send(tenant.name(), std::move(request));
  }
}

void TenantOperator::ContinueImport(const TenantTimeline& tenant) {
  const PlainTenant& state = tenant.newest();
  const v1::ImportTenantRequest::Content file = FileOfImport(*state.settings);
  v1::ImportTenantRequest request;
  request.set_import_id(state.settings->import_id());
  if (std::ssize(state.leases) < file.leases_size()) {
    *request.mutable_content()->mutable_leases() = file.leases();
  }
  for (const v1::TenantKey& key : file.keys()) {
    if (!state.keys->contains(key.key()) && request.content().keys_size() < 2) {
      *request.mutable_content()->add_keys() = key;
    }
  }
  if (!request.has_content()) {
    request.mutable_finish()->set_key_count(file.keys_size());
    request.mutable_finish()->set_lease_count(file.leases_size());
  }
  Send(tenant.name(), std::move(request));
}

}  // namespace kvorum::sim
