package etcd_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// postJSON returns the status and the body of a JSON call. The headers alternate between names and values.
func postJSON(t *testing.T, m *cluster.Member, path, body string, headers ...string) string {
	t.Helper()
	request := ok(http.NewRequestWithContext(bounded(t), "POST", m.URL()+"/v3/"+path, strings.NewReader(body)))(t)
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response := ok(http.DefaultClient.Do(request))(t)
	defer response.Body.Close()
	return fmt.Sprint(response.StatusCode, " ", string(ok(io.ReadAll(response.Body))(t)))
}

func TestProbesAndForeignHeaders(t *testing.T) {
	t.Parallel()
	m := cluster.Start(t, cluster.Options{Etcd: *onEtcd, Size: 1}).Members[0]
	for _, probe := range []string{"OPTIONS / HTTP/1.0\r\n\r\n", "OPTIONS /health HTTP/1.0\r\n\r\n", "GET /health HTTP/1.0\n\n"} {
		connection := ok(net.Dial("tcp", m.Address))(t)
		defer connection.Close()
		cluster.Must(t, connection.SetDeadline(time.Now().Add(cluster.Timeout)))
		ok(io.WriteString(connection, probe))(t)
		requireMatch(t, string(ok(io.ReadAll(connection))(t)), `^HTTP/1\.. 200 `)
	}
	requireMatch(t, postJSON(t, m, "watch", `{"create_request":{"key":"YQ=="}}`, "Grpc-Timeout", "300m"),
		`(?s)^200 .*"created":true.*"code":4,"message":"context deadline exceeded"`)
	requireMatch(t, postJSON(t, m, "kv/range", `{"key":"YQ=="}`, "Grpc-Timeout", "5"), `^400 .*invalid grpc-timeout: 5`)
	for number, want := range map[string]string{
		`7.5878e+18`: "7587800000000000000", `"1e3"`: "1000", `9007199254740993.0`: "9007199254740993", `"-100e-1"`: "-10",
	} {
		requireMatch(t, postJSON(t, m, "lease/timetolive", `{"ID":`+number+`}`), `"ID":"`+want+`"`)
	}
	for _, number := range []string{`1.5`, `9.3e18`, `1e999`, `"1e-1"`, `"1e"`, `""`} {
		requireMatch(t, postJSON(t, m, "lease/timetolive", `{"ID":`+number+`}`), `^400 `)
	}
}

// etcd did the same up to 3.6, and Vitess finds its locks this way.
func TestKeysOnlyKeepsTheLease(t *testing.T) {
	t.Parallel()
	client, ctx := cluster.Start(t, cluster.Options{Size: 1}).Client(clientv3.Config{}), bounded(t)
	lease := ok(client.Grant(ctx, 600))(t).ID
	ok(client.Put(ctx, "key", "value", clientv3.WithLease(lease)))(t)
	listed := ok(client.Get(ctx, "", allKeys, clientv3.WithKeysOnly()))(t).Kvs[0]
	requireEqual(t, "the lease and the value", fmt.Sprint(listed.Lease, listed.Value), fmt.Sprint(lease, []byte{}))
}
