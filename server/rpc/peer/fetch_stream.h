#pragma once

#include <grpcpp/client_context.h>

#include <functional>
#include <memory>

#include "server/base/time.h"
#include "server/rpc/compat/callback_threads.h"
#include "server/rpc/peer/peer_channels.h"

namespace kvorum::rpc {

// One RaftService.FetchStream call, used for frequent fetches because a message costs less than a
// call. It accepts fetches only for kLife, so that the call's deadline can serve for every fetch
// and no timer is needed. It carries one fetch at a time. The destructor ends the call.
class FetchStream {
 public:
  static constexpr Duration kLife = std::chrono::milliseconds(100);

  using Done = std::function<void(const grpc::Status&)>;

  // `timeout` applies to each fetch.
  FetchStream(CallbackThreads& threads, PeerConnectionPointer connection, Duration timeout);
  ~FetchStream();
  FetchStream(const FetchStream&) = delete;
  FetchStream& operator=(const FetchStream&) = delete;

  // Sends a fetch. As with a unary call, `done` is called once on a gRPC thread, and must keep this
  // object and both messages alive. REQUIRES: the previous fetch ended with OK.
  void Fetch(const v1::FetchRequest& request, v1::FetchResponse& response, Done done);

  const PeerConnectionPointer& connection() const;
  grpc::ClientContext& context();

 private:
  class Reactor;

  const std::shared_ptr<Reactor> reactor_;
};

// Chooses between a unary call and a stream for each fetch from one peer. Owned by PeerClient,
// whose lock guards it.
class FetchMode {
 public:
  // A stream is cheaper if it carries at least this many fetches.
  static constexpr int kMinFetches = 4;

  // Returns the stream to use, or null for a unary call.
  std::shared_ptr<FetchStream> Choose(CallbackThreads& threads,
                                      const PeerConnectionPointer& connection, Duration timeout,
                                      TimePoint now);
  // Call it after a request has failed or was abandoned.
  void Reset();

 private:
  std::shared_ptr<FetchStream> stream_;
  TimePoint period_end_;  // when the stream expires and the count restarts
  int fetch_count_ = 0;
};

}  // namespace kvorum::rpc
