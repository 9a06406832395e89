#include "server/etcd/front/context.h"

namespace kvorum::etcd {

Context::Context(SharedContext& of_member, Backend& backend, Host& loop, Random generator)
    : shared(of_member),
      host(loop),
      random(generator),
      member{.config = shared.config},
      scheduler(member.config.slice),
      writes(backend),
      reads(BarrierKind::kRead, backend, loop),
      leases(BarrierKind::kLeases, backend, loop) {}

void Context::RequestTurnEnd() {
  if (!std::exchange(is_turn_end_posted_, true)) {
    host.Post([this] {
      is_turn_end_posted_ = false;
      EndTurn();
    });
  }
}

void Context::Charge(TenantId tenant, const tenants::Account::Source& source, const Traffic& used) {
  if (tenant != kNoTenant && used.work > kNoWork) {
    traffic.AccountOf(tenant).Charge(source, used);
    counters[tenant].traffic += used;
  }
}

void Context::EndTurn() {
  if (scheduler.Run(host)) {
    RequestTurnEnd();
  }
  leases.Flush();
  reads.Flush();
  writes.Flush();
}

}  // namespace kvorum::etcd
