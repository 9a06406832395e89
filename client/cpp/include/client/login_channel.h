#pragma once

#include <grpcpp/create_channel.h>
#include <grpcpp/support/client_interceptor.h>
#include <grpcpp/version_info.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/internal/sysinfo.h"
#include "absl/strings/escaping.h"
#include "client/common/tls/stores.h"

// Sends a user and a password with every gRPC call, as HTTP Basic authentication (RFC 7617). It is
// header-only and not installed, because controllers use it too.
namespace kvorum::client {

inline constexpr std::string_view kLoginMetadataKey = "authorization";
inline constexpr std::string_view kLoginScheme = "Basic ";

// Returns the value of kLoginMetadataKey.
inline std::string LoginHeaderOf(const tls::Login& login) {
  return std::string(kLoginScheme) + absl::Base64Escape(login.user + ':' + login.password);
}

// Parses the value of kLoginMetadataKey. Returns nullopt if it is malformed.
inline std::optional<tls::Login> ParseLogin(std::string_view value) {
  std::string text;
  if (!value.starts_with(kLoginScheme) ||
      !absl::Base64Unescape(std::string(value.substr(kLoginScheme.size())), &text)) {
    return std::nullopt;
  }
  const size_t colon = text.find(':');
  if (colon == std::string::npos) {
    return std::nullopt;
  }
  return tls::Login{text.substr(0, colon), text.substr(colon + 1)};
}

// Adds the login to the calls of one channel. gRPC's call credentials cannot do that, because they
// do not work without TLS.
class LoginSender final : public grpc::experimental::ClientInterceptorFactoryInterface {
 public:
  explicit LoginSender(const tls::Login& login) : value_(LoginHeaderOf(login)) {}

  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo* /*call*/) override {
    return new Interceptor(value_);  // gRPC owns it
  }

 private:
  class Interceptor final : public grpc::experimental::Interceptor {
   public:
    explicit Interceptor(std::string value) : value_(std::move(value)) {}

    void Intercept(grpc::experimental::InterceptorBatchMethods* batch) override {
      if (batch->QueryInterceptionHookPoint(
              grpc::experimental::InterceptionHookPoints::PRE_SEND_INITIAL_METADATA)) {
        batch->GetSendInitialMetadata()->emplace(kLoginMetadataKey, value_);
      }
      batch->Proceed();
    }

   private:
    const std::string value_;
  };

  const std::string value_;
};

// Creates a channel whose calls carry `login`, if it is set.
inline std::shared_ptr<grpc::Channel> CreateLoginChannel(
    const std::string& target, const std::shared_ptr<grpc::ChannelCredentials>& credentials,
    const grpc::ChannelArguments& arguments, const std::optional<tls::Login>& login) {
#if GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR == 51
  // This gRPC locks a mutex between connect() and reading errno. When a mutex first has two
  // waiters, Abseil looks up the CPU frequency, which sets errno and would fail the connection.
  absl::base_internal::NominalCPUFrequency();
#endif
  if (!login.has_value()) {
    return grpc::CreateCustomChannel(target, credentials, arguments);
  }
  std::vector<std::unique_ptr<grpc::experimental::ClientInterceptorFactoryInterface>> senders;
  senders.push_back(std::make_unique<LoginSender>(*login));
  return grpc::experimental::CreateCustomChannelWithInterceptors(target, credentials, arguments,
                                                                 std::move(senders));
}

}  // namespace kvorum::client
