#pragma once

#include <memory>

#include "server/config/server_config.h"
#include "server/etcd/listener/etcd_listener.h"
#include "server/observability/metric_snapshot.h"
#include "server/rpc/transport/security.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// Gives the node this controller's etcd listener, the ports of tenants and a source of secrets.
void AddEtcdSettings(const ServerConfig& config, NodeConfig& node);

// Lets the leader's status report the server certificates of the tenants' ports.
void ReportPortCertificates(const ServerConfig& config, const rpc::Security& security,
                            NodeConfig& node);

// Returns null unless `config` has an etcd listener.
std::unique_ptr<etcd::EtcdListener> MakeEtcdListener(const ServerConfig& config,
                                                     const MetaProperties& properties,
                                                     const std::shared_ptr<rpc::Security>& security,
                                                     NodeRunner& runner, RequestObserver& observer,
                                                     DenialObserver& denials);

// Returns the tenants' traffic on `listener`, or none if that is null. It can block for a moment.
absl::StatusOr<v1::DescribeTrafficResponse> AskTraffic(etcd::EtcdListener* listener, NodeId self,
                                                       const v1::DescribeTrafficRequest& request);

void AddEtcdMetrics(const etcd::EtcdListener::Numbers& numbers, MetricSnapshot& page);

}  // namespace kvorum
