#include "server/net/http/shared_loop.h"

#include <pthread.h>
#include <sys/socket.h>

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <future>
#include <optional>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include "server/base/errors.h"
#include "server/net/stream.h"
#include "server/runtime/clock.h"

namespace kvorum::http {

class SharedLoop::Impl {
 public:
  using LinkPointer = std::shared_ptr<SocketLink>;

  Impl(const std::string& thread_name, BatchRunner run_batch) : run_batch_(std::move(run_batch)) {
    ScheduleTick();
    thread_ = std::thread([this, thread_name] {
      ::pthread_setname_np(::pthread_self(), thread_name.c_str());
      io.run();
    });
  }
  ~Impl() {
    io.stop();
    thread_.join();
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  // Handles an event on the loop's thread. It runs `step` with the lock, then the tasks that were
  // deferred, and then flushes.
  void Handle(absl::FunctionRef<void()> step) {
    {
      const MutexLock lock(mutex);
      is_handling_ = true;
      step();
      is_handling_ = false;
      running_.swap(deferred_);
    }
    const auto run = [this] {
      for (Task& task : running_) {
        task();
      }
    };
    running_.size() > 1 && run_batch_ != nullptr ? run_batch_(run) : run();
    running_.clear();
    Flush();
  }

  void Defer(Task task) {
    if (deferred_.empty() && !is_handling_) {
      asio::post(io, [this] { Handle([] {}); });
    }
    deferred_.push_back(std::move(task));
  }

  void NoteOutput(LinkPointer link) {
    with_output_.push_back(std::move(link));
    has_output_ = true;
  }

  void Flush();

  Mutex mutex;  // guards all members, and the links
  asio::io_context io{1};
  std::set<LinkPointer> links;
  // Shared by the links, so that an idle one holds no buffer.
  std::vector<char> input = std::vector<char>(kMaxUnsentBytes);
  std::string output;

 private:
  void ScheduleTick();

  const BatchRunner run_batch_;
  asio::steady_timer tick_timer_{io};
  std::vector<Task> deferred_;
  std::vector<Task> running_;  // only the loop's thread uses it
  bool is_handling_ = false;
  std::vector<LinkPointer> with_output_;
  std::atomic<bool> has_output_ = false;  // saves most callers of Flush the lock
  std::thread thread_;
};

// Until it has a session, only the loop's thread uses its socket, so a TLS handshake runs without
// the lock.
class SharedLoop::SocketLink final : public Link, public std::enable_shared_from_this<SocketLink> {
 public:
  SocketLink(Impl& loop, SslHandle tls, LinkCallbacks callbacks)
      : loop_(loop), callbacks_(std::move(callbacks)), tls_(std::move(tls)) {}

  void Adopt(int fd) {
    socket_ = net::AdoptSocket(loop_.io, fd);
    socket_.has_value() ? Start() : Close("the socket cannot be polled");
  }

  void Connect(const SocketAddress& address);

  void NoteOutput() override {
    if (!std::exchange(has_output_, true)) {
      loop_.NoteOutput(shared_from_this());
    }
  }

  void Close(std::string problem) override {
    if (std::exchange(is_open_, false)) {
      asio::post(loop_.io, [this, self = shared_from_this(), problem = std::move(problem)] {
        loop_.Handle([&] { Destroy(problem); });
      });
    }
  }

  bool is_open() const override { return is_open_; }

  void Flush() {
    has_output_ = false;
    if (!is_open_ || session_ == nullptr) {
      return;
    }
    if (!is_blocked_) {
      Write();
    }
    if (!session_->problem().empty() || (session_->is_done() && unsent_.empty())) {
      Close(session_->problem());
    } else if (!session_->wants_input() || session_->unsent_bytes() > kMaxBacklogBytes) {
      Close("the peer does not read its responses");
    }
  }

  void Tick(TimePoint now) {
    if (session_ != nullptr) {
      session_->Tick(now);
    } else if (stream_.has_value() && setup_timer_.HasExpired(now, kHandshakeLimit)) {
      Close(TookTooLong("the TLS handshake", kHandshakeLimit));
    } else if (socket_.has_value() && setup_timer_.HasExpired(now, kConnectLimit)) {
      FailToConnect(TookTooLong("connecting", kConnectLimit));
    }
  }

 private:
  // A connection takes one round trip, and its first packet may be lost.
  static constexpr Duration kConnectLimit = std::chrono::seconds(3);
  static constexpr Duration kHandshakeLimit = std::chrono::seconds(5);
  // A peer has few calls open, and a response has at most 16 MiB.
  static constexpr size_t kMaxBacklogBytes = size_t{128} << 20;

  // Returns a completion handler that runs `step` as an event of the loop, unless this link has
  // been closed.
  template <typename Step>
  auto Then(Step step) {
    return [this, self = shared_from_this(), step](const auto&... result) {
      loop_.Handle([&] { is_open_ ? step(result...) : void(); });
    };
  }

  void FailToConnect(const std::string& cause) { Close(std::string(kCannotConnect) + cause); }

  // REQUIRES: `socket_` is connected.
  void Start() {
    net::Stream& stream =
        stream_.emplace(std::exchange(socket_, std::nullopt).value(), std::move(tls_));
    stream.EnableDuplex(kMaxUnsentBytes);
    setup_timer_.Restart();
    asio::post(loop_.io, [&stream, done = Then([this](bool ok) { ok ? OnReady() : Fail(); })] {
      stream.tls() == nullptr ? done(true) : stream.Handshake(done);
    });
  }

  net::Stream& stream() { return stream_.value(); }

