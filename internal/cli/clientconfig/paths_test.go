package clientconfig

import (
	"maps"
	"testing"
)

func TestPathsInPropertiesMeanWhatWasMeant(t *testing.T) {
	t.Setenv("HOME", "/home/ann")
	got := Properties{"ssl.ca.location": "~/ca.pem", TokenEndpoint: "file://localhost/a%20b", "sasl.password": "~/x"}
	want := Properties{"ssl.ca.location": "/home/ann/ca.pem", TokenEndpoint: "file:/a b", "sasl.password": "~/x"}

	got.resolvePaths()
	if !maps.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}
