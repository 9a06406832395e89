package kvorum

import (
	"slices"
	"strings"
	"testing"
)

func TestEndpointsAreNormalized(t *testing.T) {
	got, err := parseEndpoints("\"a, [::1]:9,,a:7400\"\r\n")
	if !slices.Equal(got, []string{"a:7400", "[::1]:9"}) {
		t.Fatal(got, err)
	}
}

func TestABadConfigIsRefused(t *testing.T) {
	for _, config := range []Config{{Endpoints: ","}, {Endpoints: "a:65536"}, {Endpoints: "http://a"},
		{Endpoints: "a\x1b"}, {Timeout: -1}, {TLS: &TLSFiles{}}, {TLS: &TLSFiles{Dir: t.TempDir()}}} {
		if _, err := New(config); err == nil || strings.Contains(err.Error(), "\x1b") {
			t.Errorf("%+v: %v", config, err)
		}
	}
}
