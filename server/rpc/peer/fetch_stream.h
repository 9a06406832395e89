#pragma once

#include <grpcpp/client_context.h>

#include <functional>
#include <memory>

#include "server/base/time.h"
#include "server/rpc/peer/peer_channels.h"
#include "server/rpc/transport/callback_threads.h"

namespace kvorum::rpc {

// One call of RaftService.FetchStream, for fetches that follow each other closely: a message costs
// less than a call does. It takes fetches for kLife only, so that the call's deadline serves as
// that of each and no timer of ours is needed. Ends when it is destroyed; one fetch at a time.
class FetchStream {
 public:
  static constexpr Duration kLife = std::chrono::milliseconds(100);

  using Done = std::function<void(const grpc::Status&)>;

  // `timeout`: of each fetch.
  FetchStream(CallbackThreads& threads, PeerConnectionPointer connection, Duration timeout);
  ~FetchStream();
  FetchStream(const FetchStream&) = delete;
  FetchStream& operator=(const FetchStream&) = delete;

  // As the unary call: `done` comes once, on a thread of gRPC, and keeps this and both messages
  // alive. REQUIRES: the fetch before it ended with OK.
  void Fetch(const v1::FetchRequest& request, v1::FetchResponse& response, Done done);

  const PeerConnectionPointer& connection() const;
  grpc::ClientContext& context();

 private:
  class Reactor;

  const std::shared_ptr<Reactor> reactor_;
};

// Chooses for each fetch from one peer between a call of its own and a stream. Owned by PeerClient,
// whose lock guards it.
class FetchMode {
 public:
  // A stream pays from so many fetches within its life on.
  static constexpr int kMinFetches = 4;
  // A peer that does not know the method is asked again after so long: it may be upgraded.
  static constexpr Duration kUnknownFor = std::chrono::minutes(1);

  // Null: a call of its own.
  std::shared_ptr<FetchStream> Choose(CallbackThreads& threads,
                                      const PeerConnectionPointer& connection, Duration timeout,
                                      TimePoint now);
  // The last request failed or was given up.
  void Reset();
  void OnUnknownMethod(TimePoint now) { unknown_until_ = now + kUnknownFor; }

 private:
  std::shared_ptr<FetchStream> stream_;
  TimePoint period_end_;  // of the stream's life, and of the count
  int fetch_count_ = 0;
  TimePoint unknown_until_;
};

}  // namespace kvorum::rpc
