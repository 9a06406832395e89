#include "server/kafka/net/kafka_listener.h"

#include <fmt/format.h>
#include <pthread.h>

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <ctime>
#include <functional>
#include <map>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/heartbeat.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/base/worker_pool.h"
#include "server/kafka/front/front.h"
#include "server/kafka/net/absent_node.h"
#include "server/kafka/net/connection.h"
#include "server/kafka/net/node_backend.h"
#include "server/net/admission.h"
#include "server/net/connection_acceptor.h"
#include "server/net/listening_sockets.h"
#include "server/net/tcp_probes.h"
#include "server/runtime/clock.h"
#include "server/runtime/lane_queue.h"
#include "server/security/certificate_owner.h"
#include "server/security/secure_bytes.h"

namespace kvorum::kafka {
namespace {

constexpr Duration kUpkeepInterval = kHeartbeatInterval;  // it also wakes an idle loop
constexpr Duration kLogInterval = std::chrono::seconds(10);
// More problems within one log interval are counted in a single line.
constexpr int64_t kMaxLogLines = 200;

// An IPv4 client of an IPv6 socket gets its IPv4 form, as on a broker.
std::string AddressOf(const asio::ip::address& address) {
  return address.is_v6() && address.to_v6().is_v4_mapped()
             ? asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6()).to_string()
             : address.to_string();
}

net::Admission::Options AdmissionOptionsOf(const KafkaListener::Options& options) {
  return {
      .label = "kafka",
      .title = "Kafka",
      .max_connections = options.max_connections,
      .max_connections_setting = "kafka-max-connections",
      .needs_login = options.security.needs_login(),
      .rechecks_certificates = options.security.kafka.rechecks_certificates,
      .tls = {.listener = "kafka-listener",
              .folder = options.certificates,
              .clients = options.security.kafka.client_certificates,
              .plaintext_error =
                  "the peer sent plaintext, but the Kafka listener needs TLS; map the controller "
                  "listener to SSL or SASL_SSL in listener.security.protocol.map",
              .no_certificate_error =
                  "the peer sent no certificate; give it a keystore with one from a CA that this "
                  "controller trusts, or enable its SASL mechanism here"}};
}

// Adds the owner of a client's certificate to `origin`.
absl::Status AddOwner(const tls::Certificate& certificate, const SecuritySettings& security,
                      Origin& origin) {
  const Reading<CertificateOwner> owner = KafkaOwnerOf(certificate, security);
  if (!owner.value.has_value()) {
    return InvalidRequest(owner.why);
  }
  origin.principal = owner.value->principal;
  origin.principal_alias = owner.value->principal_alias;
  origin.broker = owner.value->broker_id;
  return absl::OkStatus();
}

}  // namespace

class KafkaListener::Loop final : private Host, private LoginHost, private FencingHost {
 public:
  // `runner` and `observer` are null if there is no node.
  Loop(FrontConfig config, const Options& options, NodeRunner* runner, RequestObserver* observer)
      : on_first_expiry_(options.on_first_expiry),
        on_refusal_(options.on_refusal),
        security_(options.security),
        on_users_(options.on_users),
        admission_(AdmissionOptionsOf(options), runner == nullptr ? nullptr : &runner->budgets()),
        node_(runner == nullptr ? nullptr
                                : std::make_unique<NodeBackend>(
                                      *runner, *observer,
                                      [this](std::function<void()> task) { Post(std::move(task)); },
                                      [this](std::vector<Fact> facts) {
                                        ShareUsers(facts);
                                        front_.OnFacts(std::move(facts));
                                      })),
        front_(std::move(config), node_ == nullptr ? static_cast<Backend&>(absent_node_) : *node_,
               *this, this, options.early_fencing ? this : nullptr) {}

