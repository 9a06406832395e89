package cluster

import (
	"os"
	"path/filepath"
	"strings"
)

// withoutTenantPorts starts the kvorumd of release 0.6.0, which refuses the flags for the tenants' ports.
const withoutTenantPorts = `#!/usr/bin/env bash
for flag; do [[ $flag == --etcd-tenant-ports=* || $flag == --etcd-port-offset=* ]] || flags+=("$flag"); done
exec "${0%/*}/release/kvorumd" "${flags[@]}"
`

// StartRelease is like Start, but also accepts the Programs of release 0.6.0, whose tenants all share one port.
// For that release it changes Programs until the test ends, so no other test may run beside it.
func StartRelease(t TB, options Options) *Cluster {
	t.Helper()
	help, err := Output(Command(filepath.Join(Programs, "kvorumd"), "run", "--help"))
	Must(t, err)
	if options.Etcd || strings.Contains(help, "etcd-tenant-ports") {
		return Start(t, options)
	}
	release, err := filepath.Abs(Programs)
	Must(t, err)
	dir, err := os.MkdirTemp("", "kvorum-release-")
	Must(t, err)
	t.Cleanup(func() {
		Programs = release
		os.RemoveAll(dir)
	})
	Must(t, os.Symlink(release, dir+"/release"))
	Must(t, os.Symlink("release/kvorumctl", dir+"/kvorumctl"))
	Must(t, os.WriteFile(dir+"/kvorumd", []byte(withoutTenantPorts), 0o755))
	Programs = dir
	c := Start(t, options)
	c.NoTenant = true // so that CreateTenant assigns no ports
	return c
}
