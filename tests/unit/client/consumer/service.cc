#include <grpcpp/ext/proto_server_reflection_plugin.h>

#include "client/node.h"
#include "client/router.h"
#include "google/rpc/status.pb.h"

int Serve() {
  namespace client = kvorum::client;
  grpc::reflection::InitProtoReflectionServerBuilderPlugin();
  client::ControllerClient controllers(
      std::make_shared<client::Endpoints>(std::vector<std::string>()));
  client::Node node(controllers, {.id = 1, .address = "no port", .topics = {"shards"}});
  const bool has_own_status = google::rpc::Status::descriptor()->field_count() == 1;
  return has_own_status && node.Start().has_value() &&
                 !client::Router::Open(controllers, "shards").ok()
             ? 0
             : 1;
}
