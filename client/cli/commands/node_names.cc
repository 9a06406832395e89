#include "client/cli/commands/node_names.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <chrono>
#include <vector>

#include "client/cli/input.h"

namespace kvorum::client::cli {

std::string ValidateBrokerArgument(const std::string& text) {
  const bool is_number = text.find_first_not_of("+-0123456789") == std::string::npos;
  return !is_number || ParseId(text).has_value()
             ? ""
             : fmt::format("{} is neither a broker id from 0 to 2147483647 nor a node's name",
                           text);
}

ExitCode ResolveBroker(const CommandContext& context, const std::string& text, int32_t& id) {
  if (const std::optional<int32_t> number = ParseId(text)) {
    id = *number;
    return ExitCode::kOk;
  }
  const Result<v1::ListBrokersResponse> answer = ListBrokers(context, kMaxListLimit);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  std::vector<int32_t> ids;
  for (const v1::BrokerInfo& broker : answer->brokers()) {
    if (broker.name() == text) {
      ids.push_back(broker.broker_id());
    }
  }
  if (ids.empty()) {
    return context.Refuse(
        fmt::format("no node has the name '{}'; see 'kvorumctl broker list'", PlainText(text)));
  }
  if (ids.size() > 1) {
    return context.Refuse(fmt::format("several nodes have the name '{}'; use one of their ids: {}",
                                      PlainText(text), fmt::join(ids, ", ")));
  }
  id = ids.front();
  return ExitCode::kOk;
}

Result<v1::BrokerInfo> AwaitNoClaims(const CommandContext& context, int32_t id) {
  constexpr std::chrono::milliseconds kInterval{100};
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  v1::GetBrokerRequest request;
  request.set_broker_id(id);
  while (true) {
    const Result<v1::GetBrokerResponse> answer = context.client->GetBroker(request);
    if (!answer.ok() && answer.error().reason == v1::BROKER_ID_NOT_REGISTERED) {
      return v1::BrokerInfo();
    }
    if (!answer.ok()) {
      return answer.error();
    }
    if (answer->broker().claim_count() == 0 || std::chrono::steady_clock::now() >= deadline) {
      return answer->broker();
    }
    context.endpoints->Pause(std::chrono::steady_clock::now() + kInterval);
  }
}

}  // namespace kvorum::client::cli
