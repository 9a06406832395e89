package etcd_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// callHTTP returns the body of a successful response. The headers alternate between names and values.
func callHTTP(t *testing.T, verb, url, body string, headers ...string) (string, error) {
	request := ok(http.NewRequest(verb, url, strings.NewReader(body)))(t)
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	return fetch(&http.Client{Timeout: 20 * time.Second}, request)
}

// ownPort returns the members as an anonymous program reaches them. On Kvorum, its tenant has a port of its own.
func (d *deployment) ownPort(tenant string) []*cluster.Member {
	if !d.Etcd {
		d.CreateTenant(tenant, "User:ANONYMOUS")
	}
	return d.MembersOf(tenant)
}

const vaultSettings = `disable_mlock = true
api_addr = "http://%[1]s"
cluster_addr = "https://%[2]s"
listener "tcp" {
  address = "%[1]s"
  cluster_address = "%[2]s"
  tls_disable = true
}
storage "etcd" {
  address = "%[3]s"
  ha_enabled = "true"
  %[4]s
}
`

type vault struct {
	*deployment
	process    *cluster.Process
	url, token string
}

func (d *deployment) startVault(name, login string) *vault {
	address := cluster.FreeAddress(d.t)
	settings := fmt.Sprintf(vaultSettings, address, cluster.FreeAddress(d.t), strings.Join(cluster.URLs(d.Members...), ","), login)
	v := &vault{deployment: d, process: d.spawn(program("vault", "server", "-config", d.File(name+".hcl", settings))), url: "http://" + address}
	v.mustCall("GET", "sys/seal-status", "")
	return v
}

// mustCall repeats a call until it succeeds.
func (v *vault) mustCall(verb, path, body string) (response string) {
	v.t.Helper()
	v.expect("", func() (_ string, err error) {
		response, err = callHTTP(v.t, verb, v.url+"/v1/"+path, body, "X-Vault-Token", v.token)
		return "", err
	})
	return response
}

// Two servers elect the active one with a lock, and log in with a password.
func TestProgramVault(t *testing.T) {
	d, login := deploy(t, cluster.Options{NoTenant: true}), ""
	if !d.Etcd {
		d.CreateTenant("vault", "User:vault", passwordFlag(d.Cluster, "vault"))
		login = fmt.Sprintf("username = %q\npassword = %q", "vault", passwordOf("vault"))
	}
	active, standby := d.startVault("first", login), d.startVault("second", login)
	var secrets struct {
		Keys  []string
		Token string `json:"root_token"`
	}
	cluster.Must(t, json.Unmarshal([]byte(active.mustCall("PUT", "sys/init", `{"secret_shares": 1, "secret_threshold": 1}`)), &secrets))
	for _, v := range []*vault{active, standby} {
		v.token = secrets.Token
		v.mustCall("PUT", "sys/unseal", fmt.Sprintf(`{"key": %q}`, secrets.Keys[0]))
		active.mustCall("GET", "sys/health", "") // which fails on a standby
	}
	active.mustCall("POST", "sys/mounts/secret", `{"type": "kv"}`)
	d.survive(func(round int) {
		standby.mustCall("PUT", fmt.Sprint("secret/", round), fmt.Sprintf(`{"round": "%d"}`, round))
		requireMatch(t, active.mustCall("LIST", "secret", ""), fmt.Sprintf(`"%d"\]`, round))
	})
	requireEqual(t, "the standby took over early", strings.Contains(standby.process.Log(), "acquired lock"), false)

	// The standby gets the lock when the lease ends, and has no secret in its cache.
	active.process.End(syscall.SIGKILL)
	d.programs = d.programs[1:]
	awaitOutput(t, standby.process, "acquired lock")
	for round := 1; round <= 3; round++ {
		requireMatch(t, standby.mustCall("GET", fmt.Sprint("secret/", round), ""), fmt.Sprintf(`"round":"%d"`, round))
	}
}

// The filer keeps its directory tree in a tenant with a port of its own.
func TestProgramSeaweedFS(t *testing.T) {
	d := deploy(t, cluster.Options{})
	members, filer := d.ownPort("seaweedfs"), cluster.FreeAddress(t)
	d.File("filer.toml", fmt.Sprintf("[etcd]\nenabled = true\nservers = %q\n", strings.Join(cluster.URLs(members...), ",")))
	volumes := filepath.Join(d.Dir, "volumes")
	cluster.Must(t, os.Mkdir(volumes, 0o700))
	command := program("weed", "server", "-ip=127.0.0.1", "-dir="+volumes, "-master.volumeSizeLimitMB=16", "-master.telemetry=false",
		"-filer", "-filer.port="+portOf(filer), "-filer.localSocket="+d.Dir+"/filer.sock")
	for _, port := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port.grpc"} {
		command.Args = append(command.Args, fmt.Sprintf("-%s=%s", port, portOf(cluster.FreeAddress(t))))
	}
	command.Dir = d.Dir // where it finds filer.toml
	d.spawn(command)
	call := func(verb, path, body string) (string, error) { return callHTTP(t, verb, "http://"+filer+path, body) }
	d.survive(func(round int) {
		file := fmt.Sprintf("/round-%d/folder/file", round)
		d.expect("", func() (string, error) { return "", failure(call("PUT", "/new/folder/file", file)) })
		ok(call("POST", fmt.Sprintf("/round-%d?mv.from=/new", round), ""))(t)
		requireEqual(t, "the moved file", ok(call("GET", file, ""))(t), file)
	})
	ok(call("DELETE", "/round-2?recursive=true", ""))(t)
	var files []string
	for _, kv := range ok(clientOf(d.Cluster, members...).Get(bounded(t), "", allKeys, clientv3.WithKeysOnly()))(t).Kvs {
		if folder, isFile := strings.CutSuffix(string(kv.Key), "/folder\x00file"); isFile {
			files = append(files, folder)
		}
	}
	requireEqual(t, "the files in the tenant", fmt.Sprint(files), "[/round-1 /round-3]")
}

// Vitess cannot send a password, so its tenant has a port of its own.
func TestProgramVitess(t *testing.T) {
	d := deploy(t, cluster.Options{})
	servers := strings.Join(cluster.URLs(d.ownPort("vitess")...), ",")
	d.survive(func(round int) {
		output := ok(cluster.Output(program("vitess-topology", "-test.v", "-servers", servers, fmt.Sprint("-root=/round-", round))))(t)
		requireMatch(t, output, "--- PASS: TestTopologyServer")
	})
}