  CommitListener& feed() { return *node_; }
  void AdmitBy(const MetadataImage& image) {
    Post([this, summary = ImageSummary(image)] { front_.OnFacts({summary}); });
  }
  Numbers numbers() const {
    return {connection_count_, rejections_, handshake_failures_,
            early_fencings_,   busy_time_,  delay_};
  }

  absl::Status Listen(const std::string& address) {
    KVORUM_ASSIGN_OR_RETURN(ListeningSockets sockets,
                            ListeningSockets::Open("kafka-listener", address));
    Start();
    // Admission limits the connections.
    acceptor_ = std::make_unique<ConnectionAcceptor>("kafka-listener", std::move(sockets),
                                                     ConnectionLimits{.connections = INT32_MAX},
                                                     [this](int fd) { Adopt(fd); });
    return absl::OkStatus();
  }

  void Adopt(int fd) {
    if (std::optional<asio::ip::tcp::socket> socket = net::AdoptSocket(io_, fd)) {
      asio::post(io_,
                 [this, adopted = *std::move(socket)]() mutable { Admit(std::move(adopted)); });
    }
  }

  void Start() {
    Upkeep();
    if (node_ != nullptr) {
      SchedulePulse();
    }
    thread_ = std::thread([this] {
      ::pthread_setname_np(::pthread_self(), "kv-kafka");
      Heartbeat heartbeat("kv-kafka", ThreadKind::kLoop);
      while (io_.run_one() > 0) {
        heartbeat.Beat();
        ArmTimer();
      }
    });
  }

  void Stop() {
    acceptor_.reset();
    io_.stop();
    if (thread_.joinable()) {
      thread_.join();
    }
    dialer_.Stop();
    hasher_.Stop();
    encoder_.Stop();
    for (const auto& [id, peer] : std::exchange(peers_, {})) {
      peer.connection->Close("");
    }
  }

 private:
  struct Peer {
    std::shared_ptr<Connection> connection;
    std::string name;  // host:port
    net::Admission::Ticket ticket;
    bool is_ready = false;  // the TLS handshake is complete
    bool was_reported = false;
  };

  void Post(std::function<void()> task) { asio::post(io_, std::move(task)); }

  // The front limits its jobs and needs every result, so only a stop skips one.
  static void RunOn(WorkerPool& pool, std::function<void()> job) {
    pool.Submit([job = std::move(job)](const absl::Status& admitted) {
      if (!absl::IsCancelled(admitted)) {
        job();
      }
    });
  }

  void Admit(asio::ip::tcp::socket socket) {
    asio::error_code ignored;
    const asio::ip::tcp::endpoint remote = socket.remote_endpoint(ignored);
    const std::string address = AddressOf(remote.address());
    Peer peer;
    peer.name = fmt::format("{}:{}", address, remote.port());
    absl::StatusOr<SslHandle> tls = admission_.Accept(address, ReadSteadyTime(), peer.ticket);
    if (!tls.ok()) {
      return Report(
          fmt::format("refused the connection from {}: {}", peer.name, MessageOf(tls.status())));
    }
    const ConnectionId id = ++last_connection_;
    peer.connection = std::make_shared<Connection>(
        std::move(socket), *std::move(tls),
        Connection::Callbacks{
            .on_ready = [this, id, address] { OnReady(id, {.address = address}); },
            .check_request = [this, id](size_t size) { return CheckRequest(id, size); },
            .reserve = [this, id](size_t bytes, bool vital) { return Reserve(id, bytes, vital); },
            .on_request = [this, id](std::string frame) { OnRequest(id, std::move(frame)); },
            .on_closed = [this, id](std::string_view reason) { OnClosed(id, reason); }});
    const auto connection = peers_.emplace(id, std::move(peer)).first->second.connection;
    connection_count_ = static_cast<int64_t>(peers_.size());
    connection->Start();
  }

  void ShareUsers(const std::vector<Fact>& facts) const {
    for (const Fact& fact : facts) {
      if (const auto* image = std::get_if<ImageSummary>(&fact); image != nullptr && on_users_) {
        on_users_(image->credentials);
      }
    }
  }

