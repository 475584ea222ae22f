package topiccopy

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/kafkaadmin"
	"github.com/korvet-io/korvet/internal/migrate"
)

// lostKeys holds the keys whose newest verified value is only in the target, with that value's place in the source.
// It is nil unless the source is compacted. Once everything is copied, each is a key whose tombstone expired uncopied.
type lostKeys map[string]sourcePlace

type sourcePlace struct {
	partition int32
	offset    int64
}

func newLostKeys(ctx context.Context, from *migrate.Cluster, source *topic) (lostKeys, error) {
	settings, err := readSettings(ctx, from, source.Name)
	if err != nil || !settings.Compacted() {
		return nil, err
	}
	return lostKeys{}, nil
}

// observe takes the records in the target's order. Either side's may be nil.
func (l lostKeys) observe(original, copied *kgo.Record, at sourcePlace) {
	switch {
	case l == nil:
	case original != nil:
		delete(l, string(original.Key))
	case copied == nil, copied.Key == nil:
	case copied.Value == nil:
		delete(l, string(copied.Key))
	default:
		l[string(copied.Key)] = at
	}
}

// checkLostKeys refuses a complete copy that has keys which its source has deleted.
func (m *Migration) checkLostKeys(ctx context.Context, lost lostKeys) error {
	if len(lost) == 0 {
		return nil
	}
	starts, err := listOffsets(ctx, m.o.From, m.source, kafkaadmin.LogStart)
	if err != nil {
		return err
	}
	count := 0
	for _, at := range lost {
		if at.offset >= starts[at.partition] { // retention has not removed it
			count++
		}
	}
	if count == 0 {
		return nil
	}
	return fmt.Errorf("%s keeps %s that %s has deleted, because the tombstones expired before they were copied: "+
		"delete %[1]s and %[4]s, and start again", m.target.Name, kafkaadmin.Count(count, "key"), m.source.Name,
		JournalName(m.o.Target))
}
