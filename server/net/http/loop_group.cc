#include "server/net/http/loop_group.h"

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/log.h"

namespace kvorum::http {
namespace {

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

}  // namespace

LoopGroup::LoopGroup(Server::Options options)
    : options_(std::move(options)),
      admission_(AdmissionOptionsOf(options_), options_.budgets),
      connections_(options_.loops),
      readings_(options_.loops) {
  KVORUM_CHECK(options_.loops == 1 || (options_.loops > 1 && !options_.evicts),
               "the server {} cannot have {} loops", options_.name, options_.loops);
}

size_t LoopGroup::Assign() {
  const MutexLock lock(mutex_);
  size_t chosen = next_loop_;
  for (size_t step = 1; step < options_.loops; ++step) {
    const size_t loop = (next_loop_ + step) % options_.loops;
    chosen = connections_[loop] < connections_[chosen] ? loop : chosen;
  }
  ++connections_[chosen];
  next_loop_ = (chosen + 1) % options_.loops;
  return chosen;
}

void LoopGroup::Release(size_t loop) {
  const MutexLock lock(mutex_);
  --connections_[loop];
}

void LoopGroup::Report(std::string_view problem) {
  ++rejections_;
  if (++recent_problems_ <= kMaxLogLines) {
    LogLine(LogLevel::kWarning, options_.name, problem);
  }
}

void LoopGroup::OnTick(size_t loop, TimePoint now, const Reading& reading) {
  std::optional<Validity> first_to_expire;
  {
    const MutexLock lock(mutex_);
    readings_[loop] = reading;
    for (const Reading& each : readings_) {
      first_to_expire = Earlier(first_to_expire, each.first_to_expire);
    }
  }
  if (loop != 0) {
    return;
  }
  if (now >= log_interval_end_) {
    log_interval_end_ = now + kLogInterval;
    if (const int64_t problems = recent_problems_.exchange(0); problems > kMaxLogLines) {
      LogWarning(options_.name, "{} more problems with connections were not logged",
                 problems - kMaxLogLines);
    }
  }
  if (options_.on_first_expiry != nullptr) {
    options_.on_first_expiry(first_to_expire);
  }
}

Server::Numbers LoopGroup::numbers() const {
  Server::Numbers numbers{.rejections = rejections_, .handshake_failures = handshake_failures_};
  const MutexLock lock(mutex_);
  for (size_t loop = 0; loop < options_.loops; ++loop) {
    numbers.connections += connections_[loop];
    numbers.busy_time += readings_[loop].busy_time / std::ssize(readings_);
    numbers.delay = std::max(numbers.delay, readings_[loop].delay);
  }
  return numbers;
}

}  // namespace kvorum::http