  absl::Status Identify(const SSL& session, net::Admission::Ticket& ticket, Origin& origin) const {
    KVORUM_ASSIGN_OR_RETURN(const auto certificate, admission_.Verify(session, ticket));
    // If clients log in, the login names the principal.
    return certificate.has_value() && !security_.needs_login()
               ? AddOwner(*certificate, security_, origin)
               : absl::OkStatus();
  }

  void OnReady(ConnectionId id, Origin origin) {
    Peer& peer = peers_.at(id);
    const SSL* tls = peer.connection->stream().tls();
    absl::Status status = tls == nullptr ? absl::OkStatus() : Identify(*tls, peer.ticket, origin);
    if (status.ok()) {
      peer.is_ready = true;
      front_.OnConnected(id, origin);
      status = Reserve(id, 0, /*vital=*/false);
    }
    if (!status.ok()) {
      peer.connection->Close(MessageOf(status));
    }
  }

  absl::Status CheckRequest(ConnectionId id, size_t size) const {
    if (const std::string why = net::Admission::WhyExpired(ReadSteadyTime(), peers_.at(id).ticket);
        !why.empty()) {
      return InvalidRequest(why);
    }
    const Front::Allowance allowance = front_.AllowanceOf(id);
    return size <= allowance.max_request_bytes
               ? absl::OkStatus()
               : InvalidRequest(fmt::format(
                     "the request has {} bytes, and the limit {} is {}", size,
                     allowance.is_authenticated ? "for this principal" : "before authentication",
                     allowance.max_request_bytes));
  }

  // The response that completes a SASL exchange passes here, and so ends the login. Batches and
  // snapshots are shared by all responses, so they are not charged.
  absl::Status Reserve(ConnectionId id, size_t bytes, bool vital) {
    const Front::Allowance allowance = front_.AllowanceOf(id);
    net::Admission::Ticket& ticket = peers_.at(id).ticket;
    if (allowance.is_authenticated) {
      KVORUM_RETURN_IF_ERROR(admission_.EndLogin(allowance.owner, ticket));
    }
    return admission_.Buffer(allowance.owner, bytes, vital, ticket);
  }

  // Large requests take turns by owner, with the sockets polled in between, so that a client with
  // many connections delays neither heartbeats nor other clients for long.
  void OnRequest(ConnectionId id, std::string frame) {
    if (frame.size() <= net::Admission::kSmallFrameBytes) {
      return front_.OnRequest(id, frame);
    }
    large_requests_.Push(
        ReadSteadyTime(), std::hash<std::string_view>()(front_.AllowanceOf(id).owner.name),
        [this, id, request = std::move(frame)](Now) {
          const auto peer = peers_.find(id);
          if (peer != peers_.end() && peer->second.connection->stream().is_open()) {
            front_.OnRequest(id, request);
          }
        });
    ScheduleLargeRequest();
  }

  void ScheduleLargeRequest() {
    if (large_requests_.size() == 0) {
      return;
    }
    large_timer_.expires_at(ToSteadyTime(std::max(large_requests_.NextReady(), TimePoint())));
    large_timer_.async_wait([this](const asio::error_code& cancelled) {
      if (cancelled) {
        return;
      }
      const Now begin = ReadClock();
      if (Task task = large_requests_.Pop(begin.now)) {
        task(begin);
        const TimePoint end = ReadSteadyTime();
        large_requests_.Charge(end, end - begin.now);
      }
      ScheduleLargeRequest();
    });
  }

  void OnClosed(ConnectionId id, std::string_view reason) {
    if (const Peer& peer = peers_.at(id); !reason.empty()) {
      if (!peer.is_ready) {
        ++handshake_failures_;
        on_refusal_(fmt::format("{}: {}", peer.name, reason));
      }
      Report(fmt::format("closed the connection from {}: {}", peer.name, reason));
    }
    peers_.erase(id);
    connection_count_ = static_cast<int64_t>(peers_.size());
    front_.OnClosed(id);
  }

