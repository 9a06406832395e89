#include "server/net/http/server.h"

#include <fmt/format.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <csignal>
#include <ctime>
#include <future>
#include <list>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/net/admission.h"
#include "server/net/connection_acceptor.h"
#include "server/net/http/connection.h"
#include "server/net/listening_sockets.h"
#include "server/runtime/clock.h"
#include "server/security/certificate_owner.h"

namespace kvorum::http {
namespace {

constexpr Duration kStoppingTick = std::chrono::milliseconds(20);
constexpr Duration kLogInterval = std::chrono::seconds(10);
// More problems within one log interval are counted in a single line.
constexpr int64_t kMaxLogLines = 20;

net::Admission::Options AdmissionOptionsOf(const Server::Options& options) {
  return {.label = options.name,
          .title = options.name,
          .max_connections = options.evicts ? INT32_MAX : options.max_connections,
          .max_connections_setting = options.max_connections_setting,
          .tls = {.listener = options.name + "-listener",
                  .folder = options.certificates,
                  .clients = ClientCertificates::kOptional,
                  .protocols = {"h2", "http/1.1"},
                  .plaintext_error = "the client sent plaintext, but this listener needs TLS; "
                                     "give the client an https:// URL",
                  .follows_go = true}};
}

// The kernel assigns the lowest free descriptor, so all descriptors below a new `fd` are in use.
bool AreDescriptorsShortAt(int fd) {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 && static_cast<rlim_t>(fd) >= limit.rlim_cur / 2;
}

}  // namespace

class Server::Loop {
 public:
  explicit Loop(Options options)
      : options_(std::move(options)), admission_(AdmissionOptionsOf(options_), options_.budgets) {
    ScheduleTick();
    thread_ = std::thread([this] {
      ::pthread_setname_np(::pthread_self(), ("kv-" + options_.name).c_str());
      sigset_t broken_pipe{};  // OpenSSL writes without MSG_NOSIGNAL
      sigaddset(&broken_pipe, SIGPIPE);
      ::pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
      Run();
    });
  }

  absl::Status Listen(const std::string& address, Handler& handler) {
    const std::string setting = options_.name + "-listener";
    const auto open = options_.releases_port ? &ListeningSockets::Bind : &ListeningSockets::Open;
    KVORUM_ASSIGN_OR_RETURN(main_sockets_, open(setting, address));
    port_ = main_sockets_.port();
    host_ = address.substr(0, address.rfind(':'));
    // Admission limits the connections, and the acceptor leaves descriptors for storage and peers.
    acceptor_ = std::make_unique<ConnectionAcceptor>(
        setting, ListeningSockets(),
        ConnectionLimits{.connections = INT32_MAX, .kept_descriptors = options_.evicts ? 0 : 256},
        [this, &handler](int fd) { OnAccepted(fd, handler); });
    return absl::OkStatus();
  }

  std::vector<std::string> Serve(const std::vector<Port>& ports) {
    std::vector<std::string> problems;
    if (acceptor_ == nullptr) {
      return problems;  // the server is stopping
    }
    std::map<uint16_t, OpenPort> before = std::exchange(ports_, {});
    for (const Port& port : ports) {
      const uint16_t number = port.number == 0 ? port_ : port.number;
      if (before.contains(number)) {
        ports_.insert(before.extract(number));
      } else if (const absl::Status status = Open(number); !status.ok()) {
        problems.push_back(MessageOf(status));
        continue;
      }
      std::shared_ptr<const PortRules>& rules = ports_.at(number).rules;
      if (rules == nullptr || rules->port != port) {
        rules = std::make_shared<const PortRules>(port);
      }
    }
    for (const auto& [number, gone] : before) {
      acceptor_->Remove(number == port_ ? main_sockets_ : gone.sockets);
    }
    for (Client& client : clients_) {
      if (const auto at = ports_.find(client.port);
          at == ports_.end() ||
          (at->second.rules != client.rules && !AdoptAuthorities(client, at->second.rules))) {
        client.connection->Close("");
      }
    }
    return problems;
  }

  uint16_t port() const { return port_; }

