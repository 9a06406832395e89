#pragma once

#include <fmt/format.h>

#include <atomic>
#include <chrono>
#include <string>

#include "absl/status/statusor.h"
#include "client/common/tls/openssl_handles.h"
#include "client/common/tls/stores.h"
#include "kvorum/v1/common.pb.h"
#include "server/base/status_macros.h"
#include "server/kafka/wire/api.h"

namespace kvorum::kafka {

// A blocking connection to a Kafka broker or a KRaft controller, for a few requests. All calls
// share one deadline, and end early once `is_stopped` is true. The peer is not trusted. One thread.
class BrokerConnection {
 public:
  static constexpr auto kTimeLimit = std::chrono::seconds(5);
  static constexpr size_t kMaxResponseBytes = size_t{16} << 20;

  explicit BrokerConnection(const std::atomic<bool>& is_stopped) : is_stopped_(is_stopped) {}

  // Connects and logs in. It uses only the protocol and the credentials of `config`.
  absl::Status Open(const v1::Endpoint& endpoint, const tls::Credentials& config);

  // Sends `request` in `version`, by default the highest.
  template <typename Request>
  absl::StatusOr<typename Request::Response> Call(const Request& request,
                                                  int16_t version = Request::kApi.max_version) {
    constexpr Api kApi = Request::kApi;
    const Format format = kApi.FormatOf(version);
    const RequestHeader header{kApi.key, version, ++correlation_id_, "kvorum"};
    KVORUM_ASSIGN_OR_RETURN(const std::string bytes,
                            Exchange(Encode(header, {.is_flexible = false}) +
                                     Encode(NoFields(), format) + Encode(request, format)));
    int32_t correlation_id = 0;
    NoFields header_tags;
    typename Request::Response response;
    Reader reader(bytes, format);
    reader(correlation_id, header_tags, response);
    if (!reader.error().empty() || correlation_id != correlation_id_) {
      return absl::UnavailableError(fmt::format("its response to {} is malformed", kApi.name));
    }
    return response;
  }

 private:
  absl::Status Connect(const v1::Endpoint& endpoint);
  absl::Status StartTls(const std::string& host, const tls::Stores& stores);
  absl::Status LogIn(const tls::Login& login);
  absl::StatusOr<std::string> Authenticate(std::string token);
  absl::StatusOr<std::string> Exchange(const std::string& request);
  absl::StatusOr<std::string> Read(size_t size);
  // Waits until the operation that has just failed on `bio_` can be repeated.
  absl::Status AwaitRetry();
  absl::Status AwaitSocket(int16_t events) const;

  const std::atomic<bool>& is_stopped_;
  const std::chrono::steady_clock::time_point deadline_ =
      std::chrono::steady_clock::now() + kTimeLimit;
  tls::BioHandle bio_;
  int socket_ = -1;  // owned by `bio_`
  int32_t correlation_id_ = 0;
};

}  // namespace kvorum::kafka
