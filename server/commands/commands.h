#pragma once

// Every Execute and Query overload, and the requests they answer.
#include <utility>
#include <variant>

#include "kvorum/v1/schema_lists.h"
#include "server/commands/acls/acls_commands.h"
#include "server/commands/acls/blocks_commands.h"
#include "server/commands/balance/balance_commands.h"
#include "server/commands/brokers/brokers_commands.h"
#include "server/commands/claims/claims_commands.h"
#include "server/commands/configs/configs_commands.h"
#include "server/commands/credentials/credentials_commands.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/entries/entry_expiry.h"
#include "server/commands/entries/entry_limits.h"
#include "server/commands/entries/entry_queries.h"
#include "server/commands/entries/entry_ranges.h"
#include "server/commands/entries/entry_update.h"
#include "server/commands/features/features_commands.h"
#include "server/commands/kafka/kafka_commands.h"
#include "server/commands/policies/policies_commands.h"
#include "server/commands/producer_ids/producer_ids_commands.h"
#include "server/commands/quotas/quotas_commands.h"
#include "server/commands/sessions/sessions_commands.h"
#include "server/commands/tenants/tenant_past.h"
#include "server/commands/tenants/tenant_reads.h"
#include "server/commands/tenants/tenants_commands.h"
#include "server/commands/topics/topics_commands.h"
#include "server/commands/transactions/transactions_commands.h"

namespace kvorum {

// Every request that changes the metadata, as it came off the wire: those with an Execute.
using CommandRequest =
    std::variant<v1::PutEntryRequest, v1::DeleteEntryRequest, v1::RegisterBrokerRequest,
                 v1::UnregisterBrokerRequest, v1::CreateTopicsRequest, v1::DeleteTopicsRequest,
                 v1::CreatePartitionsRequest, v1::AlterPartitionRequest, v1::AlterConfigsRequest,
                 v1::AlterClientQuotasRequest, v1::CreateAclsRequest, v1::DeleteAclsRequest,
                 v1::BlockPrincipalRequest, v1::UnblockPrincipalRequest,
                 v1::AlterUserScramCredentialsRequest, v1::UpdateFeaturesRequest,
                 v1::AllocateProducerIdsRequest, v1::DrainBrokerRequest, v1::UndrainBrokerRequest,
                 v1::ElectLeadersRequest, v1::AlterPartitionReassignmentsRequest, v1::CommitRequest,
                 v1::OpenSessionRequest, v1::CloseSessionRequest, v1::EnableKafkaRequest,
                 v1::ResumeKafkaRequest, v1::HandBackRequest, v1::SetPolicyRequest,
                 v1::DeletePolicyRequest, v1::AlterBalanceRequest, v1::AssignReplicasToDirsRequest,
                 v1::ClaimPartitionsRequest, v1::PutExpiringEntryRequest, v1::DeleteEntriesRequest,
                 v1::AlterEntryLimitsRequest, v1::UpdateEntryRequest, v1::CreateTenantRequest,
                 v1::AlterTenantRequest, v1::DeleteTenantRequest, v1::ImportTenantRequest,
                 v1::UndoTenantRequest>;

// The commands that a transaction cannot hold.
using NoOperation =
    std::variant<v1::BlockPrincipalRequest, v1::UnblockPrincipalRequest, v1::RegisterBrokerRequest,
                 v1::AlterPartitionRequest, v1::AllocateProducerIdsRequest, v1::OpenSessionRequest,
                 v1::CloseSessionRequest, v1::EnableKafkaRequest, v1::ResumeKafkaRequest,
                 v1::HandBackRequest, v1::SetPolicyRequest, v1::DeletePolicyRequest,
                 v1::AlterBalanceRequest, v1::AssignReplicasToDirsRequest, v1::CommitRequest,
                 v1::ClaimPartitionsRequest, v1::AlterEntryLimitsRequest, v1::CreateTenantRequest,
                 v1::AlterTenantRequest, v1::DeleteTenantRequest, v1::ImportTenantRequest,
                 v1::UndoTenantRequest>;
static_assert(std::variant_size_v<CommandRequest> ==
                  std::variant_size_v<std::variant<KVORUM_OPERATIONS>> +
                      std::variant_size_v<NoOperation>,
              "a command is an Operation in protos/kvorum/v1/metadata.proto, or a NoOperation");

// Every request that reads it: those with a Query.
using QueryRequest =
    std::variant<v1::GetEntryRequest, v1::ListEntriesRequest, v1::ListBrokersRequest,
                 v1::ListTopicsRequest, v1::GetTopicRequest, v1::DescribeConfigsRequest,
                 v1::DescribeClientQuotasRequest, v1::DescribeAclsRequest, v1::ListBlocksRequest,
                 v1::DescribeUserScramCredentialsRequest, v1::DescribeFeaturesRequest,
                 v1::ListEntryNamespacesRequest, v1::GetBrokerRequest,
                 v1::DescribePartitionsRequest, v1::ListPartitionReassignmentsRequest,
                 v1::ListSessionsRequest, v1::ListPoliciesRequest, v1::CheckPoliciesRequest,
                 v1::DescribeKafkaRequest, v1::GetEntriesRequest, v1::ListTenantsRequest,
                 v1::ReadTenantRequest, v1::ListTenantChangesRequest>;

// Their answers, in the same order. These are declared for their types only.
template <typename... Requests>
auto ExecuteAny(const std::variant<Requests...>&)
    -> std::variant<decltype(Execute(std::declval<const CommandContext&>(),
                                     std::declval<const Requests&>())
                                 ->response)...>;
template <typename... Requests>
auto QueryAny(const std::variant<Requests...>&)
    -> std::variant<typename decltype(Query(std::declval<const QueryContext&>(),
                                            std::declval<const Requests&>()))::value_type...>;
using CommandResponse = decltype(ExecuteAny(std::declval<CommandRequest>()));
using QueryResponse = decltype(QueryAny(std::declval<QueryRequest>()));

}  // namespace kvorum
