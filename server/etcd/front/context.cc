#include "server/etcd/front/context.h"

namespace kvorum::etcd {

Context::Context(FrontConfig config, Backend& backend, Host& loop, Random generator)
    : host(loop),
      random(generator),
      member{.config = std::move(config)},
      call_budget({"etcd_calls", "calls of the etcd listener", 100'000, member.config.budget_bytes},
                  member.config.budgets),
      response_budget({"etcd_responses", "unsent responses of the etcd listener",
                       Budget::kUnlimited, member.config.budget_bytes},
                      member.config.budgets),
      watch_budget(
          {"etcd_watches", "watches of the etcd listener", 1'000'000, member.config.budget_bytes},
          member.config.budgets),
      login_budget({"etcd_admissions", "calls of the etcd listener without a tenant", 100'000,
                    size_t{32} << 20},
                   member.config.budgets),
      snapshot_budget({"etcd_snapshots", "downloads of a tenant's snapshot", 4},
                      member.config.budgets),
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

void Context::EndTurn() {
  if (scheduler.Run(host)) {
    RequestTurnEnd();
  }
  leases.Flush();
  reads.Flush();
  writes.Flush();
}

}  // namespace kvorum::etcd