  void Report(std::string_view problem) {
    ++rejections_;
    if (++recent_problems_ <= kMaxLogLines) {
      LogLine(LogLevel::kWarning, "kafka", problem);
    }
  }

  void Upkeep() {
    const TimePoint time = ReadSteadyTime();
    if (time >= log_interval_end_) {
      log_interval_end_ = time + kLogInterval;
      if (const int64_t problems = std::exchange(recent_problems_, 0); problems > kMaxLogLines) {
        LogWarning("kafka", "{} more problems with connections were not logged",
                   problems - kMaxLogLines);
      }
    }
    std::optional<Validity> first_to_expire;
    for (const auto& [id, peer] : peers_) {
      first_to_expire = Earlier(first_to_expire, peer.ticket.first_to_expire);
      if (std::string why = net::Admission::WhyExpired(time, peer.ticket); !why.empty()) {
        peer.connection->Close(std::move(why));
      }
      peer.connection->CloseIfTimedOut(time);
    }
    on_first_expiry_(first_to_expire);
    upkeep_timer_.expires_after(kUpkeepInterval);
    upkeep_timer_.async_wait([this](const asio::error_code&) { Upkeep(); });
  }

  // A timer waits for the loop as long as a heartbeat does, so its lateness is the loop's delay.
  void SchedulePulse() {
    pulse_timer_.expires_after(controller::ListenerPulse::kInterval);
    pulse_timer_.async_wait([this](const asio::error_code&) {
      timespec cpu{};
      ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
      busy_time_ = std::chrono::seconds(cpu.tv_sec) + std::chrono::nanoseconds(cpu.tv_nsec);
      delay_ = std::chrono::steady_clock::now() - pulse_timer_.expiry();
      node_->Pulse(delay_);
      SchedulePulse();
    });
  }

  // A timer that fires too early does no harm, so it is only ever moved to an earlier time.
  void ArmTimer() {
    const TimePoint deadline = front_.NextDeadline();
    if (deadline >= armed_for_) {
      return;
    }
    armed_for_ = deadline;
    front_timer_.expires_at(ToSteadyTime(deadline));
    front_timer_.async_wait([this](const asio::error_code& cancelled) {
      if (!cancelled) {
        armed_for_ = kNever;
        front_.OnTimer();
      }
    });
  }

  // Host
  Now now() const override { return ReadClock(); }
  void Send(ConnectionId id, Outgoing response) override {
    if (const auto peer = peers_.find(id); peer != peers_.end()) {
      peer->second.connection->Send(std::move(response));
    }
  }
  void Close(ConnectionId id, std::string_view reason) override {
    if (const auto peer = peers_.find(id); peer != peers_.end()) {
      peer->second.connection->Close(std::string(reason));
    }
  }
  void Warn(ConnectionId id, std::string_view problem) override {
    if (const auto peer = peers_.find(id);
        peer != peers_.end() && !std::exchange(peer->second.was_reported, true)) {
      Report(fmt::format("connection from {}: {}", peer->second.name, problem));
    }
  }
  void Encode(std::function<std::string()> work, std::function<void(std::string)> done) override {
    RunOn(encoder_, [this, work = std::move(work), done = std::move(done)] {
      Post([done, bytes = work()]() mutable { done(std::move(bytes)); });
    });
  }
  void TryPort(const std::string& host, uint16_t port,
               std::function<void(PortState)> done) override {
    const auto finish = [this, done = std::move(done)](PortState state) {
      Post([done, state] { done(state); });
    };
    if (!dialer_.TryPort(host, port, finish)) {
      Report(
          fmt::format("cannot probe the broker at {}:{}, because no thread is available for the "
                      "DNS lookup; raise the process's task limit",
                      host, port));
    }
  }

