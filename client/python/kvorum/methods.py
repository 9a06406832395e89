"""The calls of the API. Each line gives Client a blocking method and AsyncClient a coroutine, both typed."""
import functools
from typing import TYPE_CHECKING, Any, Coroutine, Generic, Protocol, TypeVar, overload

from google.protobuf.message import Message

from . import v1
from .retry import Kind

if TYPE_CHECKING:
    from .client import AsyncClient, Client

Request = TypeVar("Request", bound=Message)
Response = TypeVar("Response", bound=Message)
In = TypeVar("In", contravariant=True)
Out = TypeVar("Out", covariant=True)


class Bound(Protocol[In, Out]):
    def __call__(self, request: In, *, timeout: float | None = None, endpoint: str = "") -> Out:
        """`timeout` is in seconds and covers all attempts. If `endpoint` is set, the call makes one
        attempt at that node, even if it is not the leader.
        """


class Method(Generic[Request, Response]):
    def __init__(self, request: type[Request], response: type[Response], kind: Kind) -> None:
        self.request, self.response, self.kind = request, response, kind
        self.path: str = next(f"/{service.full_name}/{method.name}"
                              for service in request.DESCRIPTOR.file.services_by_name.values()
                              for method in service.methods
                              if (method.input_type, method.output_type) == (request.DESCRIPTOR, response.DESCRIPTOR))

    @overload
    def __get__(self, client: None, owner: object) -> "Method[Request, Response]":
        ...

    @overload
    def __get__(self, client: "Client", owner: object) -> Bound[Request, Response]:
        ...

    @overload
    def __get__(self, client: "AsyncClient", owner: object) -> Bound[Request, Coroutine[Any, Any, Response]]:
        ...

    def __get__(self, client: Any, owner: object) -> object:
        return self if client is None else functools.partial(client._invoke, self)


