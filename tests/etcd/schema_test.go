package etcd_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

const schemaDir = "../../protos"

func compileSchema(t *testing.T) *protoregistry.Files {
	output := filepath.Join(t.TempDir(), "schema.pb")
	sources := ok(filepath.Glob(schemaDir + "/etcd/*.proto"))(t)
	ok(cluster.Output(exec.Command("protoc", append([]string{"-I", schemaDir, "-o", output}, sources...)...)))(t)
	var set descriptorpb.FileDescriptorSet
	cluster.Must(t, proto.Unmarshal(ok(os.ReadFile(output))(t), &set))
	return ok(protodesc.NewFiles(&set))(t)
}

// definition returns a declaration without the options and the JSON names, which do not affect the wire.
func definition(descriptor protoreflect.Descriptor) (result proto.Message) {
	switch d := descriptor.(type) {
	case protoreflect.MessageDescriptor:
		result = protodesc.ToDescriptorProto(d)
	case protoreflect.EnumDescriptor:
		result = protodesc.ToEnumDescriptorProto(d)
	case protoreflect.MethodDescriptor:
		result = protodesc.ToMethodDescriptorProto(d)
	}
	visit(result.ProtoReflect(), func(message protoreflect.Message) {
		for _, name := range []protoreflect.Name{"options", "json_name"} {
			if field := message.Descriptor().Fields().ByName(name); field != nil {
				message.Clear(field)
			}
		}
	})
	return result
}

func declarations(file protoreflect.FileDescriptor) (all []protoreflect.Descriptor) {
	for i := range file.Messages().Len() {
		all = append(all, file.Messages().Get(i))
	}
	for i := range file.Enums().Len() {
		all = append(all, file.Enums().Get(i))
	}
	for i := range file.Services().Len() {
		for j := range file.Services().Get(i).Methods().Len() {
			all = append(all, file.Services().Get(i).Methods().Get(j))
		}
	}
	return all
}

func TestSchemaEqualsEtcds(t *testing.T) {
	ours := compileSchema(t)
	var missing []string
	for file := range ours.RangeFiles {
		for _, declaration := range declarations(file) {
			theirs := ok(protoregistry.GlobalFiles.FindDescriptorByName(declaration.FullName()))(t)
			if got, want := definition(declaration), definition(theirs); !proto.Equal(got, want) {
				t.Errorf("%s differs:\nours: %v\netcd: %v", declaration.FullName(), got, want)
			}
		}
		protoregistry.GlobalFiles.RangeFilesByPackage(file.Package(), func(theirs protoreflect.FileDescriptor) bool {
			for _, declaration := range declarations(theirs) {
				_, isMethod := declaration.(protoreflect.MethodDescriptor)
				if _, err := ours.FindDescriptorByName(declaration.FullName()); err != nil && isMethod {
					missing = append(missing, string(declaration.FullName()))
				}
			}
			return true
		})
	}
	listed := regexp.MustCompile(`(?m)^\w\S+`).FindAllString(string(ok(os.ReadFile(schemaDir+"/etcd/omissions.txt"))(t)), -1)
	slices.Sort(listed)
	slices.Sort(missing)
	requireEqual(t, "omissions.txt", strings.Join(listed, " "), strings.Join(missing, " "))
}

// etcdErrors has etcd's value for each of our errors. Those without an exported value in a client
// module are nil, and the differential test covers them.
var etcdErrors = map[string]error{
	"EmptyKey": rpctypes.ErrGRPCEmptyKey, "KeyNotFound": rpctypes.ErrGRPCKeyNotFound,
	"ValueProvided": rpctypes.ErrGRPCValueProvided, "LeaseProvided": rpctypes.ErrGRPCLeaseProvided,
	"TooManyOps": rpctypes.ErrGRPCTooManyOps, "DuplicateKey": rpctypes.ErrGRPCDuplicateKey,
	"InvalidSortOption": rpctypes.ErrGRPCInvalidSortOption, "InvalidClientApiVersion": rpctypes.ErrGRPCInvalidClientAPIVersion,
	"RequestTooLarge": rpctypes.ErrGRPCRequestTooLarge, "Compacted": rpctypes.ErrGRPCCompacted,
	"FutureRevision": rpctypes.ErrGRPCFutureRev, "NoSpace": rpctypes.ErrGRPCNoSpace,
	"LeaseNotFound": rpctypes.ErrGRPCLeaseNotFound, "LeaseExists": rpctypes.ErrGRPCLeaseExist,
	"LeaseTtlTooLarge": rpctypes.ErrGRPCLeaseTTLTooLarge, "TooManyRequests": rpctypes.ErrGRPCRequestTooManyRequests,
	"UserEmpty": rpctypes.ErrGRPCUserEmpty, "AuthFailed": rpctypes.ErrGRPCAuthFailed,
	"AuthNotEnabled": rpctypes.ErrGRPCAuthNotEnabled, "InvalidAuthToken": rpctypes.ErrGRPCInvalidAuthToken,
	"PermissionDenied": rpctypes.ErrGRPCPermissionDenied, "NoLeader": rpctypes.ErrGRPCNoLeader,
	"LeaderChanged": rpctypes.ErrGRPCLeaderChanged, "Stopped": rpctypes.ErrGRPCStopped, "Timeout": rpctypes.ErrGRPCTimeout,
	"InvalidAuthChange": rpctypes.ErrGRPCInvalidAuthMgmt, "RootUserMissing": rpctypes.ErrGRPCRootUserNotExist,
	"RootRoleMissing": rpctypes.ErrGRPCRootRoleNotExist, "UserExists": rpctypes.ErrGRPCUserAlreadyExist,
	"UserNotFound": rpctypes.ErrGRPCUserNotFound, "RoleEmpty": rpctypes.ErrGRPCRoleEmpty, "RoleExists": rpctypes.ErrGRPCRoleAlreadyExist,
	"RoleNotFound": rpctypes.ErrGRPCRoleNotFound, "RoleNotGranted": rpctypes.ErrGRPCRoleNotGranted,
	"PermissionNotGiven": rpctypes.ErrGRPCPermissionNotGiven, "PermissionNotGranted": rpctypes.ErrGRPCPermissionNotGranted,
	"LockSessionExpired": concurrency.ErrSessionExpired, "ElectionNotLeader": concurrency.ErrElectionNotLeader,
	"ElectionNoLeader": concurrency.ErrElectionNoLeader,

	"RangeStreamSortOrder": nil, "RangeStreamFilters": nil, "WatchEmptyRange": nil, "WatchDuplicateId": nil, "MissingLeaderKey": nil,
	"NoPasswordUser": nil, "PermissionsChanged": nil,
}

func TestErrorsEqualEtcds(t *testing.T) {
	source := string(ok(os.ReadFile("../../server/etcd/api/errors.cc"))(t))
	rows := regexp.MustCompile(`\{Error::k(\w+),\s+k(\w+),\s+"(.*)"\}`).FindAllStringSubmatch(source, -1)
	requireEqual(t, "rows", len(rows), len(etcdErrors))
	for _, row := range rows {
		theirs, known := etcdErrors[row[1]]
		requireEqual(t, row[1]+" is known", known, true)
		if want := status.Convert(theirs); theirs != nil {
			requireEqual(t, row[1], row[2]+": "+row[3], want.Code().String()+": "+want.Message())
		}
	}
}

// requireError checks an error from etcd's client or from a plain gRPC stub.
func requireError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(rpctypes.Error(got), want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}