  // FencingHost
  bool HasHungUp(ConnectionId id) const override {
    const auto peer = peers_.find(id);
    return peer == peers_.end() || peer->second.connection->stream().HasHungUp();
  }
  std::optional<Duration> ProbeSilence(ConnectionId id) override {
    return HasHungUp(id) ? std::nullopt : peers_.at(id).connection->stream().ProbeSilence();
  }
  void OnFenced(BrokerId broker, std::string_view reason) override {
    ++early_fencings_;
    LogWarning("kafka", "fenced broker {} early, because {}", broker, reason);
  }
  void OnNotFenced(BrokerId broker, std::string_view reason) override {
    LogWarning("kafka", "broker {} appears to be dead, but is not fenced early: {}", broker,
               reason);
  }

  // LoginHost
  void CloseAfterResponse(ConnectionId id, std::string reason) override {
    if (const auto peer = peers_.find(id); peer != peers_.end()) {
      peer->second.connection->CloseAfterResponse(std::move(reason));
    }
  }
  void Hash(std::function<bool()> work, std::function<void(bool)> done) override {
    RunOn(hasher_, [this, work = std::move(work), done = std::move(done)] {
      Post([done, is_correct = work()] { done(is_correct); });
    });
  }
  std::string RandomBytes() override { return SecureBytes(); }

  const std::function<void(std::optional<Validity>)> on_first_expiry_;
  const std::function<void(const std::string&)> on_refusal_;
  const SecuritySettings security_;
  const std::function<void(SharedImage<CredentialsImage>)> on_users_;
  net::Admission admission_;
  asio::io_context io_{1};
  asio::steady_timer front_timer_{io_};
  asio::steady_timer upkeep_timer_{io_};
  asio::steady_timer pulse_timer_{io_};
  asio::steady_timer large_timer_{io_};
  LaneQueue large_requests_{/*pauses=*/true};
  WorkerPool encoder_{"kv-kafka-encode", 2};  // one snapshot and one range of the log at a time
  WorkerPool hasher_{"kv-kafka-hash", 1};
  PortDialer dialer_;
  AbsentNode absent_node_;
  const std::unique_ptr<NodeBackend> node_;
  Front front_;
  std::unique_ptr<ConnectionAcceptor> acceptor_;  // null if the port is shared
  std::map<ConnectionId, Peer> peers_;
  ConnectionId last_connection_ = 0;
  TimePoint armed_for_ = kNever;
  TimePoint log_interval_end_{};
  int64_t recent_problems_ = 0;
  std::atomic<int64_t> connection_count_ = 0;
  std::atomic<int64_t> rejections_ = 0;
  std::atomic<int64_t> handshake_failures_ = 0;
  std::atomic<int64_t> early_fencings_ = 0;
  std::atomic<Duration> busy_time_{};
  std::atomic<Duration> delay_{};
  std::thread thread_;
};

KafkaListener::KafkaListener(FrontConfig config, const Options& options, NodeRunner& runner,
                             RequestObserver& observer)
    : loop_(std::make_unique<Loop>(std::move(config), options, &runner, &observer)) {}

KafkaListener::KafkaListener(FrontConfig config, const Options& options)
    : loop_(std::make_unique<Loop>(std::move(config), options, nullptr, nullptr)) {}

KafkaListener::~KafkaListener() { Stop(); }

CommitListener& KafkaListener::feed() { return loop_->feed(); }

void KafkaListener::AdmitBy(const MetadataImage& image) { loop_->AdmitBy(image); }

absl::Status KafkaListener::Listen(const std::string& address) { return loop_->Listen(address); }

void KafkaListener::Start() { loop_->Start(); }

void KafkaListener::Adopt(int fd) { loop_->Adopt(fd); }

void KafkaListener::Stop() { loop_->Stop(); }

KafkaListener::Numbers KafkaListener::numbers() const { return loop_->numbers(); }

}  // namespace kvorum::kafka