class Methods:
    """One method for each RPC. The .proto files describe them."""

    commit = Method(v1.CommitRequest, v1.CommitResponse, Kind.ONCE)
    await_applied = Method(v1.AwaitAppliedRequest, v1.AwaitAppliedResponse, Kind.READ)

    put_entry = Method(v1.PutEntryRequest, v1.PutEntryResponse, Kind.ONCE)
    get_entry = Method(v1.GetEntryRequest, v1.GetEntryResponse, Kind.READ)
    delete_entry = Method(v1.DeleteEntryRequest, v1.DeleteEntryResponse, Kind.ONCE)
    get_entries = Method(v1.GetEntriesRequest, v1.GetEntriesResponse, Kind.READ)
    put_expiring_entry = Method(v1.PutExpiringEntryRequest, v1.PutExpiringEntryResponse, Kind.ONCE)
    update_entry = Method(v1.UpdateEntryRequest, v1.UpdateEntryResponse, Kind.ONCE)
    delete_entries = Method(v1.DeleteEntriesRequest, v1.DeleteEntriesResponse, Kind.ONCE)
    alter_entry_limits = Method(v1.AlterEntryLimitsRequest, v1.AlterEntryLimitsResponse, Kind.ONCE)
    list_entries = Method(v1.ListEntriesRequest, v1.ListEntriesResponse, Kind.READ)
    list_entry_namespaces = Method(v1.ListEntryNamespacesRequest, v1.ListEntryNamespacesResponse, Kind.READ)

    create_topics = Method(v1.CreateTopicsRequest, v1.CreateTopicsResponse, Kind.ONCE)
    delete_topics = Method(v1.DeleteTopicsRequest, v1.DeleteTopicsResponse, Kind.ONCE)
    create_partitions = Method(v1.CreatePartitionsRequest, v1.CreatePartitionsResponse, Kind.ONCE)
    alter_partition = Method(v1.AlterPartitionRequest, v1.AlterPartitionResponse, Kind.ONCE)
    list_topics = Method(v1.ListTopicsRequest, v1.ListTopicsResponse, Kind.READ)
    get_topic = Method(v1.GetTopicRequest, v1.GetTopicResponse, Kind.READ)
    elect_leaders = Method(v1.ElectLeadersRequest, v1.ElectLeadersResponse, Kind.ONCE)
    alter_partition_reassignments = Method(
        v1.AlterPartitionReassignmentsRequest, v1.AlterPartitionReassignmentsResponse, Kind.ONCE)
    list_partition_reassignments = Method(
        v1.ListPartitionReassignmentsRequest, v1.ListPartitionReassignmentsResponse, Kind.READ)
    describe_partitions = Method(v1.DescribePartitionsRequest, v1.DescribePartitionsResponse, Kind.READ)

    alter_configs = Method(v1.AlterConfigsRequest, v1.AlterConfigsResponse, Kind.ONCE)
    describe_configs = Method(v1.DescribeConfigsRequest, v1.DescribeConfigsResponse, Kind.READ)

    alter_client_quotas = Method(v1.AlterClientQuotasRequest, v1.AlterClientQuotasResponse, Kind.ONCE)
    describe_client_quotas = Method(v1.DescribeClientQuotasRequest, v1.DescribeClientQuotasResponse, Kind.READ)

    create_acls = Method(v1.CreateAclsRequest, v1.CreateAclsResponse, Kind.IDEMPOTENT)
    delete_acls = Method(v1.DeleteAclsRequest, v1.DeleteAclsResponse, Kind.ONCE)
    describe_acls = Method(v1.DescribeAclsRequest, v1.DescribeAclsResponse, Kind.READ)
    block_principal = Method(v1.BlockPrincipalRequest, v1.BlockPrincipalResponse, Kind.IDEMPOTENT)
    unblock_principal = Method(v1.UnblockPrincipalRequest, v1.UnblockPrincipalResponse, Kind.ONCE)
    list_blocks = Method(v1.ListBlocksRequest, v1.ListBlocksResponse, Kind.READ)

    alter_balance = Method(v1.AlterBalanceRequest, v1.AlterBalanceResponse, Kind.ONCE)
    describe_balance = Method(v1.DescribeBalanceRequest, v1.DescribeBalanceResponse, Kind.READ)
    check_stop = Method(v1.CheckStopRequest, v1.CheckStopResponse, Kind.READ)
    report_sizes = Method(v1.ReportSizesRequest, v1.ReportSizesResponse, Kind.IDEMPOTENT)

    set_policy = Method(v1.SetPolicyRequest, v1.SetPolicyResponse, Kind.ONCE)
    delete_policy = Method(v1.DeletePolicyRequest, v1.DeletePolicyResponse, Kind.ONCE)
    list_policies = Method(v1.ListPoliciesRequest, v1.ListPoliciesResponse, Kind.READ)
    check_policies = Method(v1.CheckPoliciesRequest, v1.CheckPoliciesResponse, Kind.READ)

    alter_user_scram_credentials = Method(
        v1.AlterUserScramCredentialsRequest, v1.AlterUserScramCredentialsResponse, Kind.ONCE)
    describe_user_scram_credentials = Method(
        v1.DescribeUserScramCredentialsRequest, v1.DescribeUserScramCredentialsResponse, Kind.READ)

    update_features = Method(v1.UpdateFeaturesRequest, v1.UpdateFeaturesResponse, Kind.ONCE)
    describe_features = Method(v1.DescribeFeaturesRequest, v1.DescribeFeaturesResponse, Kind.READ)

    enable_kafka = Method(v1.EnableKafkaRequest, v1.EnableKafkaResponse, Kind.ONCE)
    hand_back = Method(v1.HandBackRequest, v1.HandBackResponse, Kind.IDEMPOTENT)
    resume_kafka = Method(v1.ResumeKafkaRequest, v1.ResumeKafkaResponse, Kind.IDEMPOTENT)
    assign_replicas_to_dirs = Method(v1.AssignReplicasToDirsRequest, v1.AssignReplicasToDirsResponse, Kind.IDEMPOTENT)
    describe_kafka = Method(v1.DescribeKafkaRequest, v1.DescribeKafkaResponse, Kind.READ)

    allocate_producer_ids = Method(v1.AllocateProducerIdsRequest, v1.AllocateProducerIdsResponse, Kind.IDEMPOTENT)

    drain_broker = Method(v1.DrainBrokerRequest, v1.DrainBrokerResponse, Kind.IDEMPOTENT)
    undrain_broker = Method(v1.UndrainBrokerRequest, v1.UndrainBrokerResponse, Kind.IDEMPOTENT)
    get_broker = Method(v1.GetBrokerRequest, v1.GetBrokerResponse, Kind.READ)
    register_broker = Method(v1.RegisterBrokerRequest, v1.RegisterBrokerResponse, Kind.IDEMPOTENT)
    heartbeat = Method(v1.HeartbeatRequest, v1.HeartbeatResponse, Kind.IDEMPOTENT)
    acknowledge_metadata = Method(v1.AcknowledgeMetadataRequest, v1.AcknowledgeMetadataResponse, Kind.IDEMPOTENT)
    claim_partitions = Method(v1.ClaimPartitionsRequest, v1.ClaimPartitionsResponse, Kind.IDEMPOTENT)
    unregister_broker = Method(v1.UnregisterBrokerRequest, v1.UnregisterBrokerResponse, Kind.ONCE)
    list_brokers = Method(v1.ListBrokersRequest, v1.ListBrokersResponse, Kind.READ)

    describe_quorum = Method(v1.DescribeQuorumRequest, v1.DescribeQuorumResponse, Kind.READ)
    describe_cluster = Method(v1.DescribeClusterRequest, v1.DescribeClusterResponse, Kind.READ)
    add_voter = Method(v1.AddVoterRequest, v1.AddVoterResponse, Kind.WRITE)
    remove_voter = Method(v1.RemoveVoterRequest, v1.RemoveVoterResponse, Kind.WRITE)
    update_voter = Method(v1.UpdateVoterRequest, v1.UpdateVoterResponse, Kind.WRITE)
    transfer_leadership = Method(v1.TransferLeadershipRequest, v1.TransferLeadershipResponse, Kind.WRITE)

    trigger_snapshot = Method(v1.TriggerSnapshotRequest, v1.TriggerSnapshotResponse, Kind.IDEMPOTENT)
    digest_metadata = Method(v1.DigestMetadataRequest, v1.DigestMetadataResponse, Kind.READ)
    find_position = Method(v1.FindPositionRequest, v1.FindPositionResponse, Kind.READ)
    list_commits = Method(v1.ListCommitsRequest, v1.ListCommitsResponse, Kind.READ)

    open_session = Method(v1.OpenSessionRequest, v1.OpenSessionResponse, Kind.ONCE)
    renew_session = Method(v1.RenewSessionRequest, v1.RenewSessionResponse, Kind.IDEMPOTENT)
    close_session = Method(v1.CloseSessionRequest, v1.CloseSessionResponse, Kind.ONCE)
    list_sessions = Method(v1.ListSessionsRequest, v1.ListSessionsResponse, Kind.READ)
    acquire_lock = Method(v1.AcquireLockRequest, v1.AcquireLockResponse, Kind.IDEMPOTENT)
