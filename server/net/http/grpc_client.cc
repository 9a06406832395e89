#include "server/net/http/grpc_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "client/common/text/address_text.h"
#include "server/net/http/grpc_client_session.h"
#include "server/runtime/clock.h"

namespace kvorum::http {

// The loop's lock guards everything.
class GrpcClient::Impl : public std::enable_shared_from_this<Impl> {
 public:
  struct Channel;

  // The attempts to connect to a server, until one of them is chosen.
  struct Race {
    SocketAddresses untried = {};
    std::vector<std::shared_ptr<Channel>> attempts = {};
    TimePoint next_attempt = {};
  };

  struct Target {
    std::string host;
    uint16_t port = 0;
    SocketAddresses addresses = {};  // the last ones found, in the order to try them
    TimePoint called_at = {};
    TimePoint looked_up_at = TimePoint::min();
    bool is_looking_up = false;
    Race race = {};
    std::shared_ptr<Channel> channel = nullptr;  // for new calls; null during a race
    std::string rejection = {};                  // of an attempt that was accepted in the last race
    Duration pause = {};
    TimePoint paused_until = {};
    std::string problem = {};  // that has caused the pause
  };

  // One connection. It outlives its use for new calls while older calls are open.
  struct Channel {
    std::weak_ptr<Target> target;
    SocketAddress address;
    Link* link = nullptr;                  // null after its end
    GrpcClientSession* session = nullptr;  // null until it is connected, and after its end
    std::shared_ptr<const std::string> certificate = nullptr;
    bool has_responded = false;
    TimePoint failing_since = kNever;
  };

  struct OpenCall {
    std::shared_ptr<Target> target;
    std::string_view path;
    std::string request;  // until it is started
    TimePoint deadline;
    Done done;
    std::shared_ptr<Channel> channel = nullptr;  // null while the call waits for a connection
    int32_t stream = 0;
  };

  Impl(SharedLoop& loop, Options options)
      : loop_(loop), options_(std::move(options)), lookup_(options_.resolver) {
    if (options_.tls.folder != nullptr) {
      tls_.emplace(options_.tls);
    }
  }

  Mutex& mutex() { return loop_.mutex(); }

  std::shared_ptr<Target> TargetAt(const std::string& host, uint16_t port) {
    if (const auto at = targets_.find({host, port}); at != targets_.end()) {
      return at->second;
    }
    if (targets_.size() >= kMaxServers) {
      const auto oldest = std::ranges::min_element(
          targets_, {}, [](const auto& entry) { return entry.second->called_at; });
      Disconnect(*oldest->second, "too many servers are being called");
      FailWaiting(*oldest->second, "too many servers are being called");
      targets_.erase(oldest);
    }
    return targets_[{host, port}] = std::make_shared<Target>(Target{.host = host, .port = port});
  }

  uint64_t Call(OpenCall call, TimePoint now) {
    if (is_stopped_) {
      return 0;
    }
    const std::shared_ptr<Target> target = call.target;
    target->called_at = now;
    WakeAt(call.deadline);
    calls_.emplace(++last_call_, std::move(call));
    Advance(target, now);
    return last_call_;
  }

  void Cancel(uint64_t number) {
    if (const auto call = calls_.extract(number)) {
      Reset(call.mapped());
    }
  }

  void Resolve(const std::shared_ptr<Target>& target, TimePoint now) {
    if (is_stopped_ || target->is_looking_up || now < target->looked_up_at + kLookupInterval) {
      return;
    }
    if (const std::optional<SocketAddress> numeric = ParseNumeric(target->host, target->port)) {
      target->addresses = {*numeric};
      return;
    }
    target->looked_up_at = now;
    target->is_looking_up = lookup_.Start(
        target->host, target->port, [this, weak = std::weak_ptr(target)](SocketAddresses found) {
          {
            const MutexLock lock(mutex());
            OnResolved(weak.lock(), std::move(found));
          }
          loop_.Flush();
        });
  }

  // Calls that have started on the connection fail. Those that wait get a new one.
  static void Disconnect(Target& target, std::string problem) {
    EndRace(target);
    if (const std::shared_ptr<Channel> channel = std::exchange(target.channel, nullptr)) {
      channel->link->Close(std::move(problem));
    }
  }

  void DisconnectAndPause(Target& target, const std::string& problem) {
    Disconnect(target, problem);
    Pause(target, kMaxPause, problem);
    FailWaiting(target, problem);
  }

