package app

import (
	"testing"

	"github.com/korvet-io/korvet/internal/config"
)

func TestVendedSettingsHaveTheEffectiveRegionAndNoPassword(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_REGION", "eu-west-1")
	r := config.Remote{Path: "s3://lake"}
	r.Catalog.Vended.Enabled, r.S3.Endpoint = true, "http://u:secret@127.0.0.1:9000"
	for configured, want := range map[string]string{"": "eu-west-1", "us-west-2": "us-west-2"} {
		r.S3.Region = configured
		if got := vended(&r)(t.Context()); got["client.region"] != want || got["s3.endpoint"] != "http://127.0.0.1:9000/" {
			t.Errorf("with region %q: %v", configured, got)
		}
	}
}
