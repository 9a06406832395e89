#include "server/kafka/check/trial_listener.h"

#include <unistd.h>

#include "client/common/tls/java_trust.h"
#include "kvorum/v1/cluster.grpc.pb.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/broker_survey.h"
#include "server/kafka/client/broker_connection.h"
#include "server/kafka/client/kraft_probe.h"
#include "server/kafka/properties/listener_security.h"
#include "server/rpc/cluster/switch_peers.h"
#include "server/rpc/transport/listening_server.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum {
namespace {

constexpr char kTrialHost[] = "127.0.0.1";

class TrialListener final : public v1::ClusterService::CallbackService {
 public:
  explicit TrialListener(std::shared_ptr<rpc::Security> security)
      : security_(std::move(security)) {}

  // Returns the port.
  absl::StatusOr<uint16_t> Start(ConnectionAcceptor::Handler kafka) {
    grpc::ServerBuilder builder;
    builder.RegisterService(this);
    const rpc::ListeningServer::Options options{.kind = rpc::ListenerKind::kControllers,
                                                .address = HostPort{kTrialHost, 0}.ToString(),
                                                .limits = {.connections = 100},
                                                .security = security_,
                                                .kafka = std::move(kafka),
                                                .checks_addresses = false};
    KVORUM_ASSIGN_OR_RETURN(server_, rpc::ListeningServer::Start(builder, options));
    return static_cast<uint16_t>(server_->port());
  }

  using v1::ClusterService::CallbackService::DescribeMove;
  grpc::ServerUnaryReactor* DescribeMove(grpc::CallbackServerContext* context,
                                         const v1::DescribeMoveRequest* /*request*/,
                                         v1::DescribeMoveResponse* /*response*/) override {
    grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
    const absl::Status status = security_->CheckCaller(*context, std::nullopt);
    reactor->Finish(status.ok() ? grpc::Status::OK : rpc::ToGrpcStatus(status));
    return reactor;
  }

 private:
  const std::shared_ptr<rpc::Security> security_;
  std::unique_ptr<rpc::ListeningServer> server_;
};

}  // namespace

absl::Status TryOwnLogin(const kafka::ControllerFile& file,
                         const std::shared_ptr<rpc::Security>& security) {
  if (!security->settings().identifies_callers()) {
    return absl::OkStatus();
  }
  TrialListener listener(security);
  KVORUM_ASSIGN_OR_RETURN(const uint16_t port, listener.Start([](int fd) { ::close(fd); }));
  constexpr int kAttempts = 5;  // on an overloaded machine, an attempt can time out
  absl::Status status = absl::DeadlineExceededError("");
  for (int attempt = 0; attempt < kAttempts && absl::IsDeadlineExceeded(status); ++attempt) {
    status = rpc::AskForMoveStatus({file.listeners.front().advertised.host, port},
                                   {*ParseNumeric(kTrialHost, port)}, *security)
                 .status();
  }
  return status;
}

absl::Status TryBrokerLogin(const std::string& path, const kafka::ControllerFile& file,
                            const MetadataImage& image,
                            const std::shared_ptr<rpc::Security>& security) {
  KVORUM_ASSIGN_OR_RETURN(tls::Credentials credentials,
                          kafka::ReadBrokerCredentials(path, file.listeners.front()));
  const std::string& host = file.listeners.front().advertised.host;
  if (credentials.stores.has_value() &&
      std::exchange(credentials.stores->checks_host_names, false) &&
      !tls::CoversHostForJava(security->kafka_folder()->identity()->leaf(), host)) {
    return InvalidRequest("this controller's certificate does not name " + host);
  }
  BrokerSurvey survey(file.settings.config, security, AccessPolicy());
  KVORUM_RETURN_IF_ERROR(survey.Begin(image));
  TrialListener listener(security);
  KVORUM_ASSIGN_OR_RETURN(const uint16_t port,
                          listener.Start([&survey](int fd) { survey.Adopt(fd); }));
  v1::Endpoint endpoint;
  endpoint.set_host(kTrialHost);
  endpoint.set_port(port);
  const std::atomic<bool> is_stopped = false;
  kafka::BrokerConnection connection(is_stopped);
  KVORUM_RETURN_IF_ERROR(connection.Open(endpoint, credentials));
  // In TLS 1.3, only a request shows whether the client's certificate was accepted.
  return kafka::SpeaksKafka({kTrialHost, port}, credentials)
             ? absl::OkStatus()
             : InvalidRequest("its certificate is refused");
}

}  // namespace kvorum
