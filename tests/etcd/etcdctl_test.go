package etcd_test

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

func etcdctl(members []*cluster.Member, args ...string) *exec.Cmd {
	common := []string{"--endpoints", strings.Join(cluster.URLs(members...), ","), "--dial-timeout=60s", "--command-timeout=60s"}
	return cluster.Command(filepath.Join(cluster.EtcdPrograms, "etcdctl"), append(common, args...)...)
}

func requireMatch(t *testing.T, text, pattern string) []string {
	t.Helper()
	match := regexp.MustCompile(pattern).FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("%q does not match %q", brief(text), pattern)
	}
	return match
}

func awaitOutput(t *testing.T, p *cluster.Process, text string) {
	t.Helper()
	cluster.Eventually(t, fmt.Sprintf("a process prints %q", text), func() error {
		if !strings.Contains(p.Log(), text) {
			return fmt.Errorf("%s", p.Tail())
		}
		return nil
	})
}

func TestEtcdctl(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Etcd: *onEtcd})
	run := func(words, pattern string) []string {
		t.Helper()
		command, input, _ := strings.Cut(words, " < ")
		process := etcdctl(c.Members, strings.Fields(command)...)
		process.Stdin = strings.NewReader(input)
		output, err := process.CombinedOutput()
		if err != nil {
			output = append([]byte("FAILED "), output...)
		}
		return requireMatch(t, string(output), pattern)
	}
	watch := cluster.Spawn(t, c.Dir+"/watch.log", etcdctl(c.Members, "watch", "--prefix", "app/", "--rev=1", "--prev-kv"))
	run("put app/a one", `^OK\n$`)
	run("put app/a two --prev-kv", `^OK\napp/a\none\n$`)
	run("get app/a --rev=2 -w json", `"revision":3,.*"mod_revision":2,"version":1,"value":"b25l"}\],"count":1}`)
	run("txn < value(\"app/a\") = \"two\"\n\nput app/b three\n\n\n", `^SUCCESS\n\nOK\n$`)
	run("get app/ --prefix --order=DESCEND --keys-only", `^app/b\n\napp/a\n\n$`)
	run("get app/ --prefix --stream", `^app/a\ntwo\napp/b\nthree\n$`)
	lease := run("lease grant 600", `^lease (\w+) granted with TTL\(600s\)`)[1]
	run("put app/c four --lease "+lease, `^OK`)
	run("lease keep-alive --once "+lease, `keepalived with TTL\(600\)`)
	run("lease timetolive --keys "+lease, `attached keys\(\[app/c\]\)`)
	run("lease revoke "+lease, `revoked`)
	run("del app/ --prefix", `^2\n$`)
	awaitOutput(t, watch, "DELETE\napp/c\nfour\napp/c\n\nDELETE\napp/a\ntwo\napp/a\n\nDELETE\napp/b\n")
	run("compaction 4", `^compacted revision 4`)
	run("get app/a --rev=2", `(?s)^FAILED .*required revision has been compacted`)
	run("lock job echo held", `^held\n$`)

	elder := cluster.Spawn(t, c.Dir+"/elder.log", etcdctl(c.Members, "elect", "chief", "elder"))
	awaitOutput(t, elder, "elder")
	heir := cluster.Spawn(t, c.Dir+"/heir.log", etcdctl(c.Members, "elect", "chief", "heir"))
	elder.End(syscall.SIGINT)
	awaitOutput(t, heir, "heir")

	for _, m := range c.Members {
		run("member list", `started, .*`+m.URL()+`, false\n`)
	}
	run("endpoint health --cluster", `^(\S+ is healthy.*\n){3}$`)
	run("endpoint status", `^(\S+, \w+, 3\.7\.\d+, .*\n){3}$`)
	run("alarm list", `^$`)
	run("defrag", `^(Finished defragmenting.*\n){3}$`)
	file := filepath.Join(c.Dir, "snapshot.db")
	ok(cluster.Output(etcdctl(c.Members[:1], "snapshot", "save", file)))(t)
	ok(cluster.Output(cluster.Command(filepath.Join(cluster.EtcdPrograms, "etcdutl"), "snapshot", "status", file)))(t)
	version := ok(http.Get(c.Members[0].URL() + "/version"))(t)
	defer version.Body.Close()
	requireMatch(t, string(ok(io.ReadAll(version.Body))(t)), `"etcdserver":"3\.7\.\d+","etcdcluster":"3\.7\.0"`)
	run("user add root:secret", `^User root created`)
	run("user add bob:other", `^User bob created`)
	run("role add app", `^Role app created`)
	run("role grant-permission app read app/ --prefix", `^Role app updated`)
	run("user grant-role bob app", `^Role app is granted to user bob`)
	run("auth enable", `Authentication Enabled`)
	run("auth status", `^Authentication Status: true\n`)
	run("--user bob:other role get app", `KV Read:\n\t\[app/, app0\) \(prefix app/\)\nKV Write:\n$`)
	run("--user bob:other put app/a denied", `(?s)^FAILED .*permission denied`)
	run("--user root:secret auth disable", `^Authentication Disabled`)
	if !c.Etcd {
		run("member remove 1", `(?s)^FAILED .*Unimplemented.*kvorumctl quorum`)
	}
}
