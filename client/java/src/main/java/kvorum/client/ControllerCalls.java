package kvorum.client;

import com.google.protobuf.Message;
import io.grpc.MethodDescriptor;
import kvorum.v1.AclOuterClass.BlockPrincipalRequest;
import kvorum.v1.AclOuterClass.BlockPrincipalResponse;
import kvorum.v1.AclOuterClass.CreateAclsRequest;
import kvorum.v1.AclOuterClass.CreateAclsResponse;
import kvorum.v1.AclOuterClass.DeleteAclsRequest;
import kvorum.v1.AclOuterClass.DeleteAclsResponse;
import kvorum.v1.AclOuterClass.DescribeAclsRequest;
import kvorum.v1.AclOuterClass.DescribeAclsResponse;
import kvorum.v1.AclOuterClass.ListBlocksRequest;
import kvorum.v1.AclOuterClass.ListBlocksResponse;
import kvorum.v1.AclOuterClass.UnblockPrincipalRequest;
import kvorum.v1.AclOuterClass.UnblockPrincipalResponse;
import kvorum.v1.AclServiceGrpc;
import kvorum.v1.Balance.AlterBalanceRequest;
import kvorum.v1.Balance.AlterBalanceResponse;
import kvorum.v1.Balance.CheckStopRequest;
import kvorum.v1.Balance.CheckStopResponse;
import kvorum.v1.Balance.DescribeBalanceRequest;
import kvorum.v1.Balance.DescribeBalanceResponse;
import kvorum.v1.Balance.ReportSizesRequest;
import kvorum.v1.Balance.ReportSizesResponse;
import kvorum.v1.BalanceServiceGrpc;
import kvorum.v1.Broker.AcknowledgeMetadataRequest;
import kvorum.v1.Broker.AcknowledgeMetadataResponse;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Broker.ClaimPartitionsResponse;
import kvorum.v1.Broker.DrainBrokerRequest;
import kvorum.v1.Broker.DrainBrokerResponse;
import kvorum.v1.Broker.GetBrokerRequest;
import kvorum.v1.Broker.GetBrokerResponse;
import kvorum.v1.Broker.HeartbeatRequest;
import kvorum.v1.Broker.HeartbeatResponse;
import kvorum.v1.Broker.ListBrokersRequest;
import kvorum.v1.Broker.ListBrokersResponse;
import kvorum.v1.Broker.RegisterBrokerRequest;
import kvorum.v1.Broker.RegisterBrokerResponse;
import kvorum.v1.Broker.UndrainBrokerRequest;
import kvorum.v1.Broker.UndrainBrokerResponse;
import kvorum.v1.Broker.UnregisterBrokerRequest;
import kvorum.v1.Broker.UnregisterBrokerResponse;
import kvorum.v1.BrokerServiceGrpc;
import kvorum.v1.Config.AlterConfigsRequest;
import kvorum.v1.Config.AlterConfigsResponse;
import kvorum.v1.Config.DescribeConfigsRequest;
import kvorum.v1.Config.DescribeConfigsResponse;
import kvorum.v1.ConfigServiceGrpc;
import kvorum.v1.CredentialOuterClass.AlterUserScramCredentialsRequest;
import kvorum.v1.CredentialOuterClass.AlterUserScramCredentialsResponse;
import kvorum.v1.CredentialOuterClass.DescribeUserScramCredentialsRequest;
import kvorum.v1.CredentialOuterClass.DescribeUserScramCredentialsResponse;
import kvorum.v1.CredentialServiceGrpc;
import kvorum.v1.EntryOuterClass.AlterEntryLimitsRequest;
import kvorum.v1.EntryOuterClass.AlterEntryLimitsResponse;
import kvorum.v1.EntryOuterClass.DeleteEntriesRequest;
import kvorum.v1.EntryOuterClass.DeleteEntriesResponse;
import kvorum.v1.EntryOuterClass.DeleteEntryRequest;
import kvorum.v1.EntryOuterClass.DeleteEntryResponse;
import kvorum.v1.EntryOuterClass.GetEntriesRequest;
import kvorum.v1.EntryOuterClass.GetEntriesResponse;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.GetEntryResponse;
import kvorum.v1.EntryOuterClass.ListEntriesRequest;
import kvorum.v1.EntryOuterClass.ListEntriesResponse;
import kvorum.v1.EntryOuterClass.ListEntryNamespacesRequest;
import kvorum.v1.EntryOuterClass.ListEntryNamespacesResponse;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryResponse;
import kvorum.v1.EntryOuterClass.PutExpiringEntryRequest;
import kvorum.v1.EntryOuterClass.PutExpiringEntryResponse;
import kvorum.v1.EntryOuterClass.UpdateEntryRequest;
import kvorum.v1.EntryOuterClass.UpdateEntryResponse;
import kvorum.v1.EntryServiceGrpc;
import kvorum.v1.Feature.DescribeFeaturesRequest;
import kvorum.v1.Feature.DescribeFeaturesResponse;
import kvorum.v1.Feature.UpdateFeaturesRequest;
import kvorum.v1.Feature.UpdateFeaturesResponse;
import kvorum.v1.FeatureServiceGrpc;
import kvorum.v1.Kafka.AssignReplicasToDirsRequest;
import kvorum.v1.Kafka.AssignReplicasToDirsResponse;
import kvorum.v1.Kafka.DescribeKafkaRequest;
import kvorum.v1.Kafka.DescribeKafkaResponse;
import kvorum.v1.Kafka.EnableKafkaRequest;
import kvorum.v1.Kafka.EnableKafkaResponse;
import kvorum.v1.Kafka.HandBackRequest;
import kvorum.v1.Kafka.HandBackResponse;
import kvorum.v1.Kafka.ResumeKafkaRequest;
import kvorum.v1.Kafka.ResumeKafkaResponse;
import kvorum.v1.KafkaServiceGrpc;
import kvorum.v1.Maintenance.DigestMetadataRequest;
import kvorum.v1.Maintenance.DigestMetadataResponse;
import kvorum.v1.Maintenance.FindPositionRequest;
import kvorum.v1.Maintenance.FindPositionResponse;
import kvorum.v1.Maintenance.ListCommitsRequest;
import kvorum.v1.Maintenance.ListCommitsResponse;
import kvorum.v1.Maintenance.TriggerSnapshotRequest;
import kvorum.v1.Maintenance.TriggerSnapshotResponse;
import kvorum.v1.MaintenanceServiceGrpc;
import kvorum.v1.Metadata.AwaitAppliedRequest;
import kvorum.v1.Metadata.AwaitAppliedResponse;
import kvorum.v1.Metadata.CommitRequest;
import kvorum.v1.Metadata.CommitResponse;
import kvorum.v1.MetadataServiceGrpc;
import kvorum.v1.Policy.CheckPoliciesRequest;
import kvorum.v1.Policy.CheckPoliciesResponse;
import kvorum.v1.Policy.DeletePolicyRequest;
import kvorum.v1.Policy.DeletePolicyResponse;
import kvorum.v1.Policy.ListPoliciesRequest;
import kvorum.v1.Policy.ListPoliciesResponse;
import kvorum.v1.Policy.SetPolicyRequest;
import kvorum.v1.Policy.SetPolicyResponse;
import kvorum.v1.PolicyServiceGrpc;
import kvorum.v1.ProducerId.AllocateProducerIdsRequest;
import kvorum.v1.ProducerId.AllocateProducerIdsResponse;
import kvorum.v1.ProducerIdServiceGrpc;
import kvorum.v1.Quorum.AddVoterRequest;
import kvorum.v1.Quorum.AddVoterResponse;
import kvorum.v1.Quorum.DescribeClusterRequest;
import kvorum.v1.Quorum.DescribeClusterResponse;
import kvorum.v1.Quorum.DescribeQuorumRequest;
import kvorum.v1.Quorum.DescribeQuorumResponse;
import kvorum.v1.Quorum.RemoveVoterRequest;
import kvorum.v1.Quorum.RemoveVoterResponse;
import kvorum.v1.Quorum.TransferLeadershipRequest;
import kvorum.v1.Quorum.TransferLeadershipResponse;
import kvorum.v1.Quorum.UpdateVoterRequest;
import kvorum.v1.Quorum.UpdateVoterResponse;
import kvorum.v1.QuorumServiceGrpc;
import kvorum.v1.QuotaOuterClass.AlterClientQuotasRequest;
import kvorum.v1.QuotaOuterClass.AlterClientQuotasResponse;
import kvorum.v1.QuotaOuterClass.DescribeClientQuotasRequest;
import kvorum.v1.QuotaOuterClass.DescribeClientQuotasResponse;
import kvorum.v1.QuotaServiceGrpc;
import kvorum.v1.Session.AcquireLockRequest;
import kvorum.v1.Session.AcquireLockResponse;
import kvorum.v1.Session.CloseSessionRequest;
import kvorum.v1.Session.CloseSessionResponse;
import kvorum.v1.Session.ListSessionsRequest;
import kvorum.v1.Session.ListSessionsResponse;
import kvorum.v1.Session.OpenSessionRequest;
import kvorum.v1.Session.OpenSessionResponse;
import kvorum.v1.Session.RenewSessionRequest;
import kvorum.v1.Session.RenewSessionResponse;
import kvorum.v1.SessionServiceGrpc;
import kvorum.v1.Topic.AlterPartitionReassignmentsRequest;
import kvorum.v1.Topic.AlterPartitionReassignmentsResponse;
import kvorum.v1.Topic.AlterPartitionRequest;
import kvorum.v1.Topic.AlterPartitionResponse;
import kvorum.v1.Topic.CreatePartitionsRequest;
import kvorum.v1.Topic.CreatePartitionsResponse;
import kvorum.v1.Topic.CreateTopicsRequest;
import kvorum.v1.Topic.CreateTopicsResponse;
import kvorum.v1.Topic.DeleteTopicsRequest;
import kvorum.v1.Topic.DeleteTopicsResponse;
import kvorum.v1.Topic.DescribePartitionsRequest;
import kvorum.v1.Topic.DescribePartitionsResponse;
import kvorum.v1.Topic.ElectLeadersRequest;
import kvorum.v1.Topic.ElectLeadersResponse;
import kvorum.v1.Topic.GetTopicRequest;
import kvorum.v1.Topic.GetTopicResponse;
import kvorum.v1.Topic.ListPartitionReassignmentsRequest;
import kvorum.v1.Topic.ListPartitionReassignmentsResponse;
import kvorum.v1.Topic.ListTopicsRequest;
import kvorum.v1.Topic.ListTopicsResponse;
import kvorum.v1.TopicServiceGrpc;

