package etcd_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"kvorum.invalid/kvorum.git/tests/etcd/cluster"
)

// certify signs a template, which is valid for an hour unless it says otherwise. Without an issuer, it signs itself.
func certify(t *testing.T, issuer *tls.Certificate, template x509.Certificate) *tls.Certificate {
	key := ok(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))(t)
	if template.NotBefore = time.Now().Add(-time.Hour); template.NotAfter.IsZero() {
		template.NotAfter = time.Now().Add(time.Hour)
	}
	if issuer == nil {
		issuer = &tls.Certificate{Leaf: &template, PrivateKey: key}
	}
	encoded := ok(x509.CreateCertificate(rand.Reader, &template, issuer.Leaf, key.Public(), issuer.PrivateKey))(t)
	return &tls.Certificate{Certificate: [][]byte{encoded}, PrivateKey: key, Leaf: ok(x509.ParseCertificate(encoded))(t)}
}

func named(name string) x509.Certificate {
	return x509.Certificate{Subject: pkix.Name{CommonName: name}}
}

func newAuthority(t *testing.T, name string) *tls.Certificate {
	template := named(name)
	template.IsCA, template.BasicConstraintsValid, template.KeyUsage = true, true, x509.KeyUsageCertSign
	return certify(t, nil, template)
}

func clientCAFlag(c *cluster.Cluster, authority *tls.Certificate) string {
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Certificate[0]})
	return "--client-ca=" + c.File(authority.Leaf.Subject.CommonName+".crt", string(text))
}

// clientWith returns a client of a tenant, which offers a certificate if the server names its CA.
func clientWith(c *cluster.Cluster, tenant string, certificate *tls.Certificate, config clientv3.Config) *clientv3.Client {
	config.Endpoints, config.TLS = cluster.URLs(c.MembersOf(tenant)...), c.TLSConfig("")
	if certificate != nil {
		config.TLS.Certificates = []tls.Certificate{*certificate}
	}
	return c.Client(config)
}

// postWith makes a JSON call that presents the certificate unasked. It returns the body, or "closed".
func postWith(t *testing.T, c *cluster.Cluster, tenant string, certificate *tls.Certificate, path, body string) string {
	config := c.TLSConfig("")
	if certificate != nil {
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return certificate, nil }
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: cluster.Timeout}
	response, err := client.Post(c.MembersOf(tenant)[0].URL()+"/v3/"+path, "", strings.NewReader(body))
	if err != nil {
		return "closed"
	}
	defer response.Body.Close()
	return string(ok(io.ReadAll(response.Body))(t))
}

func clusterAuthority(t *testing.T, c *cluster.Cluster) *tls.Certificate {
	pair := ok(tls.LoadX509KeyPair(c.Certificates("ca.crt"), c.Certificates("ca.key")))(t)
	return &pair
}

func TestUnusualCertificates(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 1, TLS: true, NoTenant: true, Flags: securedFlags})
	own := newAuthority(t, "own-ca")
	c.CreateTenant("own", "User:app", c.OwnPort("own"), clientCAFlag(c, own), passwordFlag(c, "app"))
	c.CreateTenant("shared", "User:app", passwordFlag(c, "app"))
	for tenant, issuer := range map[string]*tls.Certificate{"own": own, "shared": clusterAuthority(t, c)} {
		put := func(signer *tls.Certificate, template x509.Certificate) string {
			return postWith(t, c, tenant, certify(t, signer, template), "kv/put", `{"key":"YQ=="}`)
		}
		withUsage := func(usage x509.ExtKeyUsage) x509.Certificate {
			template := named("app")
			template.ExtKeyUsage = []x509.ExtKeyUsage{usage}
			return template
		}
		requireMatch(t, put(issuer, withUsage(x509.ExtKeyUsageAny)), `"revision":"2"`)
		requireEqual(t, "a server's certificate", put(issuer, withUsage(x509.ExtKeyUsageServerAuth)), "closed")

		// Go omits the authority key identifier if the subject is the issuer's.
		namesake := x509.Certificate{RawSubject: issuer.Leaf.RawSubject}
		changeTenant(c, "bind", tenant, "--principal=User:"+issuer.Leaf.Subject.CommonName)
		requireMatch(t, put(issuer, namesake), `"revision":"3"`)
		requireEqual(t, "a self-signed namesake", put(nil, namesake), "closed")
		namesake.NotAfter = time.Now().Add(-time.Minute)
		requireEqual(t, "an expired namesake", put(issuer, namesake), "closed")

		nameless := certify(t, issuer, x509.Certificate{Subject: pkix.Name{Organization: []string{"databases"}}})
		requireMatch(t, postWith(t, c, tenant, nameless, "kv/put", `{"key":"YQ=="}`), "user name is empty")
		client := clientWith(c, tenant, nameless, clientv3.Config{Username: "app", Password: passwordOf("app")})
		requireEqual(t, "a login beside a certificate without a name", contents(t, client), "revision 3 a=")
	}
}
