package tiered

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/erasecommand"
)

func TestAcceptingTombstonesDoesNotAcceptDeleteEvents(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several erasures")
	}
	t.Parallel()
	w := startForErasure(t, places["file"](t), quick...)

	for _, c := range []struct{ topic, unwrap, event string }{
		{"enveloped", "debezium", `{"before":{"customer":%q},"after":null,"op":"d","source":{}}`},
		{"flattened", "debezium-flat", `{"customer":%q,"__deleted":"true"}`},
	} {
		t.Run(c.topic, func(t *testing.T) {
			t.Parallel()
			x := newErasing(t, w, c.topic, "cleanup.policy=compact", "remote.storage.iceberg.value.unwrap="+c.unwrap)
			x.addRecord(&kgo.Record{Key: []byte("1"), Value: fmt.Appendf(nil, c.event, x.customer)})
			remaining := func(check ...string) []string {
				return x.erase(append(check, "--grace", "0", "--accept", "tombstones,records")...)
			}

			byValue := fmt.Sprintf("value.customer == %q", x.customer)
			x.requireRemaining(remaining(), erasecommand.PlaceDeleteEvents)
			x.requireRemaining(remaining("--filter", byValue), erasecommand.PlaceDeleteEvents)
			x.requireRemaining(remaining("--search", x.customer), erasecommand.PlaceDeleteEvents)
			x.requireRemaining(remaining("--filter", `value.customer == "another"`))

			x.addRecord(&kgo.Record{Key: []byte("1")})
			x.requireRemaining(remaining("--filter", byValue))
			x.requireGone()
		})
	}
}