/**
 * The methods of {@link ControllerClient}, one for each RPC. The .proto files describe them. A
 * batch call succeeds even if items fail, and reports their errors in its results.
 */
public abstract class ControllerCalls {
  ControllerCalls() {}

  abstract <Q extends Message, R extends Message> R call(MethodDescriptor<Q, R> method, Q request);

  public CreateAclsResponse createAcls(CreateAclsRequest request) {
    return call(AclServiceGrpc.getCreateAclsMethod(), request);
  }

  public DeleteAclsResponse deleteAcls(DeleteAclsRequest request) {
    return call(AclServiceGrpc.getDeleteAclsMethod(), request);
  }

  public DescribeAclsResponse describeAcls(DescribeAclsRequest request) {
    return call(AclServiceGrpc.getDescribeAclsMethod(), request);
  }

  public BlockPrincipalResponse blockPrincipal(BlockPrincipalRequest request) {
    return call(AclServiceGrpc.getBlockPrincipalMethod(), request);
  }

  public UnblockPrincipalResponse unblockPrincipal(UnblockPrincipalRequest request) {
    return call(AclServiceGrpc.getUnblockPrincipalMethod(), request);
  }

  public ListBlocksResponse listBlocks(ListBlocksRequest request) {
    return call(AclServiceGrpc.getListBlocksMethod(), request);
  }

