#include "server/faults/proxy.h"

#include <grpcpp/alarm.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/ext/health_check_service_server_builder_option.h>

#include <utility>

#include "server/base/status_macros.h"
#include "server/rpc/transport/transport_options.h"
#include "server/rpc/transport/transport_security.h"

namespace kvorum::faults {
namespace {

std::string TakeBytes(grpc::ByteBuffer& buffer) {
  grpc::Slice slice;
  const bool has_bytes = buffer.DumpToSingleSlice(&slice).ok();
  buffer.Clear();
  return has_bytes ? std::string(slice.begin(), slice.end()) : std::string();
}

grpc::ByteBuffer ToBuffer(const std::string& bytes) {
  const grpc::Slice slice(bytes);
  return {&slice, 1};
}

// Copies metadata, except the keys that gRPC adds to every call.
template <typename Context, typename Add>
void CopyMetadata(const std::multimap<grpc::string_ref, grpc::string_ref>& from, Context& to,
                  Add add) {
  // gRPC aborts the process when it is given metadata that it may receive but not send.
  const auto slice = [](grpc::string_ref text) {
    return grpc_slice_from_static_buffer(text.data(), text.size());
  };
  for (const auto& [key, value] : from) {
    if (!key.starts_with("grpc-") && key != "user-agent" &&
        grpc_header_key_is_legal(slice(key)) != 0 &&
        (key.ends_with("-bin") || grpc_header_nonbin_value_is_legal(slice(value)) != 0)) {
      (to.*add)(std::string(key.begin(), key.end()), std::string(value.begin(), value.end()));
    }
  }
}

}  // namespace

// One proxied call. Requests and responses form two chains of operations, and only the response
// chain writes to the caller. It owns itself until both sides are done. All gRPC callbacks go
// through Locked.
class Proxy::Call final : public grpc::ServerGenericBidiReactor,
                          public std::enable_shared_from_this<Call> {
 public:
  Call(Proxy& proxy, grpc::GenericCallbackServerContext& incoming)
      : hold_(proxy.threads_), relay_(proxy), incoming_(incoming) {}

  void Begin() {
    MutexLock lock(mutex_);
    self_ = shared_from_this();
    const bool has_deadline = incoming_.deadline() != std::chrono::system_clock::time_point::max();
    interceptor_ = relay_.make_tap_({incoming_.method(), incoming_.peer(), has_deadline});
    if (!interceptor_->is_local()) {
      outgoing_.set_deadline(incoming_.raw_deadline());
      CopyMetadata(incoming_.client_metadata(), outgoing_, &grpc::ClientContext::AddMetadata);
      relay_.stub_.PrepareBidiStreamingCall(&outgoing_, incoming_.method(), {}, &controller_);
      controller_.call = self_;
      controller_.AddHold();
      is_connected_ = true;
      controller_.StartCall();
    }
    StartRead(&request_);
  }

  void OnReadDone(bool ok) override { Locked(&Call::PassRequest, ok); }
  void OnWriteDone(bool) override { Locked(&Call::OnSent); }
  void OnCancel() override { outgoing_.TryCancel(); }
  void OnDone() override { self_.reset(); }

 private:
  struct ToController final : grpc::ClientBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
    void OnReadInitialMetadataDone(bool ok) override { call->Locked(&Call::PassHeaders, ok); }
    void OnReadDone(bool ok) override { call->Locked(&Call::PassResponse, ok); }
    void OnWriteDone(bool ok) override { call->Locked(&Call::OnRequestPassed, ok); }
    void OnDone(const grpc::Status& status) override {
      std::exchange(call, nullptr)->Locked(&Call::PassStatus, status);
    }

    std::shared_ptr<Call> call;
  };

  template <typename Method, typename... Args>
  void Locked(Method method, const Args&... args) {
    const std::shared_ptr<Call> alive = shared_from_this();
    MutexLock lock(mutex_);
    (this->*method)(args...);
  }

