#include <map>
#include <utility>

#include "client/common/scram/scram.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/front/item_batch.h"
#include "server/kafka/view/names.h"
#include "server/metadata/credentials/credentials_commands.h"
#include "server/metadata/quotas/quotas_commands.h"

namespace kvorum::kafka {
namespace {

// Without an authorizer, Kafka's controllers refuse the ACL requests too.
Error SecurityDisabled() { return {kSecurityDisabled, "authorization is off on the controllers"}; }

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

// All changes of one user are one item. The command reports users in the order in which they first
// appear, deletions before upsertions, so those with deletions are added first.
void Handle(const ExchangePtr<AlterUserScramCredentialsRequest>& call) {
  struct Changes {
    std::vector<const AlterUserScramCredentialsRequest::Deletion*> deletions;
    std::vector<const AlterUserScramCredentialsRequest::Upsertion*> upsertions;
  };
  std::map<std::string_view, Changes> users;
  for (const auto& deletion : call->request.deletions) {
    users[deletion.user].deletions.push_back(&deletion);
  }
  for (const auto& upsertion : call->request.upsertions) {
    users[upsertion.user].upsertions.push_back(&upsertion);
  }
  ItemBatch batch(call, AdminCommand<v1::AlterUserScramCredentialsRequest>(*call),
                  kMaxCredentialsPerRequest);
  call->response.results.reserve(users.size());
  for (const bool with_deletions : {true, false}) {
    for (const auto& [user, changes] : users) {
      if (changes.deletions.empty() == with_deletions) {
        continue;
      }
      auto& out = call->response.results.emplace_back(
          AlterUserScramCredentialsResponse::Result{.user = std::string(user)});
      auto& command = batch.AddFor(out, changes.deletions.size() + changes.upsertions.size());
      for (const auto* deletion : changes.deletions) {
        auto& added = *command.add_deletions();
        added.set_user(deletion->user);
        added.set_mechanism(static_cast<v1::ScramMechanism>(deletion->mechanism));
      }
      for (const auto* upsertion : changes.upsertions) {
        FillUpsertion(*upsertion, *command.add_upsertions());
      }
    }
  }
  RunAndFinish(batch, call);
}

void Handle(const ExchangePtr<CreateAclsRequest>& call) {
  call->response.results.resize(call->request.acls.size());
  for (CreateAclsResponse::Result& result : call->response.results) {
    SecurityDisabled().CopyTo(result);
  }
  call->Finish();
}

void Handle(const ExchangePtr<DeleteAclsRequest>& call) {
  call->response.results.resize(call->request.filters.size());
  for (DeleteAclsResponse::Result& result : call->response.results) {
    SecurityDisabled().CopyTo(result);
  }
  call->Finish();
}

void Handle(const ExchangePtr<DescribeAclsRequest>& call) {
  SecurityDisabled().CopyTo(call->response);
  call->Finish();
}

}  // namespace kvorum::kafka
