package etcd_test

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// requireCtl runs kvorumctl, and checks its exit code and that one of its streams matches the pattern.
func requireCtl(t *testing.T, c *cluster.Cluster, code int, pattern string, args ...string) {
	t.Helper()
	command := c.CtlCommand(args...)
	output, _ := command.CombinedOutput()
	if got := command.ProcessState.ExitCode(); got != code || !regexp.MustCompile(pattern).Match(output) {
		t.Fatalf("kvorumctl %v: got code %d, want %d and %q:\n%s", args, got, code, pattern, output)
	}
}

type tenantUse struct {
	Bytes        int64 `json:"bytes,string"`
	HistoryBytes int64 `json:"history_bytes,string"`
}

func describeTenant(t *testing.T, c *cluster.Cluster) (use tenantUse) {
	t.Helper()
	requireEqual(t, "the error of the JSON", json.Unmarshal([]byte(c.Ctl("tenant", "describe", cluster.Tenant, "-o=json")), &use), nil)
	return use
}

func TestKvorumctlManagesTenants(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1, NoTenant: true})
	password := c.File("password", "sesame\n")
	for _, step := range []struct {
		command string
		code    int
		pattern string
	}{
		{"create shop --dry-run", 0, "would create tenant shop"},
		{"describe shop", 3, "shop"},
		{"create shop --principal User:shop --password-file " + password, 0, `960\.0 MiB of memory and 4\.0 GiB of disk`},
		{"create shop", 4, "shop"},
		{"create shop --if-not-exists --max-bytes 1GiB", 0, "tenant shop exists"},
		{"create other --if-not-exists --principal User:shop", 4, "User:shop"},
		{"create a/b", 1, "name"},
		{"create other --max-bytes 0", 2, "not a positive amount"},
		{"create other --password-file " + password, 2, "--principal"},
		{"create other --principal User:other --password-file " + c.File("empty", ""), 2, "empty"},
		{"create other --principal User:node-*", 1, "without a wildcard"},
		{"create other --principal User:ANONYMOUS", 1, "the tenant shop uses it too.*--port"},
		{"create other --port 1", 1, "outside etcd-tenant-ports"},
		{"create other --port soon", 1, "use a number, main or shared"},
		{"create other --require-certificate", 1, "a shared port cannot serve"},
		{"create other --port main --client-ca " + password, 2, "password: "},
		{"bind shop --principal User:shop --read-only", 0, "read-only, with a password"},
		{"bind shop --principal User:shop --password-file " + c.File("new", "other"), 0, "read-only, with a password"},
		{"bind shop --principal User:shop --read-write --read-only", 2, "excludes"},
		{"bind shop --principal User:shop --read-write --root", 0, "with read, write, role root, with a password"},
		{"bind shop --principal User:shop --read-only", 1, "--no-root"},
		{"bind shop --principal User:shop --no-root", 0, "for reads and writes, with a password"},
		{"alter shop", 2, "--max-bytes"},
		{"alter other --max-leases 5", 3, "other"},
		{"alter shop --max-bytes 1GiB --max-leases 5", 0, `2\.8 GiB of memory`},
		{"bind shop --principal User:ANONYMOUS --read-only", 1, "has users.*--allow-anonymous"},
		{"bind shop --principal User:ANONYMOUS --read-only --allow-anonymous", 0, "read-only, without a password"},
		{"list", 0, `^TENANT.*\nshop +serving +1 +0 +0 B +1\.0 GiB +0% .* main +read +User:ANONYMOUS and 1 more\n$`},
		{"describe shop", 0, `(?s)0 B of 256\.0 MiB, kept for [^\n]+\nleases: +0 of 5.*User:ANONYMOUS +read +no\nUser:shop +read, write +yes`},
		{"describe shop -o json", 0, `"max_leases": "5"`},
		{"alter shop --keep-history 5", 2, "not a time"},
		{"alter shop --keep-history 0 -o json", 0, `"keep_history_ms": "0"`},
		{"alter shop --keep-history 2h -o json", 0, `"keep_history_ms": "7200000"`},
		{"create other", 1, "belongs to the anonymous tenant shop"},
		{"alter shop --port shared", 1, "cannot share a port"},
		{"unbind shop --principal User:typo", 3, "is not bound"},
		{"unbind shop --principal User:typo --if-exists", 0, "is not bound"},
		{"unbind shop --principal User:ANONYMOUS", 0, "unbound"},
		{"delete shop --dry-run", 0, "would delete"},
		{"list", 0, ` shared +none +User:shop\n$`},
		{"delete shop", 0, "deleted tenant shop"},
		{"delete shop", 3, "shop"},
		{"delete shop --if-exists", 0, "does not exist"},
		{"list -o json", 0, `"tenants": \[\]`},
	} {
		requireCtl(t, c, step.code, step.pattern, strings.Fields("tenant "+step.command)...)
	}
}

func TestKvorumctlShowsTenantsInStatusAndHistory(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1, TenantFlags: []string{"--max-bytes=1MiB"}})
	requireEqual(t, "a warning about a tenant", strings.Contains(c.Ctl("status"), "Tenant test"), false)
	value := strings.Repeat("classified", 90_000)
	ok(c.Client(clientv3.Config{}).Put(bounded(t), "key", value))(t)
	requireCtl(t, c, 1, "add --yes", "tenant", "import", cluster.Tenant, saveSnapshot(t, c), "--replace")
	c.Ctl("tenant", "import", cluster.Tenant, saveSnapshot(t, c), "--replace", "--yes")
	c.Ctl("tenant", "bind", cluster.Tenant, "--principal=User:alice", "--password-file", c.File("password", "classified"), "--allow-anonymous")
	requireEqual(t, "a warning after the confirmation", strings.Contains(c.Ctl("status"), "has a password"), false)
	requireCtl(t, c, 0, `(?s)data plane degraded.*Tenant test has used 85%.*\ntest +serving`, "status")
	requireCtl(t, c, 0, `"tenants": \[\{"name": "test"`, "status", "-o=json")
	requireCtl(t, c, 0, `(?s)tenant "?test"?: .*User:alice.*"test": create`, "history", "--kind=tenant")

	c.Ctl("tenant", "alter", cluster.Tenant, "--port=main")
	c.Ctl("tenant", "unbind", cluster.Tenant, "--principal=User:ANONYMOUS")
	changeTenant(c, "bind", cluster.Tenant, "--principal=User:root", "--root", passwordFlag(c, "root"))
	ok(logIn(c, "root").AuthDisable(bounded(t)))(t)
	requireCtl(t, c, 0, `Tenant test has a password or a client CA, but`, "status")

	// TestDiagnosticsHideValuesAndSecrets covers the records of ordinary writes, but not those of an import.
	c.Members[0].Stop(syscall.SIGTERM)
	for _, format := range []string{"text", "json"} {
		dump := ok(cluster.Output(cluster.Command(filepath.Join(cluster.Programs, "kvorumd"),
			"dump-log", "--data-dir", c.Members[0].DataDir(), "--output", format)))(t)
		requireMatch(t, dump, "tenant.content")
		for _, form := range spellings(value[:30]) {
			requireEqual(t, "the dump has the value", strings.Contains(dump, form), false)
		}
	}
}