  public DrainBrokerResponse drainBroker(DrainBrokerRequest request) {
    return call(BrokerServiceGrpc.getDrainBrokerMethod(), request);
  }

  public UndrainBrokerResponse undrainBroker(UndrainBrokerRequest request) {
    return call(BrokerServiceGrpc.getUndrainBrokerMethod(), request);
  }

  public GetBrokerResponse getBroker(GetBrokerRequest request) {
    return call(BrokerServiceGrpc.getGetBrokerMethod(), request);
  }

  public RegisterBrokerResponse registerBroker(RegisterBrokerRequest request) {
    return call(BrokerServiceGrpc.getRegisterBrokerMethod(), request);
  }

  public HeartbeatResponse heartbeat(HeartbeatRequest request) {
    return call(BrokerServiceGrpc.getHeartbeatMethod(), request);
  }

  public ClaimPartitionsResponse claimPartitions(ClaimPartitionsRequest request) {
    return call(BrokerServiceGrpc.getClaimPartitionsMethod(), request);
  }

  public AcknowledgeMetadataResponse acknowledgeMetadata(AcknowledgeMetadataRequest request) {
    return call(BrokerServiceGrpc.getAcknowledgeMetadataMethod(), request);
  }

  public UnregisterBrokerResponse unregisterBroker(UnregisterBrokerRequest request) {
    return call(BrokerServiceGrpc.getUnregisterBrokerMethod(), request);
  }

