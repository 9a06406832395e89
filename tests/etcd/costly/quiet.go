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

// QuietLogin returns the configuration of the quiet client. On Kvorum, it creates a tenant for it.
func QuietLogin(c *cluster.Cluster) clientv3.Config {
	if c.Etcd {
		return clientv3.Config{Endpoints: cluster.URLs(c.Members...)}
	}
	c.CreateTenant("quiet", "User:quiet", "--password-file", c.File("password", password))
	return clientv3.Config{Username: "quiet", Password: password, Endpoints: cluster.URLs(c.MembersOf("quiet")...)}
}

// NewQuiet grants the lease, and keeps it alive until ctx ends.
func NewQuiet(ctx context.Context, t cluster.TB, client *clientv3.Client, ttl time.Duration) *Quiet {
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
