package kvorum

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/grpc/credentials"
)

// TLSFiles names the client's identity and trusted CAs, in PEM. The client reconnects when the
// files change, and keeps the last valid set while they do not match.
type TLSFiles struct {
	Dir string // has tls.crt, tls.key and ca.crt
	// Each of these overrides the file in Dir.
	CertificateFile, KeyFile, AuthoritiesFile string
	// ServerName is verified instead of the endpoint's host.
	ServerName string
}

// tlsLoader is not safe for concurrent use.
type tlsLoader struct {
	files    TLSFiles
	contents [][]byte
	nextRead time.Time
}

// loadIfChanged returns nil unless the files have changed. It reads them at most once a second.
func (l *tlsLoader) loadIfChanged() (credentials.TransportCredentials, error) {
	if time.Now().Before(l.nextRead) {
		return nil, nil
	}
	l.nextRead = time.Now().Add(time.Second)
	names := []string{l.files.CertificateFile, l.files.KeyFile, l.files.AuthoritiesFile}
	if l.files.Dir == "" && slices.Contains(names, "") {
		return nil, invalidArgument("TLSFiles needs a directory, or all three files")
	}
	var contents [][]byte
	for i, standard := range []string{"tls.crt", "tls.key", "ca.crt"} {
		names[i] = cmp.Or(names[i], filepath.Join(l.files.Dir, standard))
		content, err := os.ReadFile(names[i])
		if err != nil {
			return nil, fmt.Errorf("kvorum: %w", err)
		}
		contents = append(contents, bytes.TrimPrefix(content, []byte("\ufeff")))
	}
	if slices.EqualFunc(contents, l.contents, bytes.Equal) {
		return nil, nil
	}
	identity, err := tls.X509KeyPair(contents[0], contents[1])
	if err != nil {
		return nil, invalidArgument("%s and %s are not a certificate and its unencrypted key: %v",
			names[0], names[1], err)
	}
	authorities := x509.NewCertPool()
	if !authorities.AppendCertsFromPEM(contents[2]) {
		return nil, invalidArgument("%s has no certificate in PEM", names[2])
	}
	l.contents = contents
	return credentials.NewTLS(&tls.Config{
		Certificates: []tls.Certificate{identity},
		RootCAs:      authorities,
		ServerName:   l.files.ServerName,
	}), nil
}