  public ListBrokersResponse listBrokers(ListBrokersRequest request) {
    return call(BrokerServiceGrpc.getListBrokersMethod(), request);
  }

  public AlterConfigsResponse alterConfigs(AlterConfigsRequest request) {
    return call(ConfigServiceGrpc.getAlterConfigsMethod(), request);
  }

  public DescribeConfigsResponse describeConfigs(DescribeConfigsRequest request) {
    return call(ConfigServiceGrpc.getDescribeConfigsMethod(), request);
  }

  public AlterUserScramCredentialsResponse alterUserScramCredentials(
      AlterUserScramCredentialsRequest request) {
    return call(CredentialServiceGrpc.getAlterUserScramCredentialsMethod(), request);
  }

  public DescribeUserScramCredentialsResponse describeUserScramCredentials(
      DescribeUserScramCredentialsRequest request) {
    return call(CredentialServiceGrpc.getDescribeUserScramCredentialsMethod(), request);
  }

  public PutEntryResponse putEntry(PutEntryRequest request) {
    return call(EntryServiceGrpc.getPutMethod(), request);
  }

  public GetEntryResponse getEntry(GetEntryRequest request) {
    return call(EntryServiceGrpc.getGetMethod(), request);
  }

  public DeleteEntryResponse deleteEntry(DeleteEntryRequest request) {
    return call(EntryServiceGrpc.getDeleteMethod(), request);
  }

  public ListEntriesResponse listEntries(ListEntriesRequest request) {
    return call(EntryServiceGrpc.getListMethod(), request);
  }

  public ListEntryNamespacesResponse listEntryNamespaces(ListEntryNamespacesRequest request) {
    return call(EntryServiceGrpc.getListNamespacesMethod(), request);
  }

  public GetEntriesResponse getEntries(GetEntriesRequest request) {
    return call(EntryServiceGrpc.getGetManyMethod(), request);
  }

  public PutExpiringEntryResponse putExpiringEntry(PutExpiringEntryRequest request) {
    return call(EntryServiceGrpc.getPutExpiringMethod(), request);
  }

  public UpdateEntryResponse updateEntry(UpdateEntryRequest request) {
    return call(EntryServiceGrpc.getUpdateMethod(), request);
  }

  public DeleteEntriesResponse deleteEntries(DeleteEntriesRequest request) {
    return call(EntryServiceGrpc.getDeleteManyMethod(), request);
  }

