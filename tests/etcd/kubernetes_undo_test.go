package etcd_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const shopNamespace, shopDeployment = "/api/v1/namespaces/shop", "/apis/apps/v1/namespaces/shop/deployments/web"

// describeShop returns the identity and the content of each object in the cached lists of the namespace.
func (k *kubernetes) describeShop() (string, error) {
	var all strings.Builder
	for _, path := range []string{
		"/api/v1/namespaces?fieldSelector=metadata.name%3Dshop&", "/apis/apps/v1/namespaces/shop/deployments?",
		shopNamespace + "/secrets?", shopNamespace + "/services?", shopNamespace + "/pods?",
	} {
		var list struct {
			Items []struct {
				Metadata   struct{ Name, UID, DeletionTimestamp string }
				Spec, Data map[string]any
			}
		}
		text, err := k.call("GET", path+"resourceVersion=0", "")
		if err != nil {
			return "", err
		}
		if err = json.Unmarshal([]byte(text), &list); err != nil {
			return "", err
		}
		for _, object := range list.Items {
			fmt.Fprintln(&all, object)
		}
	}
	return all.String(), nil
}

// awaitTwoCompactions returns when the API server has compacted the present revision, and then compacted again.
func (k *kubernetes) awaitTwoCompactions(client *clientv3.Client) {
	for range 2 {
		revision := ok(client.Get(bounded(k.t), "any"))(k.t).Header.Revision
		k.expect(rpctypes.ErrCompacted.Error(), func() (string, error) {
			return fmt.Sprint(failure(client.Get(bounded(k.t), "any", clientv3.WithRev(revision)))), nil
		})
	}
}

func TestProgramKubernetesGetsADeletedNamespaceBack(t *testing.T) {
	if *onEtcd {
		t.Skip("needs tenant undo")
	}
	k := startKubernetes(t, "--etcd-compaction-interval=2s")
	k.apply(shopNamespace, `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop"}}`)
	k.apply(shopNamespace+"/secrets/login", `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "login"}, "data": {"a": "Yg=="}}`)
	k.apply(shopNamespace+"/services/web", `{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"},
		"spec": {"selector": {"app": "web"}, "ports": [{"port": 80}]}}`)
	k.apply(shopDeployment, fmt.Sprintf(deploymentObject, 2))
	k.expectCount(shopNamespace+"/pods?", 2)
	original := ok(k.describeShop())(t)
	requireEqual(t, "objects", strings.Count(original, "\n"), 6)

	ok(k.call("DELETE", shopNamespace, ""))(t)
	k.expect("", k.describeShop)
	k.awaitTwoCompactions(k.Client(clientv3.Config{TLS: k.TLSConfig("alice")}))

	// The newest change comes first. The deletion began with the first change after the creation.
	history := k.Ctl("tenant", "history", "kubernetes", "--key=/registry/namespaces/shop")
	t.Log(history)
	requireMatch(t, history, `KEY\n.* User:alice +127\.0\.0\.1 +deleted `)
	marking := regexp.MustCompile(`(\d+) +\S+ +User:alice .*\n.* created `).FindStringSubmatch(history)
	requireEqual(t, "the history has the marking", marking != nil, true)
	before := ok(strconv.Atoi(marking[1]))(t) - 1
	t.Log(k.Ctl("tenant", "undo", "kubernetes", "--prefix=/registry/", fmt.Sprint("--revision=", before), "--deleted-values=target", "--yes"))
	k.expect(original, k.describeShop)

	// The controllers accept the objects, and neither delete nor replace any of them.
	k.apply(shopDeployment, fmt.Sprintf(deploymentObject, 3))
	k.expectCount(shopNamespace+"/pods?", 3)
	k.apply(shopDeployment, fmt.Sprintf(deploymentObject, 2))
	k.expect(original, k.describeShop)
}
