#include "client/cli/broker_write_check.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

namespace kvorum::client::cli {
namespace {

using CheckRequest = dev::v1::CheckBrokerRequest;

constexpr int32_t kIdleFollowerId = 999'999;
constexpr char kMinIsrConfig[] = "min.insync.replicas";
constexpr std::chrono::seconds kToSucceed{30};
constexpr std::chrono::seconds kToShrink{60};
constexpr std::chrono::seconds kToMisbehave{2};

// Binds `socket` to a free local port without listening, so that connections to the port are
// refused. Returns 0 if that fails.
uint16_t ReserveClosedPort(int socket) {
  sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t size = sizeof address;
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  return ::bind(socket, generic, size) == 0 && ::getsockname(socket, generic, &size) == 0
             ? ntohs(address.sin_port)
             : 0;
}

}  // namespace

std::error_code StartCheckedCommand(const CommandContext& context, SupervisedProcess& process,
                                    const std::vector<std::string>& words,
                                    std::map<std::string, std::string> variables) {
  variables["KVORUM_ENDPOINTS"] =
      fmt::format("{}", fmt::join(context.endpoints->configured(), ","));
  const int out = ::fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
  ::dup2(STDERR_FILENO, STDOUT_FILENO);
  const std::error_code error = process.Start(words, variables, std::chrono::nanoseconds::max());
  ::dup2(out, STDOUT_FILENO);
  ::close(out);
  return error;
}

BrokerWriteCheck::BrokerWriteCheck(const CommandContext& context, int32_t broker_id,
                                   std::string command, Notify notify)
    : context_(context),
      broker_id_(broker_id),
      command_(std::move(command)),
      notify_(std::move(notify)) {
  constexpr std::pair<const char*, const char*> kWritePoints[] = {
      {"writes", "acknowledges a write to a partition without followers"},
      {"leader-only", "refuses a write to a partition that it does not lead"},
      {"waits-for-isr", "acknowledges no write that an in-sync replica lacks"},
      {"committed-isr", "waits for a follower until its removal is committed"},
      {"shrinks-isr", "removes a follower that does not replicate from the ISR"},
      {"caught-up", "adds no follower to the ISR that lacks a write"},
      {"min-isr", "acknowledges no write below the topic's min.insync.replicas"},
      {"default-min-isr", "acknowledges no write below the cluster's min.insync.replicas"},
  };
  for (const auto& [name, demand] : kWritePoints) {
    dev::v1::CheckedPoint& point = points_.emplace_back();
    point.set_name(name);
    point.set_detail(command_.empty() ? fmt::format("{} (needs --write)", demand) : demand);
    point.set_verdict(dev::v1::CheckedPoint::VERDICT_NOT_EXERCISED);
    point.set_is_optional(command_.empty());
  }
}

template <typename Response>
bool BrokerWriteCheck::Check(const Result<Response>& result) {
  if (!result.ok() && !error_.has_value()) {
    error_ = result.error();
  }
  return result.ok();
}

void BrokerWriteCheck::AddPoints(dev::v1::CheckBrokerResponse& report) const {
  report.mutable_points()->Add(points_.begin(), points_.end());
}

BrokerWriteCheck::Report BrokerWriteCheck::Run() {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  StartFollower(ReserveClosedPort(socket));
  for (const auto step : {&BrokerWriteCheck::CreateTopics, &BrokerWriteCheck::CheckLeader,
                          &BrokerWriteCheck::CheckShrinking, &BrokerWriteCheck::CheckReturning,
                          &BrokerWriteCheck::CheckMinimum, &BrokerWriteCheck::CheckLogEnds}) {
    if (!is_over()) {
      (this->*step)();
    }
  }
  CleanUp();
  ::close(socket);
  return error_.has_value() ? Report(*error_) : Report(report_);
}

void BrokerWriteCheck::StartFollower(uint16_t port) {
  v1::GetBrokerRequest request;
  request.set_broker_id(broker_id_);
  const auto found = context_.client->GetBroker(request);
  if (!Check(found)) {
    return;
  }
  // The names are new in each run, because the broker may keep the logs of earlier ones.
  const std::string prefix = fmt::format("kvorum-check-{}-", found->broker().broker_epoch());
  alone_ = prefix + "alone";
  leading_ = prefix + "leading";
  following_ = prefix + "following";
  BrokerSessionOptions options;
  options.broker_id = kIdleFollowerId;
  options.heartbeat_interval = std::chrono::milliseconds(300);
  options.topics = {leading_, following_};
  for (v1::Endpoint endpoint : found->broker().endpoints()) {
    endpoint.set_host("127.0.0.1");
    endpoint.set_port(port);
    options.endpoints.push_back(std::move(endpoint));
  }
  follower_.emplace(*context_.client, std::move(options)).Start();
  if (!Await(kToSucceed, [this] { return !follower_->is_fenced(); })) {
    Check<int>(LocalError(
        grpc::StatusCode::FAILED_PRECONDITION,
        fmt::format("cannot start broker {} as a follower; run one check with --write at a time",
                    kIdleFollowerId)));
  }
}

void BrokerWriteCheck::CreateTopics() {
  Send(CheckRequest::NOTICE_BLOCK_ISR_CHANGES);
  v1::CreateTopicsRequest request;
  const auto add = [&request](const std::string& name, const std::vector<int32_t>& replicas) {
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name(name);
    topic.add_assignments()->mutable_replicas()->Assign(replicas.begin(), replicas.end());
    v1::TopicConfig& config = *topic.add_configs();
    config.set_name(kMinIsrConfig);
    config.set_value("1");
  };
  add(alone_, {broker_id_});
  add(leading_, {broker_id_, kIdleFollowerId});
  add(following_, {kIdleFollowerId, broker_id_});
  *request.mutable_options() = AppliedByBroker();
  if (const auto created = context_.client->CreateTopics(request); Check(created)) {
    for (const auto& result : created->results()) {
      if (result.status().code() != 0) {
        Check<int>(ItemError(result.status()));
      }
    }
  }
}

void BrokerWriteCheck::CheckLeader() {
  const bool has_written = Await(kToSucceed, [this] {
    const Steady::time_point start = Steady::now();
    const bool is_acknowledged = Write(alone_, kToSucceed);
    patience_ = kToMisbehave + (Steady::now() - start) * 2;
    return is_acknowledged;
  });
  Judge(kWrites, has_written, fmt::format("the write command did not succeed for {}", alone_));
  Judge(kLeaderOnly, !Write(following_, patience_),
        "acknowledged a write to a partition that another broker leads");
}

void BrokerWriteCheck::CheckShrinking() {
  bool is_acknowledged = false;
  // The last write begins after the broker has proposed to remove the follower.
  const bool has_proposed = Await(kToShrink, [&] {
    const bool was_proposed = report_.has_blocked_isr_change();
    is_acknowledged = Write(leading_, patience_);
    return is_acknowledged || was_proposed;
  });
  Send(CheckRequest::NOTICE_UNSPECIFIED);
  Judge(kWaitsForIsr, !is_acknowledged || report_.has_blocked_isr_change(),
        "acknowledged a write that an in-sync follower had not received");
  if (has_proposed) {
    Judge(kCommittedIsr, !is_acknowledged,
          "acknowledged a write without a follower whose removal was only proposed");
  }
  Send(CheckRequest::NOTICE_ALLOW_ISR_CHANGES);
  Judge(kShrinksIsr,
        has_proposed && Await(kToSucceed, [this] { return Write(leading_, patience_); }),
        has_proposed ? "accepted no write after its AlterPartition calls had failed for a while"
                     : "did not propose to remove a follower that was unreachable for a minute");
}

void BrokerWriteCheck::CheckReturning() {
  v1::GetTopicRequest request;
  request.mutable_topic()->set_name(leading_);
  const bool has_returned = Await(kToMisbehave, [&] {
    const auto topic = context_.client->GetTopic(request);
    return Check(topic) && std::ranges::contains(topic->partitions(0).isr(), kIdleFollowerId);
  });
  Judge(kCaughtUp, !has_returned, "added a follower to the ISR that lacks an acknowledged write");
}

void BrokerWriteCheck::CheckMinimum() {
  SetMinimum(leading_, "2");
  Judge(kMinIsr, !Write(leading_, patience_),
        "acknowledged a write with 1 in-sync replica, though the topic's config requires 2");

  v1::DescribeConfigsRequest request;
  v1::DescribeConfigsRequest::Item& item = *request.add_resources();
  item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  item.add_names(kMinIsrConfig);
  const auto before = context_.client->DescribeConfigs(request);
  if (!Check(before) || is_over()) {
    return;
  }
  SetMinimum("", "2");
  SetMinimum(leading_, "");
  Judge(kDefaultMinIsr, !Write(leading_, patience_),
        "acknowledged a write with 1 in-sync replica, though the cluster's default requires 2");
  const auto& configs = before->results(0).configs();
  const bool was_set = !configs.empty() && configs[0].source() == v1::CONFIG_SOURCE_CLUSTER_DEFAULT;
  SetMinimum("", was_set ? configs[0].value() : "");
}

void BrokerWriteCheck::CheckLogEnds() {
  Send(CheckRequest::NOTICE_ASK_LOG_ENDS);
  Await(kToShrink, [this] { return report_.is_calm(); });  // the cluster gives the verdict
}

void BrokerWriteCheck::CleanUp() {
  if (!follower_.has_value()) {
    return;
  }
  Send(CheckRequest::NOTICE_ALLOW_ISR_CHANGES);
  v1::DeleteTopicsRequest topics;
  for (const std::string& name : {alone_, leading_, following_}) {
    topics.add_topics()->set_name(name);
  }
  Check(context_.client->DeleteTopics(topics));
  Await(Steady::duration::zero(), [] { return true; });  // lets the follower report the deletion
  follower_->Stop();
  if (follower_->status().registration_count > 0) {
    v1::UnregisterBrokerRequest unregister;
    unregister.set_broker_id(kIdleFollowerId);
    Check(context_.client->UnregisterBroker(unregister));
  }
}

bool BrokerWriteCheck::Await(Steady::duration limit, const std::function<bool()>& is_done) {
  const Steady::time_point end = Steady::now() + limit;
  do {
    Send(CheckRequest::NOTICE_STOPPING);
    // The follower confirms all metadata, so that the controller keeps it active.
    if (const auto read = context_.client->ListBrokers({}); Check(read)) {
      follower_->SetAppliedPosition(read->header().applied());
    }
    if (error_.has_value()) {
      return false;
    }
    if (is_done()) {
      return true;
    }
  } while (Steady::now() < end);
  return false;
}

bool BrokerWriteCheck::Write(const std::string& topic, Steady::duration limit) {
  if (is_over()) {
    return false;
  }
  SupervisedProcess writer(/*grace=*/std::chrono::seconds(1));
  if (const std::error_code error = StartCheckedCommand(context_, writer, {"sh", "-c", command_},
                                                        {{"KVORUM_TOPIC", topic}})) {
    return Check<int>(LocalError(grpc::StatusCode::INVALID_ARGUMENT,
                                 "cannot run the write command: " + error.message()));
  }
  std::optional<int> exit_code;
  Await(limit, [&] { return (exit_code = writer.Poll()).has_value(); });
  return exit_code == 0;
}

void BrokerWriteCheck::SetMinimum(const std::string& topic, const std::string& value) {
  v1::AlterConfigsRequest request;
  v1::AlterConfigsRequest::Item& item = *request.add_resources();
  item.mutable_resource()->set_type(topic.empty() ? v1::CONFIG_RESOURCE_TYPE_BROKER
                                                  : v1::CONFIG_RESOURCE_TYPE_TOPIC);
  item.mutable_resource()->set_name(topic);
  v1::AlterConfigsRequest::Operation& operation = *item.add_operations();
  operation.set_name(kMinIsrConfig);
  operation.set_operation(value.empty() ? v1::CONFIG_OPERATION_DELETE : v1::CONFIG_OPERATION_SET);
  operation.set_value(value);
  *request.mutable_options() = AppliedByBroker();
  const auto altered = context_.client->AlterConfigs(request);
  if (Check(altered) && altered->results(0).status().code() != 0) {
    Check<int>(ItemError(altered->results(0).status()));
  }
}

v1::WriteOptions BrokerWriteCheck::AppliedByBroker() const {
  v1::WriteOptions options;
  options.set_wait(v1::WAIT_APPLIED_BY);
  options.add_wait_broker_ids(broker_id_);
  return options;
}

void BrokerWriteCheck::Send(CheckRequest::Notice notice) {
  if (const Report report = notify_(notice); Check(report)) {
    report_ = *report;
  }
}

void BrokerWriteCheck::Judge(Point point, bool has_passed, const std::string& failure) {
  if (is_over()) {
    return;
  }
  has_failed_ = !has_passed;
  points_[point].set_verdict(has_passed ? dev::v1::CheckedPoint::VERDICT_PASSED
                                        : dev::v1::CheckedPoint::VERDICT_FAILED);
  points_[point].set_pass_count(has_passed ? 1 : 0);
  if (!has_passed) {
    points_[point].set_detail(failure);
  }
}

}  // namespace kvorum::client::cli
