package costly

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// These methods of a load are not calls of etcd's API. They run to their end, because the leader's work follows them.
const (
	importMethod = "Import"
	expiryMethod = "Expiry"

	copyTenant = "copy"
)

// finish counts an operation as one call.
func (t *tally) finish(err error) {
	if t.sent.Add(1); err != nil {
		t.refuse(err.Error())
	} else {
		t.accepted.Add(1)
	}
}

// importCopy exports the tenant, and replaces the keys of another tenant with that file.
func (s *state) importCopy() error {
	s.createCopy.Do(func() {
		s.cluster.CreateTenant(copyTenant, "User:copy", "--password-file", s.cluster.File("password", password))
	})
	file := filepath.Join(s.cluster.Dir, "export.db")
	defer os.Remove(file)
	for _, args := range [][]string{
		{"tenant", "export", cluster.Tenant, file},
		{"tenant", "import", copyTenant, file, "--replace", "--yes", "--lock-holders-stopped"},
	} {
		if _, err := cluster.Output(s.cluster.CtlCommand(args...)); err != nil {
			return err
		}
	}
	return nil
}

// expire spreads the first `keys` keys over new leases that end together, and waits until they have ended.
func (s *state) expire(leases, keys int) error {
	client, first := pb.NewLeaseClient(s.connection), time.Now().UnixNano()
	ttl := int64(2 + (keys+10*leases)/20_000) // long enough to grant the leases and to write the keys
	err := inParallel(leases, func(i int) error {
		return unlessDone(client.LeaseGrant(s.root, &pb.LeaseGrantRequest{ID: first + int64(i), TTL: ttl}))
	})
	err = errors.Join(err, s.putWithLeases(keys, keys, first, leases))
	for left := int64(0); err == nil && left >= 0; time.Sleep(100 * time.Millisecond) {
		var response *pb.LeaseTimeToLiveResponse
		response, err = client.LeaseTimeToLive(s.root, &pb.LeaseTimeToLiveRequest{ID: first + int64(leases) - 1})
		left = response.GetTTL()
	}
	return err
}

// chooseOperation returns nil if the method is a call of etcd's API.
func chooseOperation(c chooser, s *state, method string) func(context.Context, *tally) {
	switch method {
	case handshakeMethod:
		callers := c.amount("callers", 3000)
		return func(ctx context.Context, count *tally) { s.shakeHands(ctx, callers, count) }
	case importMethod:
		return func(_ context.Context, count *tally) { count.finish(s.importCopy()) }
	case expiryMethod:
		leases, keys := 1+c.amount("leases", 20_000), min(s.keys, 1+c.amount("keys", maxKeys))
		return func(_ context.Context, count *tally) { count.finish(s.expire(leases, keys)) }
	}
	return nil
}
