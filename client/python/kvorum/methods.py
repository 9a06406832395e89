"""The calls of the API. Each line gives Client a blocking method and AsyncClient a coroutine, both typed."""
import functools
from typing import Any, Coroutine, Generic, Protocol, TypeVar, overload

from google.protobuf.message import Message

from . import v1
from .retry import Kind

Request = TypeVar("Request", bound=Message)
Response = TypeVar("Response", bound=Message)
In = TypeVar("In", contravariant=True)
Out = TypeVar("Out", covariant=True)


class Bound(Protocol[In, Out]):
    def __call__(self, request: In, *, timeout: float | None = None, endpoint: str = "") -> Out:
        """`timeout` is in seconds and covers all attempts. If `endpoint` is set, the call makes one
        attempt at that node, even if it is not the leader.
        """


class Blocking:
    """Marks a client whose calls block."""


class Awaiting:
    """Marks a client whose calls are coroutines."""


class Method(Generic[Request, Response]):
    def __init__(self, request: type[Request], response: type[Response]) -> None:
        self.request, self.response = request, response
        declared = next(method for service in request.DESCRIPTOR.file.services_by_name.values()
                        for method in service.methods
                        if (method.input_type, method.output_type) == (request.DESCRIPTOR, response.DESCRIPTOR))
        self.path: str = f"/{declared.containing_service.full_name}/{declared.name}"
        extensions: Any = declared.GetOptions().Extensions  # protoc's stubs do not type an extension
        self.kind = Kind(extensions[v1.retry_rule] or v1.RETRY_RULE_NEVER)

    @overload
    def __get__(self, client: None, owner: object) -> "Method[Request, Response]":
        ...

    @overload
    def __get__(self, client: Blocking, owner: object) -> Bound[Request, Response]:
        ...

    @overload
    def __get__(self, client: Awaiting, owner: object) -> Bound[Request, Coroutine[Any, Any, Response]]:
        ...

    def __get__(self, client: Any, owner: object) -> object:
        return self if client is None else functools.partial(client._invoke, self)


