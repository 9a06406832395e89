#pragma once

#include <grpcpp/server_builder.h>
#include <grpcpp/support/channel_arguments.h>

#include <memory>

#include "server/rpc/transport/listening_server.h"

namespace kvorum::rpc {

// gRPC's settings, in one place, each with its reason in the .cc.

// A batch is at most 4 MiB; a request somewhat above must reach our own checks, whose message says
// more than gRPC's.
inline constexpr int kMaxClientMessageBytes = (4 << 20) + (256 << 10);
inline constexpr int kMaxPeerMessageBytes = 16 << 20;
inline constexpr int kMaxMetadataBytes = 8192;
// Calls on one connection. A client's gRPC holds back, for ever and without a word, what is above
// it, short calls behind long ones too. So it is above all that this node would take
// (`stream-max-subscriptions`, `request-queue-max`), and who brings more is told so.
inline constexpr int kMaxConcurrentStreams = 2'000'000;
inline constexpr int kKeepaliveTimeMs = 10'000;
inline constexpr int kKeepaliveTimeoutMs = 5'000;

// Connections leave descriptors to storage, those of clients also to controllers: a full
// client-listener does not cost the leadership.
ListeningServer::Options ClientListener(const Listeners& listeners,
                                        std::shared_ptr<Security> security);
ListeningServer::Options ControllerListener(const Listeners& listeners,
                                            std::shared_ptr<Security> security);

void ApplyListenerOptions(grpc::ServerBuilder& builder, const ListeningServer::Options& listener);

// For the channel to another controller.
grpc::ChannelArguments PeerChannelArguments();

}  // namespace kvorum::rpc
