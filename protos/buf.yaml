# For `buf lint` and `buf breaking`; tests/schema runs both.
version: v2
lint:
  use: [STANDARD]
  # Their names are etcd's, Google's and gRPC's.
  ignore: [etcd, google, grpc]
  # Released names: programs use them, and JSON and error details carry those of enum values.
  ignore_only:
    ENUM_VALUE_PREFIX:
      - kvorum/v1/access.proto  # AccessRule.Level
      - kvorum/v1/error.proto  # ErrorReason, which has Kafka's names
    ENUM_ZERO_VALUE_SUFFIX:
      - kvorum/v1/error.proto  # UNKNOWN
      - kvorum/v1/raft.proto  # RAFT_ERROR_NONE
      - kvorum/v1/record.proto  # LEADER_RECOVERY_STATE_RECOVERED
      - kvorum/v1/stream.proto  # SOURCE_LOCAL
      - kvorum/v1/tenant_write.proto  # TENANT_ERROR_NONE, which means success, as in raft.proto
    RPC_REQUEST_RESPONSE_UNIQUE:
      - kvorum/v1/cluster.proto  # CheckInitialize and Restore share messages with Initialize
    RPC_REQUEST_STANDARD_NAME:
      - kvorum/v1/cluster.proto
      - kvorum/v1/entry.proto  # Put takes a PutEntryRequest, and so on
      - kvorum/v1/raft.proto
    RPC_RESPONSE_STANDARD_NAME:
      - kvorum/v1/cluster.proto
      - kvorum/v1/entry.proto
      - kvorum/v1/raft.proto
breaking:
  use: [FILE]
  # A release's descriptor set includes the files of the protoc that wrote it.
  ignore: [google/protobuf]
  ignore_only:
    RPC_NO_DELETE:
      - kvorum/v1/raft.proto  # tests/released allows only the removals that the changelog names
  # Earlier releases left these options to protoc, and buf takes writing down the same name for a
  # change. tests/schema compares the names that result.
  except:
    - FILE_SAME_CSHARP_NAMESPACE
    - FILE_SAME_GO_PACKAGE
    - FILE_SAME_JAVA_OUTER_CLASSNAME
    - FILE_SAME_JAVA_PACKAGE
