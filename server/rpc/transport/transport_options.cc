#include "server/rpc/transport/transport_options.h"

#include <grpc/grpc.h>

#include <chrono>
#include <utility>

namespace kvorum::rpc {
namespace {

constexpr int kMinClientPingIntervalMs = 5'000;
// A server's ping queues behind the stream data that its client has not read yet. The answer
// therefore gets the larger part of the time after which a client counts as dead.
constexpr int kServerPingTimeoutMs = 10'000;
constexpr int kServerPingDelayMs = kKeepaliveTimeMs + kKeepaliveTimeoutMs - kServerPingTimeoutMs;
constexpr int kMaxPingStrikes = 2;
constexpr int kHandshakeTimeoutMs = 5'000;
constexpr int kPeerWindowBytes = 4 << 20;
constexpr int kInitialBackoffMs = 20;
constexpr int kMaxBackoffMs = 200;
constexpr int kConnectTimeoutMs = 3'000;
// gRPC 1.83 applies this timeout to keepalive pings instead of the keepalive timeout. Its default
// is one minute, and it has no public macro. gRPC 1.51 ignores it.
constexpr char kPingTimeoutArgument[] = "grpc.http2.ping_timeout_ms";

void ApplyCommonOptions(grpc::ServerBuilder& builder) {
  builder.AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, kMaxMetadataBytes);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kMaxConcurrentStreams);
  // By default a connection that never says anything stays open for two minutes.
  builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, kHandshakeTimeoutMs);
  // Hosts that vanish without a word are noticed within 15 seconds.
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kServerPingDelayMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kServerPingTimeoutMs);
  builder.AddChannelArgument(kPingTimeoutArgument, kServerPingTimeoutMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  // By default, gRPC stops after two pings on a quiet connection.
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // The default of five minutes tells clients with a sensible keepalive to go away
  // (ENHANCE_YOUR_CALM).
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             kMinClientPingIntervalMs);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, kMaxPingStrikes);
  // Books of every call, that no service here shows.
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
}

// gRPC counts the grace from the end of the age on, which it varies by a tenth. Calls that are open
// for long end by themselves after the same age, so that this cuts none.
void ReplaceOldConnections(grpc::ServerBuilder& builder, Duration max_age) {
  constexpr auto kSlack = std::chrono::minutes(1);
  const auto age = std::chrono::duration_cast<std::chrono::milliseconds>(max_age);
  const auto grace = std::chrono::duration_cast<std::chrono::milliseconds>(age + kSlack);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_AGE_MS, static_cast<int>(age.count()));
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_AGE_GRACE_MS, static_cast<int>(grace.count()));
}

}  // namespace

ListeningServer::Options ClientListener(const Listeners& listeners,
                                        std::shared_ptr<Security> security) {
  return {.kind = ListenerKind::kClients,
          .address = listeners.client,
          .limits = {.connections = listeners.client_max_connections,
                     .kept_descriptors = 256,
                     .lent_descriptors = 64},
          .security = std::move(security),
          .kafka = listeners.is_one_address() ? listeners.kafka : nullptr};
}

ListeningServer::Options ControllerListener(const Listeners& listeners,
                                            std::shared_ptr<Security> security) {
  return {.kind = ListenerKind::kControllers,
          .address = listeners.controller,
          .limits = {.connections = 4096, .kept_descriptors = 128},
          .security = std::move(security),
          .kafka = listeners.kafka};
}

void ApplyListenerOptions(grpc::ServerBuilder& builder, const ListeningServer::Options& listener) {
  ApplyCommonOptions(builder);
  if (listener.kind == ListenerKind::kControllers) {
    builder.SetMaxReceiveMessageSize(kMaxPeerMessageBytes);
    builder.SetMaxSendMessageSize(kMaxPeerMessageBytes);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kPeerWindowBytes);
    return;
  }
  builder.SetMaxReceiveMessageSize(kMaxClientMessageBytes);
  if (const Duration max_age = listener.security->client_max_age(); max_age > Duration::zero()) {
    ReplaceOldConnections(builder, max_age);
  }
}

grpc::ChannelArguments PeerChannelArguments() {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(kMaxPeerMessageBytes);
  arguments.SetMaxSendMessageSize(kMaxPeerMessageBytes);
  // gRPC's default first wait of one second would be most of a failover.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kInitialBackoffMs);
  // In 1.51 the minimum is how long one attempt may take, not how long to wait before the next. A
  // connection takes two round trips, and the first packet may be lost.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, kConnectTimeoutMs);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kMaxBackoffMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveTimeMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kKeepaliveTimeoutMs);
  arguments.SetInt(kPingTimeoutArgument, kKeepaliveTimeoutMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // A bandwidth probe costs pings and starts with small windows; the window is set instead.
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  arguments.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kPeerWindowBytes);
  // Raft retries by itself, and an environment's http_proxy is not for us.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  return arguments;
}

}  // namespace kvorum::rpc