  // REQUIRES: the caller's side is not finished, which keeps this alive.
  void After(std::chrono::milliseconds time, void (Call::*next)()) {
    if (time.count() == 0) {
      return (this->*next)();
    }
    const gpr_timespec span = gpr_time_from_millis(time.count(), GPR_TIMESPAN);
    alarm_.emplace().Set(gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), span),
                         [this, next](bool) { Locked(next); });
  }

  void PassRequest(bool has_request) {
    std::string request = TakeBytes(request_);
    if (interceptor_->is_local()) {
      return Send(*interceptor_->OnRequest(request));
    }
    if (!is_connected_) {
      return;
    }
    if (!has_request) {
      has_all_requests_ = true;
      return controller_.StartWritesDone();
    }
    refusal_ = interceptor_->OnRequest(request);
    if (refusal_.has_value()) {
      return outgoing_.TryCancel();  // which ends the chain of responses
    }
    request_ = ToBuffer(request);
    controller_.StartWrite(&request_);
  }

  void OnRequestPassed(bool ok) {
    if (ok && is_connected_) {
      request_.Clear();
      StartRead(&request_);
    }
  }

  // A streaming caller may wait for the headers. Other callers get them with the response.
  void PassHeaders(bool has_headers) {
    if (has_headers) {
      CopyMetadata(outgoing_.GetServerInitialMetadata(), incoming_,
                   &grpc::CallbackServerContext::AddInitialMetadata);
      if (!has_all_requests_) {
        StartSendInitialMetadata();
      }
    }
    controller_.StartRead(&response_);
  }

  void PassResponse(bool has_response) {
    if (!has_response) {
      return Disconnect();
    }
    Send(interceptor_->OnResponse(TakeBytes(response_)));
  }

  void PassStatus(const grpc::Status& status) {
    if (!reply_.end.has_value()) {
      CopyMetadata(outgoing_.GetServerTrailingMetadata(), incoming_,
                   &grpc::CallbackServerContext::AddTrailingMetadata);
      Send(refusal_.value_or(Interceptor::Reply{.end = status}));
    }
  }

  void Send(Interceptor::Reply reply) {
    reply_ = std::move(reply);
    After(reply_.delay, &Call::WriteReply);
  }

  void WriteReply() {
    if (!reply_.message.has_value()) {
      return OnSent();
    }
    response_ = ToBuffer(*reply_.message);
    StartWrite(&response_);
  }

  void OnSent() {
    if (reply_.end.has_value()) {
      return After(reply_.linger, &Call::End);
    }
    response_.Clear();
    controller_.StartRead(&response_);
  }

  void End() {
    outgoing_.TryCancel();
    Disconnect();
    const bool is_closing = relay_.is_closing_;
    const grpc::Status status = is_closing ? BrokenConnection() : *reply_.end;
    interceptor_->OnEnd(incoming_.IsCancelled() && !is_closing ? std::nullopt
                                                               : std::optional(status));
    Finish(status);
  }

  void Disconnect() {
    if (std::exchange(is_connected_, false)) {
      controller_.RemoveHold();
    }
  }

  const rpc::CallbackThreads::Hold hold_;
  Proxy& relay_;
  grpc::GenericCallbackServerContext& incoming_;
  grpc::ClientContext outgoing_;
  ToController controller_;
  std::shared_ptr<Call> self_;

  Mutex mutex_;  // guards all below
  std::unique_ptr<Interceptor> interceptor_;
  std::optional<grpc::Alarm> alarm_;
  grpc::ByteBuffer request_;
  grpc::ByteBuffer response_;
  Interceptor::Reply reply_;
  std::optional<Interceptor::Reply> refusal_;
  bool has_all_requests_ = false;
  bool is_connected_ = false;  // operations on `controller_` may begin
};

Proxy::Proxy(const std::string& target, TapMaker make_tap)
    : make_tap_(std::move(make_tap)),
      stub_(grpc::CreateCustomChannel(target, rpc::PlaintextChannelCredentials(),
                                      rpc::PeerChannelArguments())) {}

absl::StatusOr<std::unique_ptr<Proxy>> Proxy::Start(const rpc::ListeningServer::Options& listener,
                                                    const std::string& target, TapMaker make_tap) {
  std::unique_ptr<Proxy> proxy(new Proxy(target, std::move(make_tap)));
  grpc::ServerBuilder builder;
  rpc::ApplyListenerOptions(builder, listener);
  // Health checks are forwarded to the controller too.
  builder.SetOption(std::make_unique<grpc::HealthCheckServiceServerBuilderOption>(nullptr));
  builder.RegisterCallbackGenericService(proxy.get());
  KVORUM_ASSIGN_OR_RETURN(proxy->server_, rpc::ListeningServer::Start(builder, listener));
  return proxy;
}

Proxy::~Proxy() {
  is_closing_ = true;
  server_.reset();
}

grpc::ServerGenericBidiReactor* Proxy::CreateReactor(grpc::GenericCallbackServerContext* context) {
  const auto call = std::make_shared<Call>(*this, *context);
  call->Begin();
  return call.get();
}

}  // namespace kvorum::faults
