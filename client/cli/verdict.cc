// Passes the controllers' answers to the health model, and formats its result.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>
#include <string>
#include <vector>

#include "client/cli/commands/quorum_report.h"
#include "client/cli/connection.h"
#include "client/cli/generations.h"
#include "client/common/health/health.h"
#include "client/common/health/process_health.h"

namespace kvorum::client::cli {
namespace {

health::Contact ContactFrom(const ControllerReply& word, int32_t newest_epoch) {
  using health::Contact;
  if (!word.answer.has_value()) {
    return {.result = word.is_empty            ? Contact::kEmpty
                      : word.silence == kHangs ? Contact::kHangs
                                               : Contact::kFails,
            .cause = word.silence,
            .process = word.stuck_node.value_or(v1::DescribeNodeResponse()).process()};
  }
  const v1::ResponseHeader& header = word.answer->header();
  return {.result = word.answer->quarantined() ? Contact::kQuarantined : Contact::kAnswers,
          .cause = "",
          .leader_id = header.leader_epoch() == newest_epoch ? header.leader_id() : -1,
          .process = word.answer->process(),
          .standby_id = word.answer->has_standby() ? std::optional(word.answer->standby().node_id())
                                                   : std::nullopt};
}

v1::HealthReport AssessSilence(const QuorumReport& report) {
  std::vector<std::string> states;
  bool all_are_empty = true;
  bool has_tls_trouble = false;
  for (const ControllerReply& word : report.controllers()) {
    all_are_empty = all_are_empty && word.is_empty;
    has_tls_trouble = has_tls_trouble || word.silence == kTlsFails;
    states.push_back(fmt::format("{} ({})", word.endpoint, word.silence));
  }
  const std::string asked = fmt::format("Asked {}.", fmt::join(states, ", "));
  if (all_are_empty && std::ranges::any_of(report.controllers(), &ControllerReply::has_brokers)) {
    return health::AssessWithoutView("Kafka brokers fetch from controllers that have no data",
                                     asked,
                                     "Check the mounts. If the data is lost, keep the brokers "
                                     "running and run `kvorumctl kafka recover`.");
  }
  if (std::ranges::any_of(report.controllers(), &ControllerReply::is_moving)) {
    return health::AssessWithoutView("the controllers are moving from or to KRaft", asked,
                                     "Follow the advice in the column PROBLEM.");
  }
  if (all_are_empty) {
    return health::AssessWithoutView(
        "no cluster yet", asked,
        "If the cluster already exists, check the mounts and add its other controllers to "
        "--endpoints. To create a new cluster, run `kvorumctl cluster init`.");
  }
  return health::AssessWithoutView("no controller answers", asked,
                                   has_tls_trouble
                                       ? "Run `kvorumctl tls check`."
                                       : "Start the controllers, or check --endpoints.");
}

std::string Headline(const QuorumReport& report, const v1::HealthReport& result) {
  if (report.newest() == nullptr) {
    return result.quorum().summary();
  }
  const std::string& state = result.quorum().state();
  const bool works = state == health::kHealthy || state == health::kDegraded;
  return fmt::format(
      "cluster {}: quorum {}{}; data plane {}", report.newest()->header().cluster_id(), state,
      works ? fmt::format(", fault tolerance {}", result.quorum().fault_tolerance()) : "",
      result.data_plane().state());
}

}  // namespace

v1::HealthReport QuorumReport::Assess() const {
  health::Contacts contacts;
  for (const ControllerReply& word : controllers_) {
    if (word.stuck_node.has_value()) {
      contacts[word.stuck_node->self().node_id()] = ContactFrom(word, /*newest_epoch=*/-1);
    }
  }
  if (newest_ == nullptr) {
    v1::HealthReport result = AssessSilence(*this);
    health::AssessProcesses({}, contacts, result);
    return result;
  }
  const Generations generations = CompareGenerations(controllers_);
  if (generations.kind == Generations::kRivals) {
    // Any other advice would take one side's view.
    return health::AssessWithoutView("The controllers do not share one history.",
                                     generations.problem, generations.fix,
                                     health::Kind::kOtherGeneration);
  }
  const int32_t epoch = newest_->header().leader_epoch();
  for (const v1::ReplicaStatus& voter : newest_->voters()) {
    if (const ControllerReply* word = Find(voter)) {
      contacts[voter.node_id()] = ContactFrom(*word, epoch);
    }
  }
  for (const ControllerReply& word : controllers_) {  // observers also know the leader
    if (word.answer.has_value()) {
      contacts[word.answer->header().node_id()] = ContactFrom(word, epoch);
    }
  }
  v1::HealthReport result = health::Assess(*newest_, contacts);
  if (generations.kind == Generations::kReplaced) {
    health::AddProblem(health::Kind::kOtherGeneration, health::Severity::kWarning,
                       generations.problem, generations.fix, result);
  }
  return result;
}

std::string Verdict(const QuorumReport& report) {
  const v1::HealthReport result = report.Assess();
  std::string text = Headline(report, result);
  if (!result.problems().empty()) {
    text += report.newest() == nullptr ? "." : ". " + result.quorum().summary();
  }
  for (const v1::HealthReport::Problem& problem : result.problems()) {
    text += fmt::format(" {} {}", problem.text(), problem.fix());
  }
  return PlainText(text);
}

std::string HealthText(const QuorumReport& report) {
  const v1::HealthReport result = report.Assess();
  std::string text = Format("{}\n", Headline(report, result));
  if (report.newest() != nullptr) {
    text += Format("Quorum:     {}\nData plane: {}\n", result.quorum().summary(),
                   result.data_plane().summary());
  }
  for (const v1::HealthReport::Problem& problem : result.problems()) {
    text += Format("{:<12}{}\n  Fix:      {}\n",
                   problem.severity() == "critical" ? "CRITICAL:" : "WARNING:", problem.text(),
                   problem.fix());
  }
  if (report.newest() != nullptr &&
      !report.newest()->data_plane().healing_lacks_sizes_of().empty()) {
    text += Format(
        "Note:       Healing is on, but the sizes of broker {} are unknown. Run `kvorumctl balance "
        "status` for the reason.\n",
        IdsText(report.newest()->data_plane().healing_lacks_sizes_of()));
  }
  return text;
}

}  // namespace kvorum::client::cli
