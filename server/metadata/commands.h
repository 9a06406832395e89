#pragma once

// Every Execute and Query overload, and the requests they answer.
#include <utility>
#include <variant>

#include "server/metadata/acls/acls_commands.h"
#include "server/metadata/brokers/brokers_commands.h"
#include "server/metadata/configs/configs_commands.h"
#include "server/metadata/credentials/credentials_commands.h"
#include "server/metadata/entries/entries_commands.h"
#include "server/metadata/features/features_commands.h"
#include "server/metadata/producer_ids/producer_ids_commands.h"
#include "server/metadata/quotas/quotas_commands.h"
#include "server/metadata/sessions/sessions_commands.h"
#include "server/metadata/topics/topics_commands.h"
#include "server/metadata/transactions/transactions_commands.h"

namespace kvorum {

// Every request that changes the metadata, as it came off the wire: those with an Execute.
using CommandRequest =
    std::variant<v1::PutEntryRequest, v1::DeleteEntryRequest, v1::RegisterBrokerRequest,
                 v1::UnregisterBrokerRequest, v1::CreateTopicsRequest, v1::DeleteTopicsRequest,
                 v1::CreatePartitionsRequest, v1::AlterPartitionRequest, v1::AlterConfigsRequest,
                 v1::AlterClientQuotasRequest, v1::CreateAclsRequest, v1::DeleteAclsRequest,
                 v1::AlterUserScramCredentialsRequest, v1::UpdateFeaturesRequest,
                 v1::AllocateProducerIdsRequest, v1::DrainBrokerRequest, v1::UndrainBrokerRequest,
                 v1::ElectLeadersRequest, v1::AlterPartitionReassignmentsRequest, v1::CommitRequest,
                 v1::OpenSessionRequest, v1::CloseSessionRequest>;

// Every request that reads it: those with a Query.
using QueryRequest = std::variant<
    v1::GetEntryRequest, v1::ListEntriesRequest, v1::ListBrokersRequest, v1::ListTopicsRequest,
    v1::GetTopicRequest, v1::DescribeConfigsRequest, v1::DescribeClientQuotasRequest,
    v1::DescribeAclsRequest, v1::DescribeUserScramCredentialsRequest, v1::DescribeFeaturesRequest,
    v1::ListEntryNamespacesRequest, v1::GetBrokerRequest, v1::DescribePartitionsRequest,
    v1::ListPartitionReassignmentsRequest, v1::ListSessionsRequest>;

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