  void Stop() {
    lookup_.Stop();
    {
      const MutexLock lock(mutex());
      if (std::exchange(is_stopped_, true)) {
        return;
      }
      while (!calls_.empty()) {
        Finish(calls_.begin()->first, absl::CancelledError("the client has stopped"));
      }
      for (const auto& [address, target] : targets_) {
        EndRace(*target);  // or the end of an attempt would start the next one
      }
      for (Link* link : links_) {
        link->Close("");
      }
    }
    loop_.Drain();
  }

 private:
  // Starts the waiting calls, or takes the next step towards a connection.
  void Advance(const std::shared_ptr<Target>& target, TimePoint now) {
    if (!target->race.attempts.empty()) {
      return ContinueRace(target, now);
    }
    if (target->channel != nullptr) {
      if (target->channel->session == nullptr) {
        return;
      }
      if (target->channel->link->is_open()) {
        StartWaiting(*target);
      }
    }
    if (std::ranges::none_of(calls_, [&](const auto& one) { return Waits(one.second, *target); })) {
      return;
    }
    if (const std::shared_ptr<Channel> old = std::exchange(target->channel, nullptr)) {
      old->session->Shutdown();
    }
    if (now < target->paused_until) {
      return FailWaiting(*target, target->problem);
    }
    Resolve(target, now);
    const TimePoint wait_end =
        target->looked_up_at + (target->addresses.empty() ? kFirstLookupWait : kLookupWait);
    if (target->is_looking_up && now < wait_end) {
      WakeAt(wait_end);
    } else if (target->addresses.empty()) {
      FailWaiting(*target, fmt::format("no address of {} is known", target->host));
    } else {
      target->race.untried = target->addresses;
      target->rejection.clear();
      ContinueRace(target, now);
    }
  }

  void ContinueRace(const std::shared_ptr<Target>& target, TimePoint now) {
    Race& race = target->race;
    if (!race.untried.empty() && race.next_attempt <= now) {
      const std::shared_ptr<Channel> attempt = Connect(target, race.untried.front());
      if (attempt == nullptr) {
        EndRace(*target);
        return FailWaiting(*target, "the certificates are unusable");
      }
      race.attempts.push_back(attempt);
      race.untried.erase(race.untried.begin());
      race.next_attempt = now + kNextAddressDelay;
    }
    if (!race.untried.empty()) {
      WakeAt(race.next_attempt);
    } else if (race.attempts.size() == 1) {
      // Without an alternative, the calls need not wait a round trip for the server's settings.
      Choose(*target, *race.attempts.front());
    }
  }

  // Makes `winner` the connection for new calls. Does nothing unless it is in the race.
  void Choose(Target& target, const Channel& winner) {
    auto& attempts = target.race.attempts;
    const auto at = std::ranges::find(attempts, &winner, &std::shared_ptr<Channel>::get);
    if (at == attempts.end()) {
      return;
    }
    target.channel = *at;
    attempts.erase(at);
    EndRace(target);
    if (winner.session != nullptr && winner.link->is_open()) {
      StartWaiting(target);
    }
  }

  static void EndRace(Target& target) {
    for (const std::shared_ptr<Channel>& loser : std::exchange(target.race, {}).attempts) {
      loser->link->Close("");
    }
  }

  static bool Waits(const OpenCall& call, const Target& target) {
    return call.channel == nullptr && call.target.get() == &target;
  }

  void StartWaiting(const Target& target) {
    GrpcClientSession& session = *target.channel->session;
    for (auto& [number, call] : calls_) {
      if (Waits(call, target) && session.accepts_calls()) {
        call.channel = target.channel;
        call.stream = session.Start(number, call.path, std::move(call.request));
      }
    }
  }

  void OnResolved(const std::shared_ptr<Target>& target, SocketAddresses found) {
    if (target == nullptr) {
      return;
    }
    target->is_looking_up = false;
    if (!found.empty() && !AreSame(found, target->addresses)) {
      target->addresses = std::move(found);
      if (target->channel == nullptr ||
          !std::ranges::contains(target->addresses, target->channel->address)) {
        Disconnect(*target, fmt::format("{} has a new address", target->host));
      }
    }
    Advance(target, ReadSteadyTime());
  }