  void Stop() {
    if (!thread_.joinable()) {
      return;
    }
    // The acceptor's thread can be waiting for the loop, so the loop must not be the one to join
    // it.
    std::unique_ptr<ConnectionAcceptor> acceptor;
    RunAndWait([&] { acceptor = std::move(acceptor_); });
    acceptor.reset();
    Post([this] {
      ports_.clear();
      main_sockets_ = ListeningSockets();
      stop_deadline_ = ReadSteadyTime() + options_.limits.shutdown;
      for (const Client& client : clients_) {
        client.connection->Shutdown();
      }
      ScheduleTick();
      StopIfDrained();
    });
    thread_.join();
  }

  void Post(Task task) {
    if (running_here == this) {
      turns_.AddTask(std::move(task));
    } else {
      asio::post(io_,
                 [this, task = std::move(task)]() mutable { turns_.AddTask(std::move(task)); });
    }
  }

  void RunAfter(Duration delay, Task task) {
    auto timer = std::make_unique<asio::steady_timer>(io_, delay);
    asio::steady_timer& started = *timer;
    started.async_wait([timer = std::move(timer),
                        task = std::move(task)](const asio::error_code&) mutable { task(); });
  }

  Numbers numbers() const {
    return {connection_count_, rejections_, handshake_failures_, busy_time_, delay_};
  }

 private:
  struct PortRules {
    explicit PortRules(Port of)
        : port(std::move(of)),
          authorities(tls::ParseCertificates(port.client_ca)
                          .value.value_or(std::vector<tls::Certificate>())) {}

    Port port;
    std::vector<tls::Certificate> authorities;
  };
  struct OpenPort {
    ListeningSockets sockets;  // empty for the main port
    std::shared_ptr<const PortRules> rules;
  };
  struct Client {
    uint16_t port = 0;
    std::shared_ptr<const PortRules> rules;
    std::shared_ptr<const PortRules> first_rules;  // the TLS session points to their CAs
    std::shared_ptr<Connection> connection;
    std::string address;
    std::string owner;  // in the budgets: the certificate's principal, or else the address
    net::Admission::Ticket ticket;
    bool is_ready = false;  // the TLS handshake is complete
  };
  using ClientPosition = std::list<Client>::iterator;

  static inline thread_local const Loop* running_here = nullptr;

  // Asio's handlers only queue the work, so a turn begins with all the sockets that are ready.
  void Run() {
    running_here = this;
    while (!io_.stopped()) {
      if (turns_.empty()) {
        io_.run_one();
      }
      io_.poll();
      turns_.RunTurn();
    }
  }

  // Runs `task` on the loop, and returns afterwards. Not on the loop.
  void RunAndWait(Task task) {
    std::packaged_task<void()> packaged(std::move(task));
    const std::future<void> has_run = packaged.get_future();
    Post(std::move(packaged));
    has_run.wait();
  }

  // Runs on the acceptor's thread.
  void OnAccepted(int fd, Handler& handler) {
    Client client{.port = LocalPortOf(fd), .address = PeerAddressOf(fd)};
    if (options_.evicts) {
      // Waiting keeps a flood from taking descriptors faster than they are freed.
      return RunAndWait([&] {
        EvictFor(fd);
        Admit(fd, std::move(client), handler);
      });
    }
    Post([this, &handler, fd, client = std::move(client)]() mutable {
      const uint64_t owner = Connection::OwnerOfStranger(client.port, client.address);
      turns_.AddRead(owner, TurnQueue::Input::kNone,
                     [this, &handler, fd, client = std::move(client)](Now) mutable {
                       Admit(fd, std::move(client), handler);
                     });
    });
  }

  // Prefers idle connections, but only in the older half, because a new one may be a probe whose
  // request has not arrived yet.
  void EvictFor(int fd) {
    const size_t limit =
        AreDescriptorsShortAt(fd) ? kMaxConnectionsWhenShort : options_.max_connections;
    std::vector<Connection*> open;
    for (const Client& client : clients_) {
      if (client.connection->stream().is_open()) {
        open.push_back(client.connection.get());
      }
    }
    std::stable_partition(open.begin(), open.begin() + std::ssize(open) / 2,
                          [](const Connection* connection) { return connection->is_idle(); });
    // Closing only one would free a low descriptor, which hides a shortage from the next accept.
    for (size_t i = 0; i + limit <= open.size(); ++i) {
      open[i]->Close("");
    }
  }