  public AlterEntryLimitsResponse alterEntryLimits(AlterEntryLimitsRequest request) {
    return call(EntryServiceGrpc.getAlterLimitsMethod(), request);
  }

  public UpdateFeaturesResponse updateFeatures(UpdateFeaturesRequest request) {
    return call(FeatureServiceGrpc.getUpdateFeaturesMethod(), request);
  }

  public DescribeFeaturesResponse describeFeatures(DescribeFeaturesRequest request) {
    return call(FeatureServiceGrpc.getDescribeFeaturesMethod(), request);
  }

  public TriggerSnapshotResponse triggerSnapshot(TriggerSnapshotRequest request) {
    return call(MaintenanceServiceGrpc.getTriggerSnapshotMethod(), request);
  }

  public DigestMetadataResponse digestMetadata(DigestMetadataRequest request) {
    return call(MaintenanceServiceGrpc.getDigestMetadataMethod(), request);
  }

  public ListCommitsResponse listCommits(ListCommitsRequest request) {
    return call(MaintenanceServiceGrpc.getListCommitsMethod(), request);
  }

  public FindPositionResponse findPosition(FindPositionRequest request) {
    return call(MaintenanceServiceGrpc.getFindPositionMethod(), request);
  }

  public CommitResponse commit(CommitRequest request) {
    return call(MetadataServiceGrpc.getCommitMethod(), request);
  }

  public AwaitAppliedResponse awaitApplied(AwaitAppliedRequest request) {
    return call(MetadataServiceGrpc.getAwaitAppliedMethod(), request);
  }

  public AllocateProducerIdsResponse allocateProducerIds(AllocateProducerIdsRequest request) {
    return call(ProducerIdServiceGrpc.getAllocateProducerIdsMethod(), request);
  }

  public DescribeQuorumResponse describeQuorum(DescribeQuorumRequest request) {
    return call(QuorumServiceGrpc.getDescribeQuorumMethod(), request);
  }

  public DescribeClusterResponse describeCluster(DescribeClusterRequest request) {
    return call(QuorumServiceGrpc.getDescribeClusterMethod(), request);
  }

  public AddVoterResponse addVoter(AddVoterRequest request) {
    return call(QuorumServiceGrpc.getAddVoterMethod(), request);
  }

  public RemoveVoterResponse removeVoter(RemoveVoterRequest request) {
    return call(QuorumServiceGrpc.getRemoveVoterMethod(), request);
  }

  public UpdateVoterResponse updateVoter(UpdateVoterRequest request) {
    return call(QuorumServiceGrpc.getUpdateVoterMethod(), request);
  }

  public TransferLeadershipResponse transferLeadership(TransferLeadershipRequest request) {
    return call(QuorumServiceGrpc.getTransferLeadershipMethod(), request);
  }

  public AlterClientQuotasResponse alterClientQuotas(AlterClientQuotasRequest request) {
    return call(QuotaServiceGrpc.getAlterClientQuotasMethod(), request);
  }

  public DescribeClientQuotasResponse describeClientQuotas(DescribeClientQuotasRequest request) {
    return call(QuotaServiceGrpc.getDescribeClientQuotasMethod(), request);
  }

  public OpenSessionResponse openSession(OpenSessionRequest request) {
    return call(SessionServiceGrpc.getOpenSessionMethod(), request);
  }

  public RenewSessionResponse renewSession(RenewSessionRequest request) {
    return call(SessionServiceGrpc.getRenewSessionMethod(), request);
  }

  public CloseSessionResponse closeSession(CloseSessionRequest request) {
    return call(SessionServiceGrpc.getCloseSessionMethod(), request);
  }

  public ListSessionsResponse listSessions(ListSessionsRequest request) {
    return call(SessionServiceGrpc.getListSessionsMethod(), request);
  }

  public AcquireLockResponse acquireLock(AcquireLockRequest request) {
    return call(SessionServiceGrpc.getAcquireLockMethod(), request);
  }

