#include "server/net/http/server.h"

#include <fmt/format.h>
#include <pthread.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <csignal>
#include <ctime>
#include <future>
#include <list>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/net/admission.h"
#include "server/net/connection_acceptor.h"
#include "server/net/http/connection.h"
#include "server/net/http/loop_group.h"
#include "server/net/listening_sockets.h"
#include "server/runtime/clock.h"
#include "server/security/certificate_owner.h"

namespace kvorum::http {
namespace {

constexpr Duration kStoppingTick = std::chrono::milliseconds(20);

// The kernel assigns the lowest free descriptor, so all descriptors below a new `fd` are in use.
bool AreDescriptorsShortAt(int fd) {
  rlimit limit{};
  return ::getrlimit(RLIMIT_NOFILE, &limit) == 0 && static_cast<rlim_t>(fd) >= limit.rlim_cur / 2;
}

}  // namespace

class Server::Loop {
 public:
  Loop(LoopGroup& group, size_t index)
      : group_(group), index_(index), options_(group.options()), admission_(group.admission()) {
    ScheduleTick();
    thread_ = std::thread([this] {
      ::pthread_setname_np(::pthread_self(), ("kv-" + options_.name).c_str());
      sigset_t broken_pipe{};  // OpenSSL writes without MSG_NOSIGNAL
      sigaddset(&broken_pipe, SIGPIPE);
      ::pthread_sigmask(SIG_BLOCK, &broken_pipe, nullptr);
      Run();
    });
  }

  // Only the first loop has the listening sockets.
  absl::Status Listen(const std::string& address, ConnectionAcceptor::Handler on_accepted) {
    const std::string setting = options_.name + "-listener";
    const auto open = options_.releases_port ? &ListeningSockets::Bind : &ListeningSockets::Open;
    KVORUM_ASSIGN_OR_RETURN(main_sockets_, open(setting, address));
    port_ = main_sockets_.port();
    host_ = address.substr(0, address.rfind(':'));
    // Admission limits the connections, and the acceptor leaves descriptors for storage and peers.
    acceptor_ = std::make_unique<ConnectionAcceptor>(
        setting, ListeningSockets(),
        ConnectionLimits{.connections = INT32_MAX, .kept_descriptors = options_.evicts ? 0 : 256},
        std::move(on_accepted));
    return absl::OkStatus();
  }

  // Takes a connection that the group has assigned to this loop. Runs on the acceptor's thread.
  void OnAccepted(int fd, Handler& handler) {
    Client client{.port = LocalPortOf(fd), .address = PeerAddressOf(fd)};
    const uint64_t owner = Connection::OwnerOfStranger(client.port, client.address);
    auto admit = [this, &handler, fd, client = std::move(client)]() mutable {
      if (!Admit(fd, std::move(client), handler)) {
        group_.Release(index_);
      }
    };
    if (options_.evicts) {
      // Waiting keeps a flood from taking descriptors faster than they are freed.
      return RunAndWait([&] {
        EvictFor(fd);
        admit();
      });
    }
    Post([this, owner, admit = std::move(admit)]() mutable {
      turns_.AddRead(owner, TurnQueue::Input::kNone,
                     [admit = std::move(admit)](Now) mutable { admit(); });
    });
  }

