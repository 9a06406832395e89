#include "tests/sim/kafka/sim_listener.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "server/base/check.h"
#include "tests/sim/checkers/checks.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {

SimListener::SimListener(World& world, SimProcess& process, Random random)
    : world_(world),
      process_(process),
      random_(random),
      front_({.cluster_id = world.options.cluster_id,
              .generation = world.generation,
              .node_id = process.machine().key().node_id},
             *this, *this) {}

void SimListener::OnCommit(publish::CommittedUpdate update) {
  facts_.emplace_back(update);
  process_.publisher().OnCommit(std::move(update));
}

void SimListener::OnImage(kafka::ImagePtr image) {
  facts_.emplace_back(kafka::ImageSummary(*image));
  process_.publisher().OnImage(std::move(image));
}

void SimListener::OnLeader(publish::LeaderView leader) {
  facts_.emplace_back(leader);
  process_.publisher().OnLeader(std::move(leader));
}

void SimListener::OnFreshness(publish::Freshness freshness) {
  facts_.emplace_back(freshness);
  process_.publisher().OnFreshness(freshness);
}

void SimListener::Flush() {
  if (!facts_.empty()) {
    Post([this, facts = std::exchange(facts_, {})]() mutable { front_.OnFacts(std::move(facts)); });
  }
}

kafka::ConnectionId SimListener::Accept() {
  const kafka::ConnectionId connection = ++last_connection_;
  connections_[connection] = nullptr;
  Post([this, connection] { front_.OnConnected(connection); });
  return connection;
}

void SimListener::Receive(kafka::ConnectionId connection, std::string frame, Reply reply) {
  const auto open = connections_.find(connection);
  if (open == connections_.end()) {
    return reply(std::nullopt);
  }
  KVORUM_CHECK(open->second == nullptr, "two requests on connection {}", connection);
  open->second = std::move(reply);
  Post([this, connection, frame = std::move(frame)] { front_.OnRequest(connection, frame); });
}

void SimListener::Disconnect(kafka::ConnectionId connection) {
  const auto closed = connections_.extract(connection);
  if (closed.empty()) {
    return;
  }
  if (closed.mapped() != nullptr) {
    closed.mapped()(std::nullopt);
  }
  Post([this, connection] { front_.OnClosed(connection); });
}

void SimListener::Die() {
  for (const auto& [connection, reply] : std::exchange(connections_, {})) {
    if (reply != nullptr) {
      reply(std::nullopt);
    }
  }
}

template <typename T>
kafka::Done<T> SimListener::OnThisLoop(kafka::Done<T> done) {
  return process_.Once<T>([this, done = std::move(done)](absl::StatusOr<T> reply) {
    Post([done, reply = std::move(reply)] { done(reply); });
  });
}

void SimListener::Execute(std::string_view /*api*/, controller::Command command,
                          RequestContext context, kafka::Done<controller::CommandReply> done) {
  process_.PostCommand(
      [this, command = std::move(command), context, done = OnThisLoop(std::move(done))](Now now) {
        process_.node().requests().HandleCommand(now, command, context, done);
      });
}

void SimListener::Report(std::string_view /*api*/, controller::BrokerReport report,
                         RequestContext context, kafka::Done<controller::BrokerReportReply> done) {
  process_.Post(
      [this, report = std::move(report), context, done = OnThisLoop(std::move(done))](Now now) {
        const auto& heartbeat = std::get<v1::HeartbeatRequest>(report);
        const auto& latest = process_.node().active_controller().latest();
        const Broker* known =
            latest == nullptr ? nullptr : latest->brokers().Find(BrokerId(heartbeat.broker_id()));
        if (known != nullptr && known->epoch.value() == heartbeat.broker_epoch()) {
          world_.checks->OnBrokerContact(process_, heartbeat.broker_id(),
                                         heartbeat.want_fence() || heartbeat.want_shutdown());
        }
        process_.node().requests().HandleBrokerReport(now, report, context, done);
      });
}

void SimListener::DescribeQuorum(std::string_view /*api*/,
                                 kafka::Done<v1::DescribeQuorumResponse> done) {
  process_.Post([this, done = OnThisLoop(std::move(done))](Now now) {
    process_.node().requests().HandleDescribeQuorum(now, {}, {}, done);
  });
}

