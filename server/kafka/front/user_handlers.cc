#include <utility>

#include "client/common/scram/scram.h"
#include "server/commands/credentials/credentials_commands.h"
#include "server/commands/quotas/quotas_commands.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/front/item_batch.h"
#include "server/kafka/view/names.h"

namespace kvorum::kafka {
namespace {

void FillQuotaItem(const AlterClientQuotasRequest::Entry& entry,
                   v1::AlterClientQuotasRequest::Item& item) {
  for (const QuotaEntityPart& part : entry.entity) {
    v1::QuotaEntity& entity = *item.add_entity();
    entity.set_type(FromKafka(kQuotaEntityTypes, part.type));
    if (part.name.has_value()) {
      entity.set_name(*part.name);
    }
  }
  for (const AlterClientQuotasRequest::Operation& operation : entry.operations) {
    v1::AlterClientQuotasRequest::Operation& change = *item.add_operations();
    change.set_key(operation.key);
    if (!operation.remove) {
      change.set_value(operation.value);
    }
  }
}

void FillUpsertion(const AlterUserScramCredentialsRequest::Upsertion& upsertion,
                   v1::AlterUserScramCredentialsRequest::Upsertion& out) {
  const auto mechanism = static_cast<v1::ScramMechanism>(upsertion.mechanism);
  ScramKeys keys = KeysOfSaltedPassword(mechanism, upsertion.salted_password.data);
  out.set_user(upsertion.user);
  out.set_mechanism(mechanism);
  out.set_iterations(upsertion.iterations);
  out.set_salt(upsertion.salt.data);
  out.set_stored_key(std::move(keys.stored_key));
  out.set_server_key(std::move(keys.server_key));
}

}  // namespace

void Handle(const ExchangePtr<AlterClientQuotasRequest>& call) {
  ItemBatch batch(call,
                  AdminCommand<v1::AlterClientQuotasRequest>(*call, call->request.validate_only),
                  kMaxQuotaEntitiesPerRequest);
  call->response.entries.reserve(call->request.entries.size());
  for (const AlterClientQuotasRequest::Entry& entry : call->request.entries) {
    auto& out = call->response.entries.emplace_back(
        AlterClientQuotasResponse::Entry{.entity = entry.entity});
    FillQuotaItem(entry, *batch.AddFor(out).add_entities());
  }
  RunAndFinish(batch, call);
}

// As in KRaft, a request can change only one credential of each user.
void Handle(const ExchangePtr<AlterUserScramCredentialsRequest>& call) {
  const AlterUserScramCredentialsRequest& request = call->request;
  ItemBatch batch(call, AdminCommand<v1::AlterUserScramCredentialsRequest>(*call),
                  kMaxCredentialsPerRequest / 2);
  Mentions<std::string_view> users;
  for (const auto& deletion : request.deletions) {
    users.Add(deletion.user);
  }
  for (const auto& upsertion : request.upsertions) {
    users.Add(upsertion.user);
  }
  call->response.results.reserve(users.size());
  // The first change of a repeated user is passed twice. The command then reports a fault in that
  // change before the repetition, as KRaft does.
  const auto add = [&](const std::string& user, const auto& fill) {
    if (const int count = users.Take(user); count > 0) {
      auto& command = batch.AddFor(call->response.results.emplace_back(
          AlterUserScramCredentialsResponse::Result{.user = user}));
      fill(command);
      if (count > 1) {
        fill(command);
      }
    }
  };
  // The command reports its deletions first.
  for (const auto& deletion : request.deletions) {
    add(deletion.user, [&deletion](auto& command) {
      auto& added = *command.add_deletions();
      added.set_user(deletion.user);
      added.set_mechanism(static_cast<v1::ScramMechanism>(deletion.mechanism));
    });
  }
  for (const auto& upsertion : request.upsertions) {
    add(upsertion.user,
        [&upsertion](auto& command) { FillUpsertion(upsertion, *command.add_upsertions()); });
  }
  RunAndFinish(batch, call);
}

}  // namespace kvorum::kafka
