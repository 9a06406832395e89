#pragma once

#include <map>
#include <memory>
#include <string>

#include "kvorum/v1/acl.grpc.pb.h"
#include "kvorum/v1/broker.grpc.pb.h"
#include "kvorum/v1/config.grpc.pb.h"
#include "kvorum/v1/credential.grpc.pb.h"
#include "kvorum/v1/entry.grpc.pb.h"
#include "kvorum/v1/feature.grpc.pb.h"
#include "kvorum/v1/maintenance.grpc.pb.h"
#include "kvorum/v1/metadata.grpc.pb.h"
#include "kvorum/v1/producer_id.grpc.pb.h"
#include "kvorum/v1/quorum.grpc.pb.h"
#include "kvorum/v1/quota.grpc.pb.h"
#include "kvorum/v1/session.grpc.pb.h"
#include "kvorum/v1/topic.grpc.pb.h"
#include "server/rpc/unary_call.h"

namespace kvorum::rpc {

// The kinds of calls: lane, handler, and whose times are comparable. What keeps brokers alive and
// what an operator needs when things go badly does not wait behind clients.
inline constexpr CallKind kCommand{Lane::kClient, &ClientRequests::HandleCommand,
                                   RequestClass::kWrite};
inline constexpr CallKind kQuery{Lane::kClient, &ClientRequests::HandleQuery, RequestClass::kRead};
inline constexpr CallKind kAwaitApplied{Lane::kClient, &ClientRequests::HandleAwaitApplied,
                                        RequestClass::kPatient};
inline constexpr CallKind kBrokerReport{Lane::kUrgent, &ClientRequests::HandleBrokerReport,
                                        RequestClass::kSession};
inline constexpr CallKind kRenewSession{Lane::kUrgent, &ClientRequests::HandleRenewSession,
                                        RequestClass::kSession};
inline constexpr CallKind kAcquireLock{Lane::kClient, &ClientRequests::HandleAcquireLock,
                                       RequestClass::kPatient};
inline constexpr CallKind kDescribeQuorum{Lane::kUrgent, &ClientRequests::HandleDescribeQuorum,
                                          RequestClass::kRead};
inline constexpr CallKind kDescribeCluster{Lane::kUrgent, &ClientRequests::HandleDescribeCluster,
                                           RequestClass::kRead};
inline constexpr CallKind kQuorumChange{Lane::kUrgent, &ClientRequests::HandleQuorumChange,
                                        RequestClass::kPatient};
inline constexpr CallKind kTriggerSnapshot{Lane::kUrgent, &ClientRequests::HandleTriggerSnapshot,
                                           RequestClass::kPatient};
inline constexpr CallKind kDigestMetadata{Lane::kClient, &ClientRequests::HandleDigestMetadata,
                                          RequestClass::kPatient};
inline constexpr CallKind kListCommits{Lane::kClient, &ClientRequests::HandleListCommits,
                                       RequestClass::kPatient};

// The unary services of the client listener, one line per method: kind and name. Owned by
// GrpcServer; called by gRPC's threads.

using Context = grpc::CallbackServerContext;
using Reactor = grpc::ServerUnaryReactor;
using Bytes = grpc::ByteBuffer;

class QuorumServiceImpl final
    : public RawMethods<v1::QuorumService::Service,
                        v1::QuorumService::WithRawCallbackMethod_DescribeQuorum,
                        v1::QuorumService::WithRawCallbackMethod_DescribeCluster,
                        v1::QuorumService::WithRawCallbackMethod_AddVoter,
                        v1::QuorumService::WithRawCallbackMethod_RemoveVoter,
                        v1::QuorumService::WithRawCallbackMethod_UpdateVoter,
                        v1::QuorumService::WithRawCallbackMethod_TransferLeadership> {
 public:
  explicit QuorumServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* DescribeQuorum(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DescribeQuorumRequest, v1::DescribeQuorumResponse>(
        kDescribeQuorum, "QuorumService/DescribeQuorum", context, request, response);
  }
  Reactor* DescribeCluster(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DescribeClusterRequest, v1::DescribeClusterResponse>(
        kDescribeCluster, "QuorumService/DescribeCluster", context, request, response);
  }
  Reactor* AddVoter(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::AddVoterRequest, v1::AddVoterResponse>(
        kQuorumChange, "QuorumService/AddVoter", context, request, response);
  }
  Reactor* RemoveVoter(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::RemoveVoterRequest, v1::RemoveVoterResponse>(
        kQuorumChange, "QuorumService/RemoveVoter", context, request, response);
  }
  Reactor* UpdateVoter(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::UpdateVoterRequest, v1::UpdateVoterResponse>(
        kQuorumChange, "QuorumService/UpdateVoter", context, request, response);
  }
  Reactor* TransferLeadership(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::TransferLeadershipRequest, v1::TransferLeadershipResponse>(
        kQuorumChange, "QuorumService/TransferLeadership", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class MaintenanceServiceImpl final
    : public RawMethods<v1::MaintenanceService::Service,
                        v1::MaintenanceService::WithRawCallbackMethod_TriggerSnapshot,
                        v1::MaintenanceService::WithRawCallbackMethod_DigestMetadata,
                        v1::MaintenanceService::WithRawCallbackMethod_ListCommits,
                        v1::MaintenanceService::WithRawCallbackMethod_DownloadBackup> {
 public:
  explicit MaintenanceServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* TriggerSnapshot(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::TriggerSnapshotRequest, v1::TriggerSnapshotResponse>(
        kTriggerSnapshot, "MaintenanceService/TriggerSnapshot", context, request, response);
  }
  Reactor* DigestMetadata(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DigestMetadataRequest, v1::DigestMetadataResponse>(
        kDigestMetadata, "MaintenanceService/DigestMetadata", context, request, response);
  }
  Reactor* ListCommits(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::ListCommitsRequest, v1::ListCommitsResponse>(
        kListCommits, "MaintenanceService/ListCommits", context, request, response);
  }
  grpc::ServerWriteReactor<Bytes>* DownloadBackup(Context* context, const Bytes* request) override {
    return calls_.DownloadBackup(context, request);
  }

 private:
  UnaryCalls& calls_;
};

class MetadataServiceImpl final
    : public RawMethods<v1::MetadataService::Service,
                        v1::MetadataService::WithRawCallbackMethod_AwaitApplied,
                        v1::MetadataService::WithRawCallbackMethod_Commit> {
 public:
  explicit MetadataServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* AwaitApplied(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::AwaitAppliedRequest, v1::AwaitAppliedResponse>(
        kAwaitApplied, "MetadataService/AwaitApplied", context, request, response);
  }
  Reactor* Commit(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::CommitRequest, v1::CommitResponse>(kCommand, "MetadataService/Commit",
                                                              context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class BrokerServiceImpl final
    : public RawMethods<v1::BrokerService::Service,
                        v1::BrokerService::WithRawCallbackMethod_RegisterBroker,
                        v1::BrokerService::WithRawCallbackMethod_UnregisterBroker,
                        v1::BrokerService::WithRawCallbackMethod_Heartbeat,
                        v1::BrokerService::WithRawCallbackMethod_AcknowledgeMetadata,
                        v1::BrokerService::WithRawCallbackMethod_HoldSession,
                        v1::BrokerService::WithRawCallbackMethod_DrainBroker,
                        v1::BrokerService::WithRawCallbackMethod_UndrainBroker,
                        v1::BrokerService::WithRawCallbackMethod_GetBroker,
                        v1::BrokerService::WithRawCallbackMethod_ListBrokers> {
 public:
  explicit BrokerServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* RegisterBroker(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::RegisterBrokerRequest, v1::RegisterBrokerResponse>(
        kCommand, "BrokerService/RegisterBroker", context, request, response);
  }
  Reactor* UnregisterBroker(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::UnregisterBrokerRequest, v1::UnregisterBrokerResponse>(
        kCommand, "BrokerService/UnregisterBroker", context, request, response);
  }
  Reactor* Heartbeat(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::HeartbeatRequest, v1::HeartbeatResponse>(
        kBrokerReport, "BrokerService/Heartbeat", context, request, response);
  }
  Reactor* AcknowledgeMetadata(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::AcknowledgeMetadataRequest, v1::AcknowledgeMetadataResponse>(
        kBrokerReport, "BrokerService/AcknowledgeMetadata", context, request, response);
  }
  Reactor* HoldSession(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.HoldSession("BrokerService/HoldSession", context, request, response);
  }
  Reactor* DrainBroker(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DrainBrokerRequest, v1::DrainBrokerResponse>(
        kCommand, "BrokerService/DrainBroker", context, request, response);
  }
  Reactor* UndrainBroker(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::UndrainBrokerRequest, v1::UndrainBrokerResponse>(
        kCommand, "BrokerService/UndrainBroker", context, request, response);
  }
  Reactor* GetBroker(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::GetBrokerRequest, v1::GetBrokerResponse>(
        kQuery, "BrokerService/GetBroker", context, request, response);
  }
  Reactor* ListBrokers(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::ListBrokersRequest, v1::ListBrokersResponse>(
        kQuery, "BrokerService/ListBrokers", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class TopicServiceImpl final
    : public RawMethods<v1::TopicService::Service,
                        v1::TopicService::WithRawCallbackMethod_CreateTopics,
                        v1::TopicService::WithRawCallbackMethod_DeleteTopics,
                        v1::TopicService::WithRawCallbackMethod_CreatePartitions,
                        v1::TopicService::WithRawCallbackMethod_AlterPartition,
                        v1::TopicService::WithRawCallbackMethod_ListTopics,
                        v1::TopicService::WithRawCallbackMethod_GetTopic,
                        v1::TopicService::WithRawCallbackMethod_ElectLeaders,
                        v1::TopicService::WithRawCallbackMethod_AlterPartitionReassignments,
                        v1::TopicService::WithRawCallbackMethod_ListPartitionReassignments,
                        v1::TopicService::WithRawCallbackMethod_DescribePartitions> {
 public:
  explicit TopicServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* CreateTopics(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::CreateTopicsRequest, v1::CreateTopicsResponse>(
        kCommand, "TopicService/CreateTopics", context, request, response);
  }
  Reactor* DeleteTopics(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DeleteTopicsRequest, v1::DeleteTopicsResponse>(
        kCommand, "TopicService/DeleteTopics", context, request, response);
  }
  Reactor* CreatePartitions(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::CreatePartitionsRequest, v1::CreatePartitionsResponse>(
        kCommand, "TopicService/CreatePartitions", context, request, response);
  }
  Reactor* AlterPartition(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::AlterPartitionRequest, v1::AlterPartitionResponse>(
        kCommand, "TopicService/AlterPartition", context, request, response);
  }
  Reactor* ListTopics(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::ListTopicsRequest, v1::ListTopicsResponse>(
        kQuery, "TopicService/ListTopics", context, request, response);
  }
  Reactor* GetTopic(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::GetTopicRequest, v1::GetTopicResponse>(kQuery, "TopicService/GetTopic",
                                                                  context, request, response);
  }
  Reactor* ElectLeaders(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::ElectLeadersRequest, v1::ElectLeadersResponse>(
        kCommand, "TopicService/ElectLeaders", context, request, response);
  }
  Reactor* AlterPartitionReassignments(Context* context, const Bytes* request,
                                       Bytes* response) override {
    return calls_
        .Call<v1::AlterPartitionReassignmentsRequest, v1::AlterPartitionReassignmentsResponse>(
            kCommand, "TopicService/AlterPartitionReassignments", context, request, response);
  }
  Reactor* ListPartitionReassignments(Context* context, const Bytes* request,
                                      Bytes* response) override {
    return calls_
        .Call<v1::ListPartitionReassignmentsRequest, v1::ListPartitionReassignmentsResponse>(
            kQuery, "TopicService/ListPartitionReassignments", context, request, response);
  }
  Reactor* DescribePartitions(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DescribePartitionsRequest, v1::DescribePartitionsResponse>(
        kQuery, "TopicService/DescribePartitions", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class EntryServiceImpl final
    : public RawMethods<v1::EntryService::Service, v1::EntryService::WithRawCallbackMethod_Put,
                        v1::EntryService::WithRawCallbackMethod_Delete,
                        v1::EntryService::WithRawCallbackMethod_Get,
                        v1::EntryService::WithRawCallbackMethod_List,
                        v1::EntryService::WithRawCallbackMethod_ListNamespaces> {
 public:
  explicit EntryServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* Put(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::PutEntryRequest, v1::PutEntryResponse>(kCommand, "EntryService/Put",
                                                                  context, request, response);
  }
  Reactor* Delete(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DeleteEntryRequest, v1::DeleteEntryResponse>(
        kCommand, "EntryService/Delete", context, request, response);
  }
  Reactor* Get(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::GetEntryRequest, v1::GetEntryResponse>(kQuery, "EntryService/Get",
                                                                  context, request, response);
  }
  Reactor* List(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::ListEntriesRequest, v1::ListEntriesResponse>(kQuery, "EntryService/List",
                                                                        context, request, response);
  }
  Reactor* ListNamespaces(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::ListEntryNamespacesRequest, v1::ListEntryNamespacesResponse>(
        kQuery, "EntryService/ListNamespaces", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class ConfigServiceImpl final
    : public RawMethods<v1::ConfigService::Service,
                        v1::ConfigService::WithRawCallbackMethod_AlterConfigs,
                        v1::ConfigService::WithRawCallbackMethod_DescribeConfigs> {
 public:
  explicit ConfigServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* AlterConfigs(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::AlterConfigsRequest, v1::AlterConfigsResponse>(
        kCommand, "ConfigService/AlterConfigs", context, request, response);
  }
  Reactor* DescribeConfigs(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DescribeConfigsRequest, v1::DescribeConfigsResponse>(
        kQuery, "ConfigService/DescribeConfigs", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class QuotaServiceImpl final
    : public RawMethods<v1::QuotaService::Service,
                        v1::QuotaService::WithRawCallbackMethod_AlterClientQuotas,
                        v1::QuotaService::WithRawCallbackMethod_DescribeClientQuotas> {
 public:
  explicit QuotaServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* AlterClientQuotas(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::AlterClientQuotasRequest, v1::AlterClientQuotasResponse>(
        kCommand, "QuotaService/AlterClientQuotas", context, request, response);
  }
  Reactor* DescribeClientQuotas(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DescribeClientQuotasRequest, v1::DescribeClientQuotasResponse>(
        kQuery, "QuotaService/DescribeClientQuotas", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class AclServiceImpl final
    : public RawMethods<v1::AclService::Service, v1::AclService::WithRawCallbackMethod_CreateAcls,
                        v1::AclService::WithRawCallbackMethod_DeleteAcls,
                        v1::AclService::WithRawCallbackMethod_DescribeAcls> {
 public:
  explicit AclServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* CreateAcls(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::CreateAclsRequest, v1::CreateAclsResponse>(
        kCommand, "AclService/CreateAcls", context, request, response);
  }
  Reactor* DeleteAcls(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DeleteAclsRequest, v1::DeleteAclsResponse>(
        kCommand, "AclService/DeleteAcls", context, request, response);
  }
  Reactor* DescribeAcls(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DescribeAclsRequest, v1::DescribeAclsResponse>(
        kQuery, "AclService/DescribeAcls", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class CredentialServiceImpl final
    : public RawMethods<v1::CredentialService::Service,
                        v1::CredentialService::WithRawCallbackMethod_AlterUserScramCredentials,
                        v1::CredentialService::WithRawCallbackMethod_DescribeUserScramCredentials> {
 public:
  explicit CredentialServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* AlterUserScramCredentials(Context* context, const Bytes* request,
                                     Bytes* response) override {
    return calls_.Call<v1::AlterUserScramCredentialsRequest, v1::AlterUserScramCredentialsResponse>(
        kCommand, "CredentialService/AlterUserScramCredentials", context, request, response);
  }
  Reactor* DescribeUserScramCredentials(Context* context, const Bytes* request,
                                        Bytes* response) override {
    return calls_
        .Call<v1::DescribeUserScramCredentialsRequest, v1::DescribeUserScramCredentialsResponse>(
            kQuery, "CredentialService/DescribeUserScramCredentials", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class FeatureServiceImpl final
    : public RawMethods<v1::FeatureService::Service,
                        v1::FeatureService::WithRawCallbackMethod_UpdateFeatures,
                        v1::FeatureService::WithRawCallbackMethod_DescribeFeatures> {
 public:
  explicit FeatureServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* UpdateFeatures(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::UpdateFeaturesRequest, v1::UpdateFeaturesResponse>(
        kCommand, "FeatureService/UpdateFeatures", context, request, response);
  }
  Reactor* DescribeFeatures(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::DescribeFeaturesRequest, v1::DescribeFeaturesResponse>(
        kQuery, "FeatureService/DescribeFeatures", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class ProducerIdServiceImpl final
    : public RawMethods<v1::ProducerIdService::Service,
                        v1::ProducerIdService::WithRawCallbackMethod_AllocateProducerIds> {
 public:
  explicit ProducerIdServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* AllocateProducerIds(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::AllocateProducerIdsRequest, v1::AllocateProducerIdsResponse>(
        kCommand, "ProducerIdService/AllocateProducerIds", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

class SessionServiceImpl final
    : public RawMethods<v1::SessionService::Service,
                        v1::SessionService::WithRawCallbackMethod_OpenSession,
                        v1::SessionService::WithRawCallbackMethod_RenewSession,
                        v1::SessionService::WithRawCallbackMethod_CloseSession,
                        v1::SessionService::WithRawCallbackMethod_ListSessions,
                        v1::SessionService::WithRawCallbackMethod_AcquireLock> {
 public:
  explicit SessionServiceImpl(UnaryCalls& calls) : calls_(calls) {}

  Reactor* OpenSession(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::OpenSessionRequest, v1::OpenSessionResponse>(
        kCommand, "SessionService/OpenSession", context, request, response);
  }
  Reactor* RenewSession(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::RenewSessionRequest, v1::RenewSessionResponse>(
        kRenewSession, "SessionService/RenewSession", context, request, response);
  }
  Reactor* CloseSession(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::CloseSessionRequest, v1::CloseSessionResponse>(
        kCommand, "SessionService/CloseSession", context, request, response);
  }
  Reactor* ListSessions(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::ListSessionsRequest, v1::ListSessionsResponse>(
        kQuery, "SessionService/ListSessions", context, request, response);
  }
  Reactor* AcquireLock(Context* context, const Bytes* request, Bytes* response) override {
    return calls_.Call<v1::AcquireLockRequest, v1::AcquireLockResponse>(
        kAcquireLock, "SessionService/AcquireLock", context, request, response);
  }

 private:
  UnaryCalls& calls_;
};

// All of them, by the name that reflection tells: the only list.
using ClientServices = std::map<std::string, std::unique_ptr<grpc::Service>>;

inline ClientServices MakeClientServices(UnaryCalls& calls) {
  ClientServices services;
  services[v1::QuorumService::service_full_name()] = std::make_unique<QuorumServiceImpl>(calls);
  services[v1::MaintenanceService::service_full_name()] =
      std::make_unique<MaintenanceServiceImpl>(calls);
  services[v1::MetadataService::service_full_name()] = std::make_unique<MetadataServiceImpl>(calls);
  services[v1::BrokerService::service_full_name()] = std::make_unique<BrokerServiceImpl>(calls);
  services[v1::TopicService::service_full_name()] = std::make_unique<TopicServiceImpl>(calls);
  services[v1::EntryService::service_full_name()] = std::make_unique<EntryServiceImpl>(calls);
  services[v1::SessionService::service_full_name()] = std::make_unique<SessionServiceImpl>(calls);
  services[v1::ConfigService::service_full_name()] = std::make_unique<ConfigServiceImpl>(calls);
  services[v1::QuotaService::service_full_name()] = std::make_unique<QuotaServiceImpl>(calls);
  services[v1::AclService::service_full_name()] = std::make_unique<AclServiceImpl>(calls);
  services[v1::CredentialService::service_full_name()] =
      std::make_unique<CredentialServiceImpl>(calls);
  services[v1::FeatureService::service_full_name()] = std::make_unique<FeatureServiceImpl>(calls);
  services[v1::ProducerIdService::service_full_name()] =
      std::make_unique<ProducerIdServiceImpl>(calls);
  return services;
}

}  // namespace kvorum::rpc