  // Returns null if the certificates are unusable.
  std::shared_ptr<Channel> Connect(const std::shared_ptr<Target>& target,
                                   const SocketAddress& address) {
    SslHandle tls = tls_.has_value() ? tls_->NewClientSession(target->host) : nullptr;
    if (tls_.has_value() && tls == nullptr) {
      return nullptr;
    }
    auto channel = std::make_shared<Channel>(Channel{.target = target, .address = address});
    channel->link = &loop_.Connect(
        address, std::move(tls),
        {.on_ready = [this, channel, host = target->host, port = target->port](
                         Link& /*link*/,
                         const SSL* ssl) { return OnReady(*channel, host, port, ssl); },
         .on_closed = [this, channel](
                          Link& /*link*/,
                          const std::string& problem) { OnClosed(*channel, problem); }});
    links_.insert(channel->link);
    return channel;
  }

  absl::StatusOr<std::unique_ptr<Session>> OnReady(Channel& channel, const std::string& host,
                                                   uint16_t port, const SSL* ssl) {
    if (ssl != nullptr) {
      const std::vector<tls::Certificate> chain = PeerChainOf(ssl);
      const std::string fault =
          chain.empty() ? "the server sent no certificate" : options_.check_server(host, chain);
      if (!fault.empty()) {
        return absl::UnavailableError(fault);
      }
      channel.certificate = std::make_shared<const std::string>(tls::ChainAsPem({chain.front()}));
    }
    std::unique_ptr<GrpcClientSession> session = GrpcClientSession::Create(
        {.authority = JoinHostPort(host, port),
         .uses_tls = ssl != nullptr,
         .authorization = options_.authorization,
         .is_peer = options_.is_peer,
         .max_message_bytes = options_.max_message_bytes,
         .on_output = [&channel] { channel.link->NoteOutput(); },
         .on_settings = [this, &channel] { OnSettings(channel); },
         .on_response =
             [this, &channel](uint64_t call, absl::StatusOr<std::string> response) {
               channel.has_responded = true;
               if (absl::IsUnavailable(response.status())) {
                 NoteFailure(channel, ReadSteadyTime());
               } else {
                 channel.failing_since = kNever;
               }
               Finish(call, std::move(response));
             }});
    channel.session = session.get();
    if (const std::shared_ptr<Target> target = channel.target.lock()) {
      Advance(target, ReadSteadyTime());
    }
    return session;
  }

  void OnSettings(const Channel& channel) {
    if (const std::shared_ptr<Target> target = channel.target.lock()) {
      Choose(*target, channel);
      // The next race starts with this address.
      const auto is_used = [&](const SocketAddress& one) { return one == channel.address; };
      std::ranges::stable_partition(target->addresses, is_used);
    }
  }

  // Replaces the connection if its calls have failed for kStaleAfter. A proxy without backends can
  // keep a connection healthy and still fail every call.
  static void NoteFailure(Channel& channel, TimePoint now) {
    channel.failing_since = std::min(channel.failing_since, now);
    const std::shared_ptr<Target> target = channel.target.lock();
    if (now - channel.failing_since >= kStaleAfter && target != nullptr &&
        target->channel.get() == &channel) {
      const auto is_other = [&](const SocketAddress& one) { return one != channel.address; };
      std::ranges::stable_partition(target->addresses, is_other);
      Disconnect(*target, "the server does not respond");
    }
  }

  void OnClosed(Channel& channel, std::string problem) {
    links_.erase(std::exchange(channel.link, nullptr));
    channel.session = nullptr;
    if (problem.empty()) {
      problem = "the server has closed the connection";
    }
    FailIf([&](const OpenCall& call) { return call.channel.get() == &channel; }, problem);
    const std::shared_ptr<Target> target = channel.target.lock();
    if (target == nullptr) {
      return;
    }
    const bool was_accepted = !problem.starts_with(kCannotConnect);
    if (std::erase_if(target->race.attempts,
                      [&](const auto& one) { return one.get() == &channel; }) > 0) {
      target->rejection = was_accepted ? problem : target->rejection;
      target->race.next_attempt = {};
      ContinueRace(target, ReadSteadyTime());
    } else if (target->channel.get() == &channel) {
      target->channel = nullptr;
      // A wrong certificate at one address explains more than a refusal at another.
      if (!was_accepted && !target->rejection.empty()) {
        problem = target->rejection;
      }
      FailWaiting(*target, problem);
      // A refused connection costs little, and a restarted server must be reached at once.
      if (!channel.has_responded && !problem.starts_with(kCannotConnect)) {
        Pause(*target, std::clamp(2 * target->pause, kMinPause, kMaxPause), problem);
      } else {
        target->pause = {};
      }
    }
  }

