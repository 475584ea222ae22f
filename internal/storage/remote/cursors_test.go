package remote

import (
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

func TestReadAheadGrowsWithProgressAndIsSharedByActiveConsumers(t *testing.T) {
	const mib = 1 << 20
	var c cursors
	settings, now := NewReaderSettings(config.Defaults()), cursorLifetime
	settings.CacheBytes = 128 * mib
	read := func(p int32, offset int64) int64 {
		at := cursor{partition.Ref{Partition: p}, offset}
		progress, consumers := c.find(at, now)
		c.move(at, offset+1, progress+mib)
		return settings.aheadWindow(mib, progress, consumers)
	}
	for offset := range int64(20) {
		if got, want := read(0, offset), min(1+2*offset, 32)*mib; got != want {
			t.Errorf("read %d of one consumer: window %d, want %d", offset, got, want)
		}
	}
	for p := range int32(127) {
		read(p+1, 0)
	}
	if got := read(0, 20); got != mib/2 {
		t.Errorf("with 128 consumers: window %d, want %d", got, mib/2)
	}
	now += cursorLifetime + 1
	read(0, 21)
	now += cursorLifetime + 1
	if got := read(0, 22); got != 32*mib {
		t.Errorf("after the others left: window %d, want %d", got, 32*mib)
	}
}
