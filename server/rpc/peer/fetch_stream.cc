#include "server/rpc/peer/fetch_stream.h"

#include <grpc/support/time.h>

#include <atomic>
#include <utility>

namespace kvorum::rpc {

// Lives until both its FetchStream and gRPC are done with it. Keeps a hold on the call while
// further fetches may come, since those begin outside of a reaction.
class FetchStream::Reactor final
    : public grpc::ClientBidiReactor<v1::FetchRequest, v1::FetchResponse>,
      public std::enable_shared_from_this<Reactor> {
 public:
  Reactor(CallbackThreads& threads, PeerConnectionPointer connection)
      : threads_(threads), connection_(std::move(connection)) {}

  void Fetch(const v1::FetchRequest& request, v1::FetchResponse& response, Done done) {
    const bool is_first = !is_held_.exchange(true);
    if (is_first) {
      self_ = shared_from_this();
      connection_->stub->async()->FetchStream(&context_, this);
      AddHold();
    }
    done_ = std::move(done);
    open_steps_ = 2;
    StartRead(&response);
    StartWrite(&request);
    if (is_first) {
      StartCall();
    }
  }

  void Close() {
    if (is_held_.exchange(false)) {
      context_.TryCancel();
      RemoveHold();
    }
  }

  void OnReadDone(bool ok) override { OnStepDone(ok); }
  void OnWriteDone(bool ok) override { OnStepDone(ok); }

  void OnDone(const grpc::Status& status) override {
    const std::shared_ptr<Reactor> self = std::move(self_);
    if (const Done done = std::exchange(done_, nullptr)) {
      done(status.ok() ? grpc::Status(grpc::StatusCode::INTERNAL, "no answer") : status);
    }
  }

  const PeerConnectionPointer& connection() const { return connection_; }
  grpc::ClientContext& context() { return context_; }

 private:
  // The response also waits for the write to complete, because the next write can follow at once.
  void OnStepDone(bool ok) {
    if (!ok) {
      has_failed_ = true;
    }
    if (--open_steps_ > 0) {
      return;
    }
    if (has_failed_) {
      is_held_ = false;
      RemoveHold();  // OnDone reports the error
    } else {
      std::exchange(done_, nullptr)(grpc::Status::OK);
    }
  }

  const CallbackThreads::Hold threads_;
  const PeerConnectionPointer connection_;
  grpc::ClientContext context_;  // destroyed before the channel that it refers to
  std::shared_ptr<Reactor> self_;
  Done done_;  // of the fetch in flight
  std::atomic<int> open_steps_ = 0;
  std::atomic<bool> has_failed_ = false;
  std::atomic<bool> is_held_ = false;
};

FetchStream::FetchStream(CallbackThreads& threads, PeerConnectionPointer connection,
                         Duration timeout)
    : reactor_(std::make_shared<Reactor>(threads, std::move(connection))) {
  context().set_deadline(gpr_time_from_nanos((kLife + timeout).count(), GPR_TIMESPAN));
}

FetchStream::~FetchStream() { reactor_->Close(); }

void FetchStream::Fetch(const v1::FetchRequest& request, v1::FetchResponse& response, Done done) {
  reactor_->Fetch(request, response, std::move(done));
}

const PeerConnectionPointer& FetchStream::connection() const { return reactor_->connection(); }
grpc::ClientContext& FetchStream::context() { return reactor_->context(); }

std::shared_ptr<FetchStream> FetchMode::Choose(CallbackThreads& threads,
                                               const PeerConnectionPointer& connection,
                                               Duration timeout, TimePoint now) {
  if (now >= period_end_ || (stream_ != nullptr && stream_->connection() != connection)) {
    const bool pays = fetch_count_ >= kMinFetches;
    stream_ = pays ? std::make_shared<FetchStream>(threads, connection, timeout) : nullptr;
    period_end_ = now + FetchStream::kLife;
    fetch_count_ = 0;
  }
  ++fetch_count_;
  return stream_;
}

void FetchMode::Reset() {
  stream_ = nullptr;
  fetch_count_ = 0;
}

}  // namespace kvorum::rpc
