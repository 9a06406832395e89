//go:build vitess

package vitess

import (
	"flag"
	"fmt"
	"testing"

	"vitess.io/vitess/go/vt/proto/topodata"
	"vitess.io/vitess/go/vt/topo"
	_ "vitess.io/vitess/go/vt/topo/etcd2topo"
	"vitess.io/vitess/go/vt/topo/test"
)

var (
	servers = flag.String("servers", "", "the URLs of etcd's API, separated by commas")
	root    = flag.String("root", "/test", "an unused prefix for the keys")
)

func TestTopologyServer(t *testing.T) {
	count := 0
	test.TopoServerTestSuite(t, t.Context(), func() *topo.Server {
		count++
		prefix := fmt.Sprintf("%s/%d/", *root, count)
		server, err := topo.OpenServer("etcd2", *servers, prefix+topo.GlobalCell)
		if err != nil {
			t.Fatal(err)
		}
		cell := &topodata.CellInfo{ServerAddress: *servers, Root: prefix + test.LocalCellName}
		if err := server.CreateCellInfo(t.Context(), test.LocalCellName, cell); err != nil {
			t.Fatal(err)
		}
		return server
	}, nil)
}