  static void Pause(Target& target, Duration pause, const std::string& problem) {
    target.pause = pause;
    target.paused_until = ReadSteadyTime() + pause;
    target.problem = problem;
  }

  void FailWaiting(const Target& target, const std::string& problem) {
    FailIf([&](const OpenCall& call) { return Waits(call, target); }, problem);
  }

  void FailIf(absl::FunctionRef<bool(const OpenCall&)> matches, const std::string& problem) {
    for (auto next = calls_.begin(); next != calls_.end();) {
      if (const auto at = next++; matches(at->second)) {
        Finish(at->first, absl::UnavailableError(problem));
      }
    }
  }

  void Finish(uint64_t number, absl::StatusOr<std::string> response) {
    auto ended = calls_.extract(number);
    if (ended.empty()) {
      return;
    }
    OpenCall& call = ended.mapped();
    SocketAddresses addresses = response.ok() ? SocketAddresses() : call.target->addresses;
    Result result{std::move(response), call.channel ? call.channel->certificate : nullptr,
                  std::move(addresses), /*was_started=*/call.channel != nullptr};
    loop_.Defer([done = std::move(call.done), result = std::move(result)]() mutable {
      done(std::move(result));
    });
  }

  static void Reset(const OpenCall& call) {
    if (call.channel != nullptr && call.channel->session != nullptr) {
      call.channel->session->Cancel(call.stream);
    }
  }

  // Most calls end early, and later calls have later deadlines, so this rarely sets a timer.
  void WakeAt(TimePoint time) {
    if (wakeups_.empty() || time < *wakeups_.begin()) {
      wakeups_.insert(time);
      loop_.RunAt(time, [weak = weak_from_this(), time] {
        if (const std::shared_ptr<Impl> self = weak.lock()) {
          self->wakeups_.erase(time);
          self->OnTimer(ReadSteadyTime());
        }
      });
    }
  }

  void OnTimer(TimePoint now) {
    TimePoint next_deadline = kNever;
    for (auto next = calls_.begin(); next != calls_.end();) {
      if (const auto at = next++; at->second.deadline <= now) {
        OnTimeout(at->second, now);
        Finish(at->first, absl::DeadlineExceededError("the call has timed out"));
      } else {
        next_deadline = std::min(next_deadline, at->second.deadline);
      }
    }
    if (next_deadline != kNever) {
      WakeAt(next_deadline);
    }
    for (const auto& [address, target] : targets_) {
      Advance(target, now);
    }
  }

  void OnTimeout(const OpenCall& call, TimePoint now) {
    Reset(call);
    Resolve(call.target, now);
    if (call.channel != nullptr) {
      NoteFailure(*call.channel, now);
    }
  }

  SharedLoop& loop_;
  const Options options_;
  std::optional<net::TlsContext> tls_;
  HostLookup lookup_;
  std::map<std::pair<std::string, uint16_t>, std::shared_ptr<Target>> targets_;
  std::map<uint64_t, OpenCall> calls_;
  std::set<Link*> links_;
  std::set<TimePoint> wakeups_;  // for which timers are set
  uint64_t last_call_ = 0;
  bool is_stopped_ = false;
};

GrpcClient::GrpcClient(SharedLoop& loop, Options options)
    : impl_(std::make_shared<Impl>(loop, std::move(options))) {}

GrpcClient::~GrpcClient() { Stop(); }

uint64_t GrpcClient::Call(const std::string& host, uint16_t port, std::string_view path,
                          std::string request, Duration timeout, Done done) {
  const TimePoint now = ReadSteadyTime();
  const MutexLock lock(impl_->mutex());
  return impl_->Call({.target = impl_->TargetAt(host, port),
                      .path = path,
                      .request = std::move(request),
                      .deadline = now + timeout,
                      .done = std::move(done)},
                     now);
}

void GrpcClient::Cancel(uint64_t call) {
  const MutexLock lock(impl_->mutex());
  impl_->Cancel(call);
}

void GrpcClient::Resolve(const std::string& host, uint16_t port) {
  const MutexLock lock(impl_->mutex());
  impl_->Resolve(impl_->TargetAt(host, port), ReadSteadyTime());
}

void GrpcClient::Disconnect(const std::string& host, uint16_t port, const std::string& problem) {
  const MutexLock lock(impl_->mutex());
  impl_->DisconnectAndPause(*impl_->TargetAt(host, port), problem);
}

void GrpcClient::Stop() { impl_->Stop(); }

}  // namespace kvorum::http
