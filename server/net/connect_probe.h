#pragma once

#include <functional>
#include <thread>
#include <vector>

#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/net/host_lookup.h"

namespace kvorum {

enum class ProbeResult {
  kConnected,  // somebody listens there
  kRefused,    // the host is up and nobody listens: the process is gone
  kSilent,     // neither within the time limit, or there is no way there
};

// Makes fresh TCP connections to find out why a call failed: a reset connection says nothing about
// the process behind it, a refused one does, and only the socket's own error tells them apart
// reliably (never the text of a gRPC status). Owned by PeerClient; one thread of its own for all
// connections at once, so that a silent host does not hold up the news of another. Probe may be
// called by any thread.
class ConnectProbe {
 public:
  // Above the round trip between regions: a refusal from there must be heard.
  static constexpr Duration kTimeLimit = std::chrono::milliseconds(300);
  // Each peer has at most one probe outstanding, and there are few peers; more are dropped as
  // silent.
  static constexpr size_t kMaxQueued = 256;

  using Done = std::function<void(ProbeResult)>;

  ConnectProbe();
  ~ConnectProbe();
  ConnectProbe(const ConnectProbe&) = delete;
  ConnectProbe& operator=(const ConnectProbe&) = delete;

  // `done` is called once, on the probe's thread; inside the call if the probe is stopped or full.
  // Without addresses there is nobody to hear: silent, once the time limit is over.
  void Probe(SocketAddresses addresses, Done done) EXCLUDES_LOCK(mutex_);

  // Answers what is queued, then ends the thread. Idempotent.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  class Connecting;
  class Attempt;
  struct Request {
    SocketAddresses addresses;
    Done done;
  };

  void Run() EXCLUDES_LOCK(mutex_);
  // False once the probe is stopped.
  bool TakeQueued(std::vector<Attempt>& attempts) EXCLUDES_LOCK(mutex_);
  void Wake() const;
  // Until a socket, a deadline or Wake has something to say.
  void Await(const std::vector<Attempt>& attempts) const;

  const int wake_;  // an eventfd
  Mutex mutex_;
  std::vector<Request> queue_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace kvorum