  void OnReady() {
    absl::StatusOr<std::unique_ptr<Session>> session = callbacks_.on_ready(*this, stream().tls());
    if (!session.ok()) {
      return Close(MessageOf(session.status()));
    }
    session_ = *std::move(session);
    Read();
  }

  void Read() {
    const std::optional<size_t> size = stream().ReadSome(loop_.input);
    if (!size.has_value()) {
      return Fail();
    }
    if (*size > 0) {
      session_->Receive({loop_.input.data(), *size});
    }
    NoteOutput();
    stream().WaitToRead(Then([this](bool ok) { ok ? Read() : Fail(); }));
  }

  // Writes once, because the calling thread has other work. The loop continues a large message.
  void Write() {
    std::string_view bytes = unsent_;
    const bool is_retry = !bytes.empty();
    if (!is_retry) {
      loop_.output.clear();
      session_->Produce(loop_.output);
      bytes = loop_.output;
    }
    const std::optional<size_t> written = bytes.empty() ? 0 : stream().WriteSome(bytes);
    if (!written.has_value()) {
      return Fail();
    }
    is_blocked_ = is_retry || bytes.size() >= kMaxUnsentBytes || *written < bytes.size();
    std::string(bytes.substr(*written)).swap(unsent_);
    if (is_blocked_) {
      stream().WaitToWrite(Then([this](bool ok) {
        is_blocked_ = false;
        ok ? NoteOutput() : Fail();
      }));
    }
  }

  void Fail() { Close(stream().tls_error()); }

  void Destroy(const std::string& problem) {
    socket_.reset();
    if (stream_.has_value()) {
      stream_->Close();
    }
    session_.reset();
    callbacks_.on_closed(*this, problem);
    loop_.links.erase(shared_from_this());
  }

  Impl& loop_;
  const LinkCallbacks callbacks_;
  SslHandle tls_;                                // until the stream takes it
  std::optional<asio::ip::tcp::socket> socket_;  // while it connects
  std::optional<net::Stream> stream_;
  std::unique_ptr<Session> session_;
  std::string unsent_;  // that the socket has not accepted
  TickTimer setup_timer_;
  bool is_open_ = true;
  bool has_output_ = false;
  bool is_blocked_ = false;  // a write waits for the socket
};

void SharedLoop::SocketLink::Connect(const SocketAddress& address) {
  const int fd = ::socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  socket_ = fd < 0 ? std::nullopt : net::AdoptSocket(loop_.io, fd);
  if (!socket_.has_value()) {
    return FailToConnect(std::strerror(errno));
  }
  asio::ip::tcp::endpoint endpoint;
  std::memcpy(endpoint.data(), address.get(), address.size);
  setup_timer_.Restart();
  socket_->async_connect(endpoint, Then([this](const asio::error_code& error) {
                           error ? FailToConnect(error.message()) : Start();
                         }));
}

void SharedLoop::Impl::Flush() {
  if (!has_output_) {
    return;
  }
  const MutexLock lock(mutex);
  // A session can note more output while it produces some.
  for (size_t i = 0; i < with_output_.size(); ++i) {  // NOLINT(modernize-loop-convert)
    with_output_[i]->Flush();
  }
  with_output_.clear();
  has_output_ = false;
}

void SharedLoop::Impl::ScheduleTick() {
  tick_timer_.expires_after(Limits().tick);
  tick_timer_.async_wait([this](const asio::error_code& /*error*/) {
    Handle([this] {
      for (const LinkPointer& link : links) {
        link->Tick(ReadSteadyTime());
      }
    });
    ScheduleTick();
  });
}

SharedLoop::SharedLoop(const std::string& thread_name, BatchRunner run_batch)
    : impl_(std::make_unique<Impl>(thread_name, std::move(run_batch))) {}

SharedLoop::~SharedLoop() = default;

void SharedLoop::Flush() { impl_->Flush(); }

void SharedLoop::Drain() {
  std::packaged_task<void()> reached([this] { impl_->Handle([] {}); });
  const std::future<void> done = reached.get_future();
  // Asio queues the posts of a running handler only when it returns, so they can follow the first
  // post here. The second post follows them.
  asio::post(impl_->io, [&io = impl_->io, reached = std::move(reached)]() mutable {
    asio::post(io, [reached = std::move(reached)]() mutable { reached(); });
  });
  done.wait();
}

Mutex& SharedLoop::mutex() { return impl_->mutex; }

Link& SharedLoop::Adopt(int fd, SslHandle tls, LinkCallbacks callbacks) {
  const auto link = std::make_shared<SocketLink>(*impl_, std::move(tls), std::move(callbacks));
  impl_->links.insert(link);
  link->Adopt(fd);
  return *link;
}

Link& SharedLoop::Connect(const SocketAddress& address, SslHandle tls, LinkCallbacks callbacks) {
  const auto link = std::make_shared<SocketLink>(*impl_, std::move(tls), std::move(callbacks));
  impl_->links.insert(link);
  link->Connect(address);
  return *link;
}

void SharedLoop::Defer(Task task) { impl_->Defer(std::move(task)); }

void SharedLoop::RunAt(TimePoint time, Task task) {
  auto timer = std::make_unique<asio::steady_timer>(impl_->io, ToSteadyTime(time));
  asio::steady_timer& started = *timer;
  started.async_wait([&loop = *impl_, timer = std::move(timer),
                      task = std::move(task)](const asio::error_code& /*error*/) mutable {
    loop.Handle([&] { task(); });
  });
}

}  // namespace kvorum::http
