#include "server/commands/policies/policies_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/common/paging.h"
#include "server/commands/policies/policy_validation.h"
#include "server/commands/policies/violations.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

constexpr int kMaxViolationsOfTopic = 100;
// Bounds the time for one page. Each topic, partition and applied policy counts as 1.
constexpr size_t kMaxPolicyWorkPerPage = 20'000;

absl::StatusOr<const TopicPolicy*> ResolvePolicy(const MetadataImage& image,
                                                 std::string_view name) {
  if (name.empty()) {
    return InvalidRequest("the policy name is empty; name a policy");
  }
  if (const TopicPolicy* policy = image.policies().Find(name)) {
    return policy;
  }
  return MakeError(ErrorReason::RESOURCE_NOT_FOUND,
                   fmt::format("policy {} does not exist", ShownText(name)));
}

v1::CheckPoliciesResponse::Topic CheckTopic(const PoliciesImage& policies, const Topic& topic,
                                            const ConfigOverlay& configs, size_t& work) {
  TopicFacts facts{topic, configs, topic.partition_count(), kMaxReplicas, 0};
  for (const auto& [index, partition] : topic.partitions) {
    ++work;
    const size_t replicas = TargetReplicaCount(partition);
    facts.fewest_replicas = std::min(facts.fewest_replicas, replicas);
    facts.most_replicas = std::max(facts.most_replicas, replicas);
  }
  v1::CheckPoliciesResponse::Topic result;
  result.set_name(*topic.name);
  for (const TopicPolicy* policy : policies.Selecting(*topic.name)) {
    ++work;
    const int64_t* total = policies.totals.Find(std::string_view(policy->name()));
    for (const Violation& found : FindViolations(*policy, facts, total == nullptr ? 0 : *total)) {
      if (result.violations_size() < kMaxViolationsOfTopic) {
        auto& violation = *result.add_violations();
        violation.set_policy(policy->name());
        violation.set_message(found.message);
      }
    }
  }
  return result;
}

}  // namespace

absl::StatusOr<CommandResult<v1::SetPolicyResponse>> Execute(const CommandContext& context,
                                                             const v1::SetPolicyRequest& request) {
  const PoliciesImage& policies = context.image.policies();
  KVORUM_ASSIGN_OR_RETURN(TopicPolicy policy, NormalPolicy(request.policy(), policies));
  const TopicPolicy* stored = policies.Find(policy.name());
  if (stored == nullptr && policies.by_name.size() >= context.limits.max_policies) {
    return MakeError(
        ErrorReason::LIMIT_EXCEEDED,
        fmt::format("the cluster has {} policies, which is the limit; delete one first",
                    policies.by_name.size()));
  }
  CommandResult<v1::SetPolicyResponse> result;
  result.response.set_selected_topic_count(CountSelected(policy, context.image.topics()));
  if (stored == nullptr || stored->SerializeAsString() != policy.SerializeAsString()) {
    if (stored != nullptr) {
      *result.response.mutable_replaced() = *stored;
    }
    *result.records.emplace_back().mutable_topic_policy() = std::move(policy);
  }
  return result;
}

absl::StatusOr<CommandResult<v1::DeletePolicyResponse>> Execute(
    const CommandContext& context, const v1::DeletePolicyRequest& request) {
  KVORUM_RETURN_IF_ERROR(ResolvePolicy(context.image, request.name()).status());
  CommandResult<v1::DeletePolicyResponse> result;
  result.records.emplace_back().mutable_remove_topic_policy()->set_name(request.name());
  return result;
}

absl::StatusOr<v1::ListPoliciesResponse> Query(const QueryContext& context,
                                               const v1::ListPoliciesRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), "policies"));
  v1::ListPoliciesResponse response;
  if (!request.name().empty()) {
    KVORUM_ASSIGN_OR_RETURN(const TopicPolicy* policy,
                            ResolvePolicy(context.image, request.name()));
    *response.add_policies() = *policy;
    return response;
  }
  const auto& policies = context.image.policies().by_name;
  for (auto at = policies.upper_bound(std::string_view(page.after())); at != policies.end(); ++at) {
    if (!page.Admit(at->value->ByteSizeLong())) {
      *response.mutable_page() = page.Continue(response.policies().rbegin()->name());
      break;
    }
    *response.add_policies() = *at->value;
  }
  return response;
}

// The pages follow the topic ids, so that a token never reveals the name of a hidden topic.
absl::StatusOr<v1::CheckPoliciesResponse> Query(const QueryContext& context,
                                                const v1::CheckPoliciesRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(Page page, Page::Open(request.page(), "violations"));
  const auto& topics = context.image.topics().by_id;
  const ConfigOverlay configs(context.image);
  v1::CheckPoliciesResponse response;
  Uuid last = Uuid::Parse(page.after()).value_or(Uuid());
  size_t work = 0;
  for (auto at = topics.upper_bound(last); at != topics.end(); last = at->key, ++at, ++work) {
    const bool has_time = work < kMaxPolicyWorkPerPage;
    v1::CheckPoliciesResponse::Topic result;
    if (has_time && context.Shows(v1::ACL_OPERATION_DESCRIBE_CONFIGS, v1::ACL_RESOURCE_TYPE_TOPIC,
                                  *at->value.name)) {
      result = CheckTopic(context.image.policies(), at->value, configs, work);
    }
    if (!has_time || (!result.violations().empty() && !page.Admit(result.ByteSizeLong()))) {
      *response.mutable_page() = page.Continue(last.ToString());
      break;
    }
    if (!result.violations().empty()) {
      *response.add_topics() = std::move(result);
    }
  }
  return response;
}

}  // namespace kvorum