  absl::Status Open(uint16_t number) {
    ListeningSockets sockets;
    if (number != port_) {
      KVORUM_ASSIGN_OR_RETURN(
          sockets, ListeningSockets::Bind("the port", fmt::format("{}:{}", host_, number)));
    }
    acceptor_->Add(number == port_ ? main_sockets_ : sockets);
    ports_[number].sockets = std::move(sockets);
    return absl::OkStatus();
  }

  // `client` has only its port and its address.
  void Admit(int fd, Client client, Handler& handler) {
    const auto port = ports_.find(client.port);
    if (port == ports_.end()) {
      ::close(fd);
      return;
    }
    client.first_rules = client.rules = port->second.rules;
    if (!client.rules->authorities.empty()) {
      client.ticket.own_authorities = {client.rules, &client.rules->authorities};
    }
    client.owner = client.address;
    absl::StatusOr<SslHandle> tls =
        admission_.Accept(client.address, ReadSteadyTime(), client.ticket);
    if (!tls.ok()) {
      Report(
          fmt::format("refused a connection from {}: {}", client.address, MessageOf(tls.status())));
      ::close(fd);
      return;
    }
    std::optional<asio::ip::tcp::socket> socket = net::AdoptSocket(io_, fd);
    if (!socket.has_value()) {
      return;
    }
    const auto at = clients_.insert(clients_.end(), std::move(client));
    connection_count_ = std::ssize(clients_);
    at->connection = std::make_shared<Connection>(
        *std::move(socket), *std::move(tls),
        Session::Context{.handler = handler,
                         .limits = options_.limits,
                         .peer = {.address = at->address, .port = at->rules->port.label}},
        buffers_, turns_,
        Connection::Callbacks{
            .on_ready = [this, at](Peer& peer) { return Identify(*at, peer); },
            .reserve = [this, at](size_t bytes) { return Reserve(*at, bytes); },
            .on_closed = [this, at](std::string_view problem) { OnClosed(at, problem); }});
    at->connection->Start();
  }

  // Returns true if `rules` only replace the port's CAs, and give the client the same identity.
  bool AdoptAuthorities(Client& client, const std::shared_ptr<const PortRules>& rules) {
    Port before = client.rules->port;
    before.client_ca = rules->port.client_ca;
    if (before != rules->port || !client.is_ready || client.rules->authorities.empty() ||
        rules->authorities.empty()) {
      return false;
    }
    client.rules = rules;
    client.ticket.own_authorities = {rules, &rules->authorities};
    const bool had_own_issuer = client.ticket.has_own_issuer;
    const SSL* tls = client.connection->stream().tls();
    return tls == nullptr || (admission_.Verify(*tls, client.ticket).ok() &&
                              client.ticket.has_own_issuer == had_own_issuer);
  }

  absl::Status Identify(Client& client, Peer& peer) {
    std::optional<tls::Certificate> certificate;
    if (const SSL* tls = client.connection->stream().tls()) {
      KVORUM_ASSIGN_OR_RETURN(certificate, admission_.Verify(*tls, client.ticket));
    }
    if (!certificate.has_value()) {
      if (client.rules->port.requires_certificate) {
        return InvalidRequest(
            fmt::format("the port {} needs TLS with a client certificate", client.port));
      }
    } else if (client.ticket.has_own_issuer) {
      peer.has_own_issuer = true;
      if (!certificate->common_names.empty()) {
        peer.principal = "User:" + certificate->common_names.back();  // as Go chooses
      }
    } else if (!NamesNobody(*certificate, options_.security)) {
      const Reading<CertificateOwner> owner = OwnerOf(*certificate, options_.security);
      if (!owner.value.has_value()) {
        return InvalidRequest(owner.why);
      }
      client.owner = peer.principal = owner.value->principal;
    }
    client.is_ready = true;
    return admission_.EndLogin({.name = client.owner}, client.ticket);
  }