  public CreateTopicsResponse createTopics(CreateTopicsRequest request) {
    return call(TopicServiceGrpc.getCreateTopicsMethod(), request);
  }

  public DeleteTopicsResponse deleteTopics(DeleteTopicsRequest request) {
    return call(TopicServiceGrpc.getDeleteTopicsMethod(), request);
  }

  public CreatePartitionsResponse createPartitions(CreatePartitionsRequest request) {
    return call(TopicServiceGrpc.getCreatePartitionsMethod(), request);
  }

  public AlterPartitionResponse alterPartition(AlterPartitionRequest request) {
    return call(TopicServiceGrpc.getAlterPartitionMethod(), request);
  }

  public ListTopicsResponse listTopics(ListTopicsRequest request) {
    return call(TopicServiceGrpc.getListTopicsMethod(), request);
  }

  public GetTopicResponse getTopic(GetTopicRequest request) {
    return call(TopicServiceGrpc.getGetTopicMethod(), request);
  }

  public AlterBalanceResponse alterBalance(AlterBalanceRequest request) {
    return call(BalanceServiceGrpc.getAlterBalanceMethod(), request);
  }

  public DescribeBalanceResponse describeBalance(DescribeBalanceRequest request) {
    return call(BalanceServiceGrpc.getDescribeBalanceMethod(), request);
  }

  public CheckStopResponse checkStop(CheckStopRequest request) {
    return call(BalanceServiceGrpc.getCheckStopMethod(), request);
  }

  public ReportSizesResponse reportSizes(ReportSizesRequest request) {
    return call(BalanceServiceGrpc.getReportSizesMethod(), request);
  }

  public SetPolicyResponse setPolicy(SetPolicyRequest request) {
    return call(PolicyServiceGrpc.getSetPolicyMethod(), request);
  }

  public DeletePolicyResponse deletePolicy(DeletePolicyRequest request) {
    return call(PolicyServiceGrpc.getDeletePolicyMethod(), request);
  }

  public ListPoliciesResponse listPolicies(ListPoliciesRequest request) {
    return call(PolicyServiceGrpc.getListPoliciesMethod(), request);
  }

  public CheckPoliciesResponse checkPolicies(CheckPoliciesRequest request) {
    return call(PolicyServiceGrpc.getCheckPoliciesMethod(), request);
  }

  public EnableKafkaResponse enableKafka(EnableKafkaRequest request) {
    return call(KafkaServiceGrpc.getEnableKafkaMethod(), request);
  }

  public ResumeKafkaResponse resumeKafka(ResumeKafkaRequest request) {
    return call(KafkaServiceGrpc.getResumeKafkaMethod(), request);
  }

  public HandBackResponse handBack(HandBackRequest request) {
    return call(KafkaServiceGrpc.getHandBackMethod(), request);
  }

  public AssignReplicasToDirsResponse assignReplicasToDirs(AssignReplicasToDirsRequest request) {
    return call(KafkaServiceGrpc.getAssignReplicasToDirsMethod(), request);
  }

  public DescribeKafkaResponse describeKafka(DescribeKafkaRequest request) {
    return call(KafkaServiceGrpc.getDescribeKafkaMethod(), request);
  }

  public ElectLeadersResponse electLeaders(ElectLeadersRequest request) {
    return call(TopicServiceGrpc.getElectLeadersMethod(), request);
  }

  public AlterPartitionReassignmentsResponse alterPartitionReassignments(
      AlterPartitionReassignmentsRequest request) {
    return call(TopicServiceGrpc.getAlterPartitionReassignmentsMethod(), request);
  }

  public ListPartitionReassignmentsResponse listPartitionReassignments(
      ListPartitionReassignmentsRequest request) {
    return call(TopicServiceGrpc.getListPartitionReassignmentsMethod(), request);
  }

  public DescribePartitionsResponse describePartitions(DescribePartitionsRequest request) {
    return call(TopicServiceGrpc.getDescribePartitionsMethod(), request);
  }
}
