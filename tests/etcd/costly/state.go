package costly

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/authpb"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

const (
	maxKeys       = 200_000
	maxValueBytes = 1 << 20
	maxDataBytes  = 96 << 20 // of the keys, and again of their history
	keyFolder     = "k"
	password      = "a-password"
)

func userName(i int) string { return fmt.Sprint("user-", i) }
func roleName(i int) string { return fmt.Sprint("role-", i) }

// state is the data of the costly tenant, with its open watches.
type state struct {
	keyPrefix                 string
	keys, valueBytes          int
	overwrites, hotKeys       int
	leases, usedLeases        int  // the keys are spread over the first usedLeases
	users, roles, permissions int  // with users, the first one makes the calls
	hasGaps                   bool // between the permissions, so that they do not merge into one range

	cluster        *cluster.Cluster
	createCopy     sync.Once
	oldest, newest int64 // revisions
	address        string
	tls            *tls.Config // nil without TLS
	connection     *grpc.ClientConn
	root           context.Context
	token          string
}

func chooseState(c chooser) *state {
	s := &state{keyPrefix: keyFolder + "/", leases: 1}
	if c.flag("has_long_keys", 4) {
		s.keyPrefix += strings.Repeat("p", c.number("key_bytes", 100_000))
	}
	s.valueBytes = c.number("value_bytes", maxValueBytes)
	if c.flag("has_most_keys", 3) {
		s.valueBytes, s.keys = min(s.valueBytes, 256), c.scaled(maxKeys)
	} else {
		s.keys = 1 + c.amount("keys", maxKeys)
	}
	fitting := max(1, c.scaled(maxDataBytes)/(len(s.keyPrefix)+s.valueBytes+256))
	s.keys = min(s.keys, fitting)
	if c.flag("has_history", 2) {
		s.hotKeys = min(s.keys, 1+c.amount("hot_keys", maxKeys))
		s.overwrites = min(c.amount("overwrites", 100_000), fitting, s.hotKeys*c.scaled(10_000))
	}
	if c.flag("has_leases", 2) {
		s.leases = 1 + c.amount("leases", 20_000)
		s.usedLeases = min(s.leases, c.amount("used_leases", 20_000))
	}
	if c.flag("has_users", 4) {
		s.users, s.roles = 1+c.amount("users", 900), 1+c.amount("roles", 900)
		s.permissions = min(1+c.amount("permissions", 4000), 1+(100<<10)/(len(s.keyPrefix)+16), s.keys)
		s.hasGaps = c.flag("has_gaps", 2)
	}
	return s
}

// chooseWatches returns the watches that stay open beside the calls, or nil.
func (s *state) chooseWatches(c chooser) *calls {
	if !c.flag("has_watches", 2) {
		return nil
	}
	streams := 1 + c.amount("watch_streams", 200)
	return newCalls(c.in("watches"), s, methods["Watch"], streams, 1, 1+c.amount("watch_count", 20_000)/streams)
}

func (s *state) key(index int) []byte { return fmt.Appendf(nil, "%s%07d", s.keyPrefix, index) }

// inParallel calls f for 0 to count-1, and stops at the first error.
func inParallel(count int, f func(i int) error) error {
	var next atomic.Int64
	var first atomic.Pointer[error]
	var workers sync.WaitGroup
	for range 32 {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < count && first.Load() == nil; i = int(next.Add(1)) - 1 {
				if err := f(i); err != nil {
					first.CompareAndSwap(nil, &err)
				}
			}
		})
	}
	workers.Wait()
	if err := first.Load(); err != nil {
		return *err
	}
	return nil
}

// unlessDone drops the error that a call gets if it has nothing to change.
func unlessDone[T any](_ T, err error) error {
	if strings.Contains(status.Convert(err).Message(), "already exists") {
		return nil
	}
	return err
}

// put makes `count` puts of the first `keys` keys in turn.
func (s *state) put(count, keys int) error { return s.putWithLeases(count, keys, 1, s.usedLeases) }

// putWithLeases is like put, and spreads the keys over the leases with the ids from `first` on.
func (s *state) putWithLeases(count, keys int, first int64, leases int) error {
	value := bytes.Repeat([]byte{'v'}, s.valueBytes)
	batch := max(1, min(maxOperations, keys, (256<<10)/(len(s.keyPrefix)+s.valueBytes)))
	return inParallel((count+batch-1)/batch, func(n int) error {
		txn := &pb.TxnRequest{}
		for i := n * batch; i < min(count, (n+1)*batch); i++ {
			put := &pb.PutRequest{Key: s.key(i % keys), Value: value}
			if leases > 0 {
				put.Lease = first + int64(i%keys%leases)
			}
			txn.Success = append(txn.Success, &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: put}})
		}
		return unlessDone(pb.NewKVClient(s.connection).Txn(s.root, txn))
	})
}

// count returns the number of keys that are left, and notes the revision.
func (s *state) count() (int, error) {
	response, err := pb.NewKVClient(s.connection).Range(s.root, &pb.RangeRequest{Key: s.key(0), RangeEnd: s.key(s.keys), CountOnly: true})
	s.newest = response.GetHeader().GetRevision()
	return int(response.GetCount()), err
}

// fill writes the leases, the keys and their history, unless the keys exist.
func (s *state) fill() error {
	if left, err := s.count(); err != nil || left > s.keys*9/10 {
		return err
	}
	err := errors.Join(inParallel(s.leases, func(i int) error {
		return unlessDone(pb.NewLeaseClient(s.connection).LeaseGrant(s.root, &pb.LeaseGrantRequest{ID: int64(1 + i), TTL: 3600}))
	}), s.put(s.keys, s.keys), unlessDone(s.count()))
	s.oldest = s.newest
	return errors.Join(err, s.put(s.overwrites, s.hotKeys), unlessDone(s.count()))
}

