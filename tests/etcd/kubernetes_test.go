package etcd_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

const (
	kubeconfig = `{"apiVersion": "v1", "kind": "Config", "current-context": "test",
		"clusters": [{"name": "test", "cluster": {"server": %q, "certificate-authority": %q}}],
		"users": [{"name": "test", "user": {"token": "token"}}],
		"contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}`
	// No kubelet runs, so the pods tolerate a node that is not ready.
	nodeObject = `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "node"},
		"status": {"capacity": {"pods": "100"}, "allocatable": {"pods": "100"}}}`
	deploymentObject = `{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": {"replicas": %d,
		"selector": {"matchLabels": {"app": "web"}}, "template": {"metadata": {"labels": {"app": "web"}},
		"spec": {"tolerations": [{"operator": "Exists"}], "containers": [{"name": "web", "image": "web"}]}}}}`
)

type kubernetes struct {
	*deployment
	url    string
	client *http.Client
	server *cluster.Process
}

// startAPIServer returns when the server is ready. `identity` is the directory of its tls.crt and tls.key for etcd.
func (d *deployment) startAPIServer(members []*cluster.Member, identity string, flags ...string) *kubernetes {
	address, server := cluster.FreeAddress(d.t), d.Certificates("controller-1")
	k := &kubernetes{deployment: d, url: "https://" + address,
		client: &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{TLSClientConfig: d.TLSConfig("")}}}
	signingKey := d.File("signing.key", ok(cluster.Output(cluster.Command("openssl", "genrsa")))(d.t))
	k.server = d.spawn(program("kube-apiserver", append(flags, "--etcd-servers="+strings.Join(cluster.URLs(members...), ","),
		"--etcd-cafile="+server+"/ca.crt", "--etcd-certfile="+identity+"/tls.crt", "--etcd-keyfile="+identity+"/tls.key",
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port="+portOf(address), "--endpoint-reconciler-type=none",
		"--tls-cert-file="+server+"/tls.crt", "--tls-private-key-file="+server+"/tls.key", "--permit-address-sharing",
		"--service-account-key-file="+signingKey, "--service-account-signing-key-file="+signingKey,
		"--service-account-issuer="+k.url, "--token-auth-file="+d.File("tokens", "token,admin,admin,system:masters\n"))...))
	d.expect("ok", func() (string, error) { return k.call("GET", "/readyz", "") })
	return k
}

func startKubernetes(t *testing.T, serverFlags ...string) *kubernetes {
	d := deploy(t, cluster.Options{TLS: true, NoTenant: true})
	if !d.Etcd {
		d.CreateTenant("kubernetes", "User:alice")
	}
	user := d.Certificates("alice")
	k := d.startAPIServer(d.Members, user, serverFlags...)
	config := "--kubeconfig=" + d.File("kubeconfig", fmt.Sprintf(kubeconfig, k.url, user+"/ca.crt"))
	d.spawn(program("kube-controller-manager", config, "--secure-port=0", "--flex-volume-plugin-dir="+d.Dir+"/plugins"))
	d.spawn(program("kube-scheduler", config, "--secure-port=0"))
	return k
}

func (k *kubernetes) call(verb, path, body string) (string, error) {
	request := ok(http.NewRequest(verb, k.url+path, strings.NewReader(body)))(k.t)
	request.Header.Set("Authorization", "Bearer token")
	request.Header.Set("Content-Type", "application/apply-patch+yaml")
	return fetch(k.client, request)
}

func (k *kubernetes) apply(path, object string) {
	k.expect("", func() (string, error) { return "", failure(k.call("PATCH", path+"?fieldManager=test", object)) })
}

// expectCount waits until the cached list and the consistent list have this many objects.
func (k *kubernetes) expectCount(list string, count int) {
	for _, query := range []string{list + "&resourceVersion=0", list} {
		k.expect(fmt.Sprint(count), func() (string, error) {
			var objects struct{ Items []any }
			text, err := k.call("GET", query, "")
			if err == nil {
				err = json.Unmarshal([]byte(text), &objects)
			}
			return fmt.Sprint(len(objects.Items)), err
		})
	}
}

func TestProgramKubernetes(t *testing.T) {
	k := startKubernetes(t)
	k.apply("/api/v1/nodes/node", nodeObject)
	k.survive(func(round int) {
		k.apply("/apis/apps/v1/namespaces/default/deployments/web", fmt.Sprintf(deploymentObject, 5*round))
		k.expectCount("/api/v1/pods?fieldSelector=spec.nodeName%3Dnode", 5*round)
	})
	k.programs = k.programs[:1] // the others exit if the restore outlasts their leases
	backup, lost := filepath.Join(k.Dir, "backup"), "/api/v1/configmaps?fieldSelector=metadata.name%3Dlost"
	k.Backup(backup)
	k.apply("/api/v1/namespaces/default/configmaps/lost", `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "lost"}}`)
	k.expectCount(lost, 1)
	k.Restore(backup)
	restored := time.Now()
	if k.Etcd {
		time.Sleep(10 * time.Second)
		text, err := k.call("GET", lost+"&resourceVersion=0", "")
		t.Logf("10 s after the restore, the cached list has the lost object: %v (error: %v)", strings.Contains(text, `"lost"`), err)
		return
	}
	k.expectCount(lost, 0)
	t.Logf("the API server's lists were right %v after the restore", time.Since(restored).Round(100*time.Millisecond))
}