void SimListener::ReadImage(std::string_view /*api*/, kafka::Done<kafka::ImagePtr> done) {
  process_.Post([this, done = OnThisLoop(std::move(done))](Now now) {
    process_.node().requests().HandleReadImage(now, done);
  });
}

void SimListener::ReadCommitted(OffsetAndEpoch from, size_t max_bytes,
                                publish::CommittedLog::ReadDone done) {
  world_.log.Hit(Mark::kKafkaLogLookup);
  process_.Post([this, from, max_bytes, done = std::move(done)](Now now) {
    process_.node().HandleReadCommitted(now, from, max_bytes, [this, done](auto updates) {
      Post([done, updates = std::move(updates)] { done(updates); });
    });
  });
}

void SimListener::NoteAlive(BrokerId broker) {
  world_.log.Hit(Mark::kKafkaSessionExtended);
  process_.Post(
      [this, broker](Now now) { process_.node().requests().HandleBrokerAlive(now, broker); });
}

Now SimListener::now() const { return process_.LocalNow(); }

void SimListener::Send(kafka::ConnectionId connection, kafka::Outgoing response) {
  if (const auto open = connections_.find(connection); open != connections_.end()) {
    KVORUM_CHECK(open->second != nullptr, "invariant 40 Bounded: {} answers a Kafka request twice",
                 process_.id());
    std::exchange(open->second, nullptr)(response.ToString());
  }
}

void SimListener::Close(kafka::ConnectionId connection, std::string_view reason) {
  world_.log.Line("{} closes Kafka connection {}: {}", process_.id(), connection, reason);
  Disconnect(connection);
}

void SimListener::Warn(kafka::ConnectionId connection, std::string_view problem) {
  world_.log.Line("{} warns about Kafka connection {}: {}", process_.id(), connection, problem);
}

void SimListener::Encode(std::function<std::string()> work, std::function<void(std::string)> done) {
  PostAfter(std::chrono::milliseconds(LogUniform(random_, 1, 1000)),
            [work = std::move(work), done = std::move(done)] { done(work()); });
}

void SimListener::TryPort(const std::string& host, uint16_t /*port*/,
                          std::function<void(PortState)> done) {
  PortState state = PortState::kUnknown;
  const auto broker = world_.listening_brokers.find(host);
  if (broker != world_.listening_brokers.end() &&
      !world_.IsCut(broker->second, process_.id().node)) {
    world_.log.Hit(Mark::kKafkaProbeAccepted);
    state = PortState::kOpen;
  }
  PostAfter(world_.network_faults.max_delay, [done = std::move(done), state] { done(state); });
}

void SimListener::Post(std::function<void()> task) {
  tasks_.push_back(std::move(task));
  ScheduleTurnAt(world_.queue.now() + DrawBetween(random_, {}, world_.options.max_turn_delay));
}

void SimListener::PostAfter(Duration delay, std::function<void()> task) {
  world_.queue.After(delay, [&world = world_, id = process_.id(), task = std::move(task)] {
    if (SimProcess* process = world.FindProcess(id)) {
      process->kafka_listener().Post(task);
    }
  });
}

void SimListener::PauseUntil(TimePoint when) {
  paused_until_ = when;
  next_turn_ = kNever;
  ScheduleTurnAt(when);
}

void SimListener::ScheduleTurnAt(TimePoint when) {
  when = std::max({when, paused_until_, world_.queue.now()});
  if (when >= next_turn_) {
    return;
  }
  next_turn_ = when;
  world_.queue.At(when, [&world = world_, id = process_.id(), generation = ++turn_generation_] {
    SimProcess* process = world.FindProcess(id);
    if (process != nullptr && process->kafka_listener().turn_generation_ == generation) {
      process->kafka_listener().RunTurn();
    }
  });
}

void SimListener::RunTurn() {
  next_turn_ = kNever;
  if (process_.has_failed()) {
    return;
  }
  for (int left = world_.options.max_turn_events; left > 0 && !tasks_.empty(); --left) {
    const std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    task();
  }
  if (front_.NextDeadline() <= now().now) {
    front_.OnTimer();
  }
  world_.log.MixNow();
  if (!tasks_.empty()) {
    ScheduleTurnAt(world_.queue.now());
  }
  if (front_.NextDeadline() != kNever) {
    ScheduleTurnAt(process_.machine().clock().ToReal(front_.NextDeadline()));
  }
}

}  // namespace kvorum::sim