// addUsers divides the keys into ranges, spreads those over the roles, and gives the first user all roles.
func (s *state) addUsers() error {
	if s.users == 0 {
		return nil
	}
	auth := pb.NewAuthClient(s.connection)
	grant := func(user, role string) error {
		return unlessDone(auth.UserGrantRole(s.root, &pb.AuthUserGrantRoleRequest{User: user, Role: role}))
	}
	logIn := func(user string) (string, error) {
		response, err := auth.Authenticate(s.root, &pb.AuthenticateRequest{Name: user, Password: password})
		return response.GetToken(), err
	}
	if err := unlessDone(auth.UserAdd(s.root, &pb.AuthUserAddRequest{Name: "root", Password: password})); err != nil {
		return err
	}
	err := errors.Join(grant("root", "root"), inParallel(s.users, func(i int) error {
		return unlessDone(auth.UserAdd(s.root, &pb.AuthUserAddRequest{Name: userName(i), Password: password, Options: &authpb.UserAddOptions{NoPassword: i > 0}}))
	}), inParallel(s.roles, func(i int) error {
		return errors.Join(unlessDone(auth.RoleAdd(s.root, &pb.AuthRoleAddRequest{Name: roleName(i)})), grant(userName(0), roleName(i)))
	}), inParallel(s.permissions, func(i int) error {
		permission := &authpb.Permission{PermType: authpb.Permission_READWRITE, Key: s.key(i * s.keys / s.permissions), RangeEnd: []byte{0}}
		if i+1 < s.permissions {
			next := (i + 1) * s.keys / s.permissions
			if permission.RangeEnd = s.key(next); s.hasGaps {
				permission.RangeEnd = append(s.key(next-1), 0)
			}
		}
		return unlessDone(auth.RoleGrantPermission(s.root, &pb.AuthRoleGrantPermissionRequest{Name: roleName(i % s.roles), Perm: permission}))
	}), unlessDone(auth.AuthEnable(s.root, &pb.AuthEnableRequest{})))
	token, rootErr := logIn("root")
	s.root = metadata.NewOutgoingContext(s.root, metadata.Pairs("token", token))
	token, userErr := logIn(userName(0))
	s.token = token
	return errors.Join(err, rootErr, userErr)
}

// tokenFor returns the token of the first user, or that of root for the methods that need it.
func (s *state) tokenFor(k *calls) string {
	sent, _ := metadata.FromOutgoingContext(s.root)
	if path := strings.ToLower(k.path); len(sent["token"]) > 0 && (strings.Contains(path, "auth/") || strings.Contains(path, "maintenance/")) {
		return sent["token"][0]
	}
	return s.token
}

// Tenant is the anonymous tenant of a cluster, with the state of a load.
type Tenant struct {
	*state
	member  *cluster.Member
	chooser chooser
	// Problem holds the errors of building the state. An older release refuses some states.
	Problem error
}

// NewTenant builds the state of a load. Its watches and downloads stay open until ctx ends.
func NewTenant(ctx context.Context, c *cluster.Cluster, load Load, scale float64) *Tenant {
	return newTenant(ctx, c, chooser{given: load, made: Load{}, scale: scale})
}

func newTenant(ctx context.Context, c *cluster.Cluster, choices chooser) *Tenant {
	own := choices.in("state")
	t := &Tenant{state: chooseState(own), member: c.Leader(), chooser: choices}
	if own.flag("uses_follower", 2) {
		t.member = c.Others(t.member)[0]
	}
	t.cluster, t.address, t.tls, t.root = c, t.member.Address, c.TLSConfig(""), ctx
	t.connection = c.Client(clientv3.Config{Endpoints: cluster.URLs(t.member)}).ActiveConnection()
	t.Problem = errors.Join(t.fill(), t.addUsers())
	if watches := t.chooseWatches(own); watches != nil {
		go watches.send(ctx, t.address, t.token, &tally{})
	}
	if own.flag("has_downloads", 4) {
		downloads := newCalls(own.in("downloads"), t.state, methods["Snapshot"], 1+own.number("download_count", 3), 1, 1)
		downloads.reading = "slowly"
		go downloads.send(ctx, t.address, t.tokenFor(downloads), &tally{})
	}
	return t
}

func (t *Tenant) chooseCalls(c chooser) []*calls {
	all := []*calls{chooseCalls(c.in("a"), t.state)}
	if c.flag("has_b", 4) {
		all = append(all, chooseCalls(c.in("b"), t.state))
	}
	return all
}

// send makes the calls at once, and cancels those that outlast 1.5 s, or less at a small scale.
func (t *Tenant) send(ctx context.Context, all []*calls, count *tally) {
	limit := time.Duration(min(1500, 400+5000*t.chooser.scale)) * time.Millisecond
	if all[0].operation != nil {
		limit = 10 * time.Second // the server's own limit; handshakes that take turns all end late
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var senders sync.WaitGroup
	for _, k := range all {
		senders.Go(func() { k.send(ctx, t.address, t.tokenFor(k), count) })
	}
	senders.Wait()
}

// Repeat makes the load's calls until ctx ends, and writes the keys again whenever the calls have deleted them.
// It returns the number of calls that were accepted.
func (t *Tenant) Repeat(ctx context.Context) int64 {
	var count tally
	for all := t.chooseCalls(t.chooser); ctx.Err() == nil; t.fill() {
		t.send(ctx, all, &count)
	}
	return count.accepted.Load()
}