  // A client that is catching up is never refused, whatever others hold.
  absl::Status Reserve(Client& client, size_t bytes) {
    const bool shrinks = bytes <= client.ticket.buffer.amount().bytes;
    return admission_.Buffer({.name = client.owner}, bytes, /*vital=*/shrinks, client.ticket);
  }

  void OnClosed(ClientPosition client, std::string_view problem) {
    if (!problem.empty()) {
      handshake_failures_ += client->is_ready ? 0 : 1;
      Report(fmt::format("closed a connection from {}: {}", client->address, problem));
    }
    clients_.erase(client);
    connection_count_ = std::ssize(clients_);
    StopIfDrained();
  }

  void StopIfDrained() {
    if (stop_deadline_ != kNever && clients_.empty()) {
      io_.stop();
    }
  }

  void Report(std::string_view problem) {
    ++rejections_;
    if (++recent_problems_ <= kMaxLogLines) {
      LogLine(LogLevel::kWarning, options_.name, problem);
    }
  }

  void ScheduleTick() {
    tick_timer_.expires_after(stop_deadline_ == kNever ? options_.limits.tick : kStoppingTick);
    tick_timer_.async_wait([this](const asio::error_code& cancelled) {
      if (!cancelled) {
        Measure();
        Tick(ReadSteadyTime());
        ScheduleTick();
      }
    });
  }

  // A timer waits for the loop as long as a request does, so its lateness is the loop's delay.
  void Measure() {
    timespec cpu{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    busy_time_ = std::chrono::seconds(cpu.tv_sec) + std::chrono::nanoseconds(cpu.tv_nsec);
    delay_ = std::max<Duration>(std::chrono::steady_clock::now() - tick_timer_.expiry(), {});
  }

  void Tick(TimePoint now) {
    if (now >= log_interval_end_) {
      log_interval_end_ = now + kLogInterval;
      if (const int64_t problems = std::exchange(recent_problems_, 0); problems > kMaxLogLines) {
        LogWarning(options_.name, "{} more problems with connections were not logged",
                   problems - kMaxLogLines);
      }
    }
    std::optional<Validity> first_to_expire;
    for (const Client& client : clients_) {
      first_to_expire = Earlier(first_to_expire, client.ticket.first_to_expire);
      std::string why = net::Admission::WhyExpired(now, client.ticket);
      if (!why.empty() || now >= stop_deadline_) {
        client.connection->Close(std::move(why));
      } else {
        client.connection->Tick(now);
      }
    }
    if (options_.on_first_expiry != nullptr) {
      options_.on_first_expiry(first_to_expire);
    }
  }

  const Options options_;
  net::Admission admission_;
  Connection::Buffers buffers_;
  asio::io_context io_{1};
  TurnQueue turns_;
  asio::steady_timer tick_timer_{io_};
  ListeningSockets main_sockets_;
  std::map<uint16_t, OpenPort> ports_;  // that are served, by number
  std::unique_ptr<ConnectionAcceptor> acceptor_;
  std::string host_;
  uint16_t port_ = 0;
  std::list<Client> clients_;
  TimePoint stop_deadline_ = kNever;
  TimePoint log_interval_end_{};
  int64_t recent_problems_ = 0;
  std::atomic<int64_t> connection_count_ = 0;
  std::atomic<int64_t> rejections_ = 0;
  std::atomic<int64_t> handshake_failures_ = 0;
  std::atomic<Duration> busy_time_{};
  std::atomic<Duration> delay_{};
  std::thread thread_;
};

Server::Server(Options options) : loop_(std::make_unique<Loop>(std::move(options))) {}

Server::~Server() { Stop(); }

absl::Status Server::Listen(const std::string& address, Handler& handler) {
  return loop_->Listen(address, handler);
}

std::vector<std::string> Server::Serve(const std::vector<Port>& ports) {
  return loop_->Serve(ports);
}

uint16_t Server::port() const { return loop_->port(); }

void Server::Stop() { loop_->Stop(); }

void Server::Post(Task task) { loop_->Post(std::move(task)); }

void Server::RunAfter(Duration delay, Task task) { loop_->RunAfter(delay, std::move(task)); }

Server::Numbers Server::numbers() const { return loop_->numbers(); }

}  // namespace kvorum::http
