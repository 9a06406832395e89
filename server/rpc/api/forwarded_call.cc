#include "server/rpc/api/forwarded_call.h"

#include <charconv>
#include <limits>
#include <string_view>

#include "server/base/errors.h"
#include "server/rpc/transport/callers.h"
#include "server/rpc/transport/transport_options.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

constexpr char kOptInHeader[] = "kvorum-forward";
constexpr char kOptOutHeader[] = "kvorum-no-forward";
constexpr char kOriginAddressHeader[] = "kvorum-origin-address";
constexpr char kOriginCertificateHeader[] = "kvorum-origin-certificate-bin";
constexpr char kOriginDelayHeader[] = "kvorum-origin-delay-ms";

}  // namespace

bool CanForward(const Security& security, const grpc::CallbackServerContext& original) {
  // With Kafka's security settings, a certificate identifies neither a controller nor every caller.
  if (!HeaderOfCall(original, kOptOutHeader).empty() || !security.settings().names_controllers()) {
    return false;
  }
  const size_t certificate_bytes = CertificateOf(*original.auth_context()).size();
  return certificate_bytes == 0 ||
         (security.settings().connects_with_tls() && certificate_bytes <= kMaxMetadataBytes / 2);
}

bool AsksForForwarding(const grpc::CallbackServerContext& original) {
  return !HeaderOfCall(original, kOptInHeader).empty();
}

void DescribeOrigin(const grpc::CallbackServerContext& original, Duration delay,
                    grpc::ClientContext& forwarded) {
  forwarded.AddMetadata(kOriginAddressHeader, AddressOf(original.peer()));
  forwarded.AddMetadata(kOriginCertificateHeader,
                        std::string(CertificateOf(*original.auth_context())));
  forwarded.AddMetadata(
      kOriginDelayHeader,
      std::to_string(std::chrono::ceil<std::chrono::milliseconds>(delay).count()));
}

absl::StatusOr<RequestContext> OriginOf(Security& security,
                                        grpc::CallbackServerContext& forwarded) {
  RequestContext context{.deadline = DeadlineFromSystemTime(forwarded.deadline()),
                         .address = std::string(HeaderOfCall(forwarded, kOriginAddressHeader))};
  const absl::StatusOr<CallerPtr> caller = security.FindForwardedCaller(
      forwarded, HeaderOfCall(forwarded, kOriginCertificateHeader), context.address);
  if (!caller.ok()) {
    forwarded.AddTrailingMetadata(kOriginRefusedTrailer, "1");
    return MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                     "the sender may not forward this request: " + MessageOf(caller.status()));
  }
  context.caller = *caller;
  return context;
}

void AddForwardingDelay(const grpc::CallbackServerContext& forwarded, v1::WriteOptions& options) {
  const std::string_view text = HeaderOfCall(forwarded, kOriginDelayHeader);
  uint32_t delay_ms = 0;
  std::from_chars(text.data(), text.data() + text.size(), delay_ms);
  const int64_t age_ms = options.first_attempt_age_ms();
  if (age_ms >= 0 && age_ms <= std::numeric_limits<int64_t>::max() - delay_ms) {
    options.set_first_attempt_age_ms(age_ms + delay_ms);
  }
}

}  // namespace kvorum::rpc