class Methods:
    """One method for each RPC. The .proto files describe them."""

    commit = Method(v1.CommitRequest, v1.CommitResponse)
    await_applied = Method(v1.AwaitAppliedRequest, v1.AwaitAppliedResponse)

    put_entry = Method(v1.PutEntryRequest, v1.PutEntryResponse)
    get_entry = Method(v1.GetEntryRequest, v1.GetEntryResponse)
    delete_entry = Method(v1.DeleteEntryRequest, v1.DeleteEntryResponse)
    get_entries = Method(v1.GetEntriesRequest, v1.GetEntriesResponse)
    put_expiring_entry = Method(v1.PutExpiringEntryRequest, v1.PutExpiringEntryResponse)
    update_entry = Method(v1.UpdateEntryRequest, v1.UpdateEntryResponse)
    delete_entries = Method(v1.DeleteEntriesRequest, v1.DeleteEntriesResponse)
    alter_entry_limits = Method(v1.AlterEntryLimitsRequest, v1.AlterEntryLimitsResponse)
    list_entries = Method(v1.ListEntriesRequest, v1.ListEntriesResponse)
    list_entry_namespaces = Method(v1.ListEntryNamespacesRequest, v1.ListEntryNamespacesResponse)

    create_topics = Method(v1.CreateTopicsRequest, v1.CreateTopicsResponse)
    delete_topics = Method(v1.DeleteTopicsRequest, v1.DeleteTopicsResponse)
    create_partitions = Method(v1.CreatePartitionsRequest, v1.CreatePartitionsResponse)
    alter_partition = Method(v1.AlterPartitionRequest, v1.AlterPartitionResponse)
    list_topics = Method(v1.ListTopicsRequest, v1.ListTopicsResponse)
    get_topic = Method(v1.GetTopicRequest, v1.GetTopicResponse)
    elect_leaders = Method(v1.ElectLeadersRequest, v1.ElectLeadersResponse)
    alter_partition_reassignments = Method(
        v1.AlterPartitionReassignmentsRequest, v1.AlterPartitionReassignmentsResponse)
    list_partition_reassignments = Method(v1.ListPartitionReassignmentsRequest, v1.ListPartitionReassignmentsResponse)
    describe_partitions = Method(v1.DescribePartitionsRequest, v1.DescribePartitionsResponse)

    alter_configs = Method(v1.AlterConfigsRequest, v1.AlterConfigsResponse)
    describe_configs = Method(v1.DescribeConfigsRequest, v1.DescribeConfigsResponse)

    alter_client_quotas = Method(v1.AlterClientQuotasRequest, v1.AlterClientQuotasResponse)
    describe_client_quotas = Method(v1.DescribeClientQuotasRequest, v1.DescribeClientQuotasResponse)

    create_acls = Method(v1.CreateAclsRequest, v1.CreateAclsResponse)
    delete_acls = Method(v1.DeleteAclsRequest, v1.DeleteAclsResponse)
    describe_acls = Method(v1.DescribeAclsRequest, v1.DescribeAclsResponse)
    block_principal = Method(v1.BlockPrincipalRequest, v1.BlockPrincipalResponse)
    unblock_principal = Method(v1.UnblockPrincipalRequest, v1.UnblockPrincipalResponse)
    list_blocks = Method(v1.ListBlocksRequest, v1.ListBlocksResponse)

    alter_balance = Method(v1.AlterBalanceRequest, v1.AlterBalanceResponse)
    describe_balance = Method(v1.DescribeBalanceRequest, v1.DescribeBalanceResponse)
    check_stop = Method(v1.CheckStopRequest, v1.CheckStopResponse)
    report_sizes = Method(v1.ReportSizesRequest, v1.ReportSizesResponse)

    set_policy = Method(v1.SetPolicyRequest, v1.SetPolicyResponse)
    delete_policy = Method(v1.DeletePolicyRequest, v1.DeletePolicyResponse)
    list_policies = Method(v1.ListPoliciesRequest, v1.ListPoliciesResponse)
    check_policies = Method(v1.CheckPoliciesRequest, v1.CheckPoliciesResponse)

    create_tenant = Method(v1.CreateTenantRequest, v1.CreateTenantResponse)
    alter_tenant = Method(v1.AlterTenantRequest, v1.AlterTenantResponse)
    delete_tenant = Method(v1.DeleteTenantRequest, v1.DeleteTenantResponse)
    import_tenant = Method(v1.ImportTenantRequest, v1.ImportTenantResponse)
    list_tenants = Method(v1.ListTenantsRequest, v1.ListTenantsResponse)
    read_tenant = Method(v1.ReadTenantRequest, v1.ReadTenantResponse)
    list_tenant_changes = Method(v1.ListTenantChangesRequest, v1.ListTenantChangesResponse)
    undo_tenant = Method(v1.UndoTenantRequest, v1.UndoTenantResponse)

    alter_user_scram_credentials = Method(v1.AlterUserScramCredentialsRequest, v1.AlterUserScramCredentialsResponse)
    describe_user_scram_credentials = Method(
        v1.DescribeUserScramCredentialsRequest, v1.DescribeUserScramCredentialsResponse)

    update_features = Method(v1.UpdateFeaturesRequest, v1.UpdateFeaturesResponse)
    describe_features = Method(v1.DescribeFeaturesRequest, v1.DescribeFeaturesResponse)

    enable_kafka = Method(v1.EnableKafkaRequest, v1.EnableKafkaResponse)
    hand_back = Method(v1.HandBackRequest, v1.HandBackResponse)
    resume_kafka = Method(v1.ResumeKafkaRequest, v1.ResumeKafkaResponse)
    assign_replicas_to_dirs = Method(v1.AssignReplicasToDirsRequest, v1.AssignReplicasToDirsResponse)
    describe_kafka = Method(v1.DescribeKafkaRequest, v1.DescribeKafkaResponse)

    allocate_producer_ids = Method(v1.AllocateProducerIdsRequest, v1.AllocateProducerIdsResponse)

    drain_broker = Method(v1.DrainBrokerRequest, v1.DrainBrokerResponse)
    undrain_broker = Method(v1.UndrainBrokerRequest, v1.UndrainBrokerResponse)
    get_broker = Method(v1.GetBrokerRequest, v1.GetBrokerResponse)
    register_broker = Method(v1.RegisterBrokerRequest, v1.RegisterBrokerResponse)
    heartbeat = Method(v1.HeartbeatRequest, v1.HeartbeatResponse)
    acknowledge_metadata = Method(v1.AcknowledgeMetadataRequest, v1.AcknowledgeMetadataResponse)
    claim_partitions = Method(v1.ClaimPartitionsRequest, v1.ClaimPartitionsResponse)
    unregister_broker = Method(v1.UnregisterBrokerRequest, v1.UnregisterBrokerResponse)
    list_brokers = Method(v1.ListBrokersRequest, v1.ListBrokersResponse)

    describe_quorum = Method(v1.DescribeQuorumRequest, v1.DescribeQuorumResponse)
    describe_cluster = Method(v1.DescribeClusterRequest, v1.DescribeClusterResponse)
    add_voter = Method(v1.AddVoterRequest, v1.AddVoterResponse)
    remove_voter = Method(v1.RemoveVoterRequest, v1.RemoveVoterResponse)
    update_voter = Method(v1.UpdateVoterRequest, v1.UpdateVoterResponse)
    transfer_leadership = Method(v1.TransferLeadershipRequest, v1.TransferLeadershipResponse)

    trigger_snapshot = Method(v1.TriggerSnapshotRequest, v1.TriggerSnapshotResponse)
    digest_metadata = Method(v1.DigestMetadataRequest, v1.DigestMetadataResponse)
    find_position = Method(v1.FindPositionRequest, v1.FindPositionResponse)
    list_commits = Method(v1.ListCommitsRequest, v1.ListCommitsResponse)

    open_session = Method(v1.OpenSessionRequest, v1.OpenSessionResponse)
    renew_session = Method(v1.RenewSessionRequest, v1.RenewSessionResponse)
    close_session = Method(v1.CloseSessionRequest, v1.CloseSessionResponse)
    list_sessions = Method(v1.ListSessionsRequest, v1.ListSessionsResponse)
    acquire_lock = Method(v1.AcquireLockRequest, v1.AcquireLockResponse)
