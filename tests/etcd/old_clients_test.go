package etcd_test

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// etcd's client 3.5.0, which CoreDNS 1.8 uses, sends an authority that is not a host name.
func TestInvalidAuthorityIsAccepted(t *testing.T) {
	t.Parallel()
	m := cluster.Start(t, cluster.Options{Etcd: *onEtcd, Size: 1}).Members[0]
	connection := ok(grpc.NewClient("passthrough:///"+m.Address, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithAuthority("#initially=["+m.URL()+"]")))(t)
	defer connection.Close()
	ok(pb.NewKVClient(connection).Put(bounded(t), &pb.PutRequest{Key: []byte("key")}))(t)
}
