package costly

import (
	"context"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// Quiet is a client that keeps a lease alive, and that no other tenant should disturb.
type Quiet struct {
	client *clientv3.Client
	lease  clientv3.LeaseID
}

// NewQuiet creates the client and its lease. On Kvorum, it gets a tenant of its own.
func NewQuiet(ctx context.Context, t cluster.TB, c *cluster.Cluster, ttl time.Duration) *Quiet {
	var login clientv3.Config
	if !c.Etcd {
		c.CreateTenant("quiet", "User:quiet", "--password-file", c.File("password", password))
		login = clientv3.Config{Username: "quiet", Password: password, Endpoints: cluster.URLs(c.MembersOf("quiet")...)}
	}
	client := c.Client(login)
	lease, err := client.Grant(ctx, int64(ttl.Seconds()))
	cluster.Must(t, err)
	_, err = client.KeepAlive(ctx, lease.ID)
	cluster.Must(t, err)
	return &Quiet{client, lease.ID}
}

// Put writes a key under the lease, so it also fails if the lease has ended.
func (q *Quiet) Put(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	_, err := q.client.Put(ctx, "a-quiet-key", "value", clientv3.WithLease(q.lease))
	return err
}