  std::vector<std::string> Serve(const std::vector<Port>& ports) {
    std::vector<std::string> problems;
    if (is_stopping_) {
      return problems;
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
      if (acceptor_ != nullptr) {
        acceptor_->Remove(number == port_ ? main_sockets_ : gone.sockets);
      }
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
  void set_port(uint16_t port) { port_ = port; }

  void StopAccepting() {
    // The acceptor's thread can be waiting for the loop, so the loop must not be the one to join
    // it.
    std::unique_ptr<ConnectionAcceptor> acceptor;
    RunAndWait([&] {
      is_stopping_ = true;
      acceptor = std::move(acceptor_);
    });
  }

  // The result becomes ready when all connections have closed. The loop still runs tasks then.
  std::future<void> Drain() {
    std::promise<void> drained;
    std::future<void> result = drained.get_future();
    Post([this, drained = std::move(drained)]() mutable {
      is_stopping_ = true;
      drained_ = std::move(drained);
      ports_.clear();
      main_sockets_ = ListeningSockets();
      stop_deadline_ = ReadSteadyTime() + options_.limits.shutdown;
      for (const Client& client : clients_) {
        client.connection->Shutdown();
      }
      ScheduleTick();
      ReportIfDrained();
    });
    return result;
  }

  void Join() {
    io_.stop();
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
    ListeningSockets sockets;  // empty for the main port, and on all loops but the first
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
    if (acceptor_ == nullptr) {
      ports_.try_emplace(number);
      return absl::OkStatus();
    }
    ListeningSockets sockets;
    if (number != port_) {
      KVORUM_ASSIGN_OR_RETURN(
          sockets, ListeningSockets::Bind("the port", fmt::format("{}:{}", host_, number)));
    }
    acceptor_->Add(number == port_ ? main_sockets_ : sockets);
    ports_[number].sockets = std::move(sockets);
    return absl::OkStatus();
  }

  // `client` has only its port and its address. Returns false if it has closed the connection.
  bool Admit(int fd, Client client, Handler& handler) {
    handler.BeforeInput();  // the first loop may have opened a port that this one does not know yet
    const auto port = ports_.find(client.port);
    if (port == ports_.end()) {
      ::close(fd);
      return false;
    }
    client.first_rules = client.rules = port->second.rules;
    if (!client.rules->authorities.empty()) {
      client.ticket.own_authorities = {client.rules, &client.rules->authorities};
    }
    if (const auto& certificate = client.rules->port.certificate; certificate != nullptr) {
      client.ticket.own_identity = certificate->identity();
    }
    client.owner = client.address;
    absl::StatusOr<SslHandle> tls =
        admission_.Accept(client.address, ReadSteadyTime(), client.ticket);
    if (!tls.ok()) {
      group_.Report(
          fmt::format("refused a connection from {}: {}", client.address, MessageOf(tls.status())));
      ::close(fd);
      return false;
    }
    std::optional<asio::ip::tcp::socket> socket = net::AdoptSocket(io_, fd);
    if (!socket.has_value()) {
      return false;
    }
    const auto at = clients_.insert(clients_.end(), std::move(client));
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
    return true;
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
      if (!client->is_ready) {
        group_.CountHandshakeFailure();
      }
      group_.Report(fmt::format("closed a connection from {}: {}", client->address, problem));
    }
    clients_.erase(client);
    group_.Release(index_);
    ReportIfDrained();
  }

  void ReportIfDrained() {
    if (drained_.has_value() && clients_.empty()) {
      drained_->set_value();
      drained_.reset();
    }
  }

  void ScheduleTick() {
    tick_timer_.expires_after(stop_deadline_ == kNever ? options_.limits.tick : kStoppingTick);
    tick_timer_.async_wait([this](const asio::error_code& cancelled) {
      if (!cancelled) {
        Tick(ReadSteadyTime());
        ScheduleTick();
      }
    });
  }

  void Tick(TimePoint now) {
    timespec cpu{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu);
    // A timer waits for the loop as long as a request does, so its lateness is the loop's delay.
    LoopGroup::Reading reading{
        .busy_time = std::chrono::seconds(cpu.tv_sec) + std::chrono::nanoseconds(cpu.tv_nsec),
        .delay = std::max<Duration>(std::chrono::steady_clock::now() - tick_timer_.expiry(), {})};
    for (const Client& client : clients_) {
      reading.first_to_expire = Earlier(reading.first_to_expire, client.ticket.first_to_expire);
      std::string why = net::Admission::WhyExpired(now, client.ticket);
      if (!why.empty() || now >= stop_deadline_) {
        client.connection->Close(std::move(why));
      } else {
        client.connection->Tick(now);
      }
    }
    group_.OnTick(index_, now, reading);
  }

  LoopGroup& group_;
  const size_t index_;
  const Options& options_;
  net::Admission& admission_;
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
  bool is_stopping_ = false;
  TimePoint stop_deadline_ = kNever;
  std::optional<std::promise<void>> drained_;  // set while Stop waits for the connections
  std::thread thread_;
};

Server::Server(Options options) : group_(std::make_unique<LoopGroup>(std::move(options))) {
  for (size_t index = 0; index < group_->options().loops; ++index) {
    loops_.push_back(std::make_unique<Loop>(*group_, index));
  }
}

Server::~Server() { Stop(); }

absl::Status Server::Listen(const std::string& address, const std::vector<Handler*>& handlers) {
  KVORUM_CHECK(handlers.size() == loops_.size(), "each loop needs a handler");
  KVORUM_RETURN_IF_ERROR(loops_.front()->Listen(address, [this, handlers](int fd) {
    const size_t loop = group_->Assign();
    loops_[loop]->OnAccepted(fd, *handlers[loop]);
  }));
  for (const std::unique_ptr<Loop>& loop : loops_) {
    loop->set_port(port());
  }
  return absl::OkStatus();
}

std::vector<std::string> Server::Serve(const std::vector<Port>& ports, size_t loop) {
  return loops_[loop]->Serve(ports);
}

uint16_t Server::port() const { return loops_.front()->port(); }

// No loop ends before all are drained, because a request can wait for a task of another loop.
void Server::Stop() {
  if (std::exchange(is_stopped_, true)) {
    return;
  }
  loops_.front()->StopAccepting();
  std::vector<std::future<void>> drained;
  drained.reserve(loops_.size());
  for (const std::unique_ptr<Loop>& loop : loops_) {
    drained.push_back(loop->Drain());
  }
  for (const std::future<void>& each : drained) {
    each.wait();
  }
  std::ranges::for_each(loops_, &Loop::Join);
}

void Server::Post(Task task, size_t loop) { loops_[loop]->Post(std::move(task)); }

void Server::RunAfter(Duration delay, Task task, size_t loop) {
  loops_[loop]->RunAfter(delay, std::move(task));
}

Server::Numbers Server::numbers() const { return group_->numbers(); }

}  // namespace kvorum::http
