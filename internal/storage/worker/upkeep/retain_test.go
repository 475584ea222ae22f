package upkeep

import (
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/storage/redisstream"
)

// A copy may be committed while the maintainer works on other tables. Its records must count once, whatever the tiered
// end in Redis says.
func TestRetentionBytesCountsCopiedRecordsOnce(t *testing.T) {
	p := Partition{SealedBytes: map[int64]int64{7: 1000}}
	p.Config = &topicconfig.Effective{Delete: true, RetentionBytes: 250}
	p.Status.Segments = []redisstream.Segment{{Number: 7, Base: 20, Last: 29}}
	files := []manifest.File{
		{First: 0, Last: 9, Bytes: 100}, {First: 10, Last: 19, Bytes: 100}, {First: 20, Last: 29, Bytes: 100},
	}
	if start := p.startByBytes(files, 30); start != 0 {
		t.Errorf("with 300 bytes and retention.bytes=250, the log starts at %d, want 0", start)
	}
	if start := p.startByBytes(files[:2], 20); start != 20 {
		t.Errorf("before the copy, with 1000 bytes in Redis, it starts at %d, want 20", start)
	}

	files[2].Last = 28
	p.Config.RetentionBytes = 350
	if start := p.startByBytes(files, 29); start != 0 {
		t.Errorf("with 300 bytes, 100 more that are not copied and retention.bytes=350, it starts at %d, want 0", start)
	}
}
