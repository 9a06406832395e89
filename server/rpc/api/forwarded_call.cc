#include "server/rpc/api/forwarded_call.h"

#include <charconv>
#include <limits>
#include <string_view>
#include <variant>

#include "server/base/errors.h"
#include "server/rpc/transport/callers.h"
#include "server/rpc/transport/status_codec.h"
#include "server/rpc/transport/traceparent.h"
#include "server/rpc/transport/transport_options.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

constexpr char kOptInHeader[] = "kvorum-forward";
constexpr char kOptOutHeader[] = "kvorum-no-forward";
constexpr char kOriginAddressHeader[] = "kvorum-origin-address";
constexpr char kOriginCertificateHeader[] = "kvorum-origin-certificate-bin";
constexpr char kOriginDelayHeader[] = "kvorum-origin-delay-ms";
constexpr char kOriginIssuersHeader[] = "kvorum-origin-issuers-bin";
constexpr char kOriginLoginHeader[] = "kvorum-origin-login-bin";

// Binary headers can grow by a third, and the call has others.
constexpr size_t kMaxEvidenceBytes = kMaxMetadataBytes * 5 / 8;

size_t BytesOf(const Evidence& evidence) {
  return evidence.certificate.size() + evidence.login.size();
}

}  // namespace

bool CanForward(const Security& security, const grpc::CallbackServerContext& original) {
  if (!HeaderOfCall(original, kOptOutHeader).empty()) {
    return false;
  }
  const Evidence evidence = EvidenceOf(original);
  return (evidence.certificate.empty() || security.settings().connects_with_tls()) &&
         BytesOf(evidence) <= kMaxEvidenceBytes;
}

bool AsksForForwarding(const grpc::CallbackServerContext& original) {
  return !HeaderOfCall(original, kOptInHeader).empty();
}

bool AsksForLeader(const grpc::CallbackServerContext& original) {
  return HeaderOfCall(original, kOptInHeader) == "always";
}

void DescribeOrigin(const Security& security, const grpc::CallbackServerContext& original,
                    Duration delay, grpc::ClientContext& forwarded) {
  const Evidence evidence = EvidenceOf(original);
  forwarded.AddMetadata(kOriginAddressHeader, evidence.address);
  forwarded.AddMetadata(kOriginCertificateHeader, std::string(evidence.certificate));
  if (security.settings().needs_login()) {
    forwarded.AddMetadata(kOriginLoginHeader, std::string(evidence.login));
  }
  // Without them, the leader uses the intermediate certificates that it has seen before.
  if (const std::string issuers = security.IssuersOf(evidence.certificate);
      !issuers.empty() && BytesOf(evidence) + issuers.size() <= kMaxEvidenceBytes) {
    forwarded.AddMetadata(kOriginIssuersHeader, issuers);
  }
  if (const std::string_view traceparent = TraceparentOf(original); !traceparent.empty()) {
    forwarded.AddMetadata(kTraceparentHeader, std::string(traceparent));
  }
  forwarded.AddMetadata(
      kOriginDelayHeader,
      std::to_string(std::chrono::ceil<std::chrono::milliseconds>(delay).count()));
}

absl::StatusOr<RequestContext> OriginOf(Security& security,
                                        grpc::CallbackServerContext& forwarded) {
  RequestContext context{.deadline = DeadlineFromSystemTime(forwarded.deadline()),
                         .address = std::string(HeaderOfCall(forwarded, kOriginAddressHeader)),
                         .traceparent = std::string(TraceparentOf(forwarded))};
  const absl::StatusOr<CallerPtr> caller = security.FindForwardedCaller(
      EvidenceOf(forwarded),
      {.address = context.address,
       .connection = context.address,
       .certificate = HeaderOfCall(forwarded, kOriginCertificateHeader),
       .login = HeaderOfCall(forwarded, kOriginLoginHeader),
       .is_encrypted = true},
      HeaderOfCall(forwarded, kOriginIssuersHeader));
  if (!caller.ok()) {
    forwarded.AddTrailingMetadata(kOriginRefusedTrailer, "1");
    return MakeError(ErrorReason::CLUSTER_AUTHORIZATION_FAILED,
                     "the sender may not forward this request: " + MessageOf(caller.status()));
  }
  context.caller = *caller;
  return context;
}

grpc::Status UnknownForwardedOutcome() {
  return ToGrpcStatus(
      MakeError(ErrorReason::OUTCOME_UNKNOWN,
                "the request was forwarded, but the active controller did not answer; "
                "retry it with the same request_id"));
}

uint32_t ForwardingDelayMsOf(const grpc::CallbackServerContext& forwarded) {
  const std::string_view text = HeaderOfCall(forwarded, kOriginDelayHeader);
  uint32_t delay_ms = 0;
  std::from_chars(text.data(), text.data() + text.size(), delay_ms);
  return delay_ms;
}

void AddForwardingDelay(uint32_t delay_ms, controller::Command& command) {
  std::visit(
      [delay_ms](auto& request) {
        const int64_t age_ms = request.options().first_attempt_age_ms();
        if (request.options().has_first_attempt_age_ms() && age_ms >= 0 &&
            age_ms <= std::numeric_limits<int64_t>::max() - delay_ms) {
          request.mutable_options()->set_first_attempt_age_ms(age_ms + delay_ms);
        }
      },
      command);
}

}  // namespace kvorum::rpc
