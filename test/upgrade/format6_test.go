package upgrade

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/test/harness"
)

func TestFormat6OpensWhole(t *testing.T) { requireOpensWhole(t, harness.Format6, 6) }

// writeUnprefixed fills a table's columns from records without a schema id.
func (in *installation) writeUnprefixed() func() {
	in.register("halls", "string wing = 1;")
	in.create("halls", "local.retention.ms=1 remote.storage.iceberg.value.format=schema schema.value.subject=halls-value")
	in.produce("halls", "east", withText(nil, 1, "east"))
	in.cold["halls"] = 1

	return func() {
		in.produce("halls", "west", withText(nil, 1, "west"))
		in.awaitRows("halls", "wing=east; wing=west")
	}
}

// writeProtected creates a topic that must not be deleted.
func (in *installation) writeProtected() func() {
	in.job("protected").Create(in.T, topicconfig.DeletionProtection+"=true")

	return func() {
		_, err := in.admin.DeleteTopic(in.Context(), "protected")
		if !errors.Is(err, kerr.TopicDeletionDisabled) {
			in.Errorf("delete a protected topic: %v, want %v", err, kerr.TopicDeletionDisabled)
		}
	}
}
