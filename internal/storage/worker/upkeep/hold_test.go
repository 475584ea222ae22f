package upkeep_test

import (
	"context"
	"crypto/rand"
	"io"
	"testing"

	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

func TestALowDiskWaitsForTheHoldOfABackup(t *testing.T) {
	r := newRig(t, nil)
	r.copySegments(2, 10)
	state, _ := r.files()
	if err := r.Plain.Put(t.Context(), state.Location()+"/spare", io.LimitReader(rand.Reader, 2<<20)); err != nil {
		t.Fatal(err)
	}
	r.settings.NoDelete = false
	r.settings.DiskLow = true

	for _, held := range []bool{true, false} {
		r.Storage.Maintainer.(*upkeep.Maintainer).Hold = func(context.Context) bool { return held }
		r.ticks(2)
		if kept := r.done["reclaim"] == 0; kept != held {
			t.Errorf("with the hold %v, %d files were deleted", held, r.done["reclaim"])
		}
	}
}
