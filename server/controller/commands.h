#pragma once

#include <string>
#include <variant>

#include "kvorum/v1/broker.pb.h"
#include "server/commands/commands.h"

namespace kvorum::controller {

// What clients can ask for: every mutation, and every read of the metadata.
using Command = CommandRequest;
using CommandReply = CommandResponse;
using Query = QueryRequest;
using QueryReply = QueryResponse;

// What brokers say all the time: soft state first, records only when something changes.
using BrokerReport = std::variant<v1::HeartbeatRequest, v1::AcknowledgeMetadataRequest>;
using BrokerReportReply = std::variant<v1::HeartbeatResponse, v1::AcknowledgeMetadataResponse>;

// The cluster that one of several kinds of requests is meant for; empty: not checked.
template <typename... Requests>
const std::string& ClusterIdOf(const std::variant<Requests...>& request) {
  return std::visit([](const auto& inner) -> const std::string& { return inner.cluster_id(); },
                    request);
}

}  // namespace kvorum::controller
