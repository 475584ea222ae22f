package tiered

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/erasecommand"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
	"github.com/korvet-io/korvet/test/harness"
)

// Redis has the only copy of the missing file's records, and an erasure makes all records leave Redis.
func TestAnErasureWaitsForTheRepairOfItsTable(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for two erasures")
	}
	t.Parallel()
	x := newErasing(t, startForErasure(t, places["file"](t), quick...), "damaged")
	x.add(30, false)
	x.awaitCopied()
	s, err := x.engine(x.topic).load(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	file := strings.TrimPrefix(s.data[0].FilePath(), "file://")
	aside := t.TempDir() + "/file"
	if err := os.Rename(file, aside); err != nil {
		t.Fatal(err)
	}

	remaining := x.eraseAnd(func(command *exec.Cmd) {
		x.await("the erasure to wait or end", func() bool {
			erasure := x.property("korvet.erasure")
			return strings.Contains(erasure, "korvet tables repair") || strings.Contains(erasure, `"stage":"done"`)
		})
		_ = command.Process.Signal(os.Interrupt) // The exit code shows a failure.
	}, "--grace", "0")
	if evicted := x.property("korvet.erased.0"); evicted != "" {
		t.Fatalf("the records below offset %s have left Redis", evicted)
	}
	x.requireRemaining(remaining, erasecommand.PlaceWorker)
	if _, err := x.readKept(t.Context(), x.kept); err != nil {
		t.Fatal(err)
	}

	if err := os.Rename(aside, file); err != nil {
		t.Fatal(err)
	}
	x.requireRemaining(x.erase("--grace", "0", "--accept", erasecommand.PlaceRecords))
	x.requireWorking()
}

func TestARepeatedErasureCoversWhatKafkaHasDeletedSince(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several erasures")
	}
	t.Parallel()
	w := startForErasure(t, places["file"](t), quick...)

	var running sync.WaitGroup
	running.Go(func() {
		t.Run("trimmed", func(t *testing.T) {
			x := newErasing(t, w, "trimmed")
			x.repeatErasureAfter(func() {
				harness.Command(t, "topics", "trim", x.topic, "--partition", "0", "--keep", "3", "-b", x.Addr)
			})
		})
	})
	running.Go(func() {
		t.Run("superseded", func(t *testing.T) {
			x := newErasing(t, w, "superseded", "cleanup.policy=compact")
			x.repeatErasureAfter(func() { x.addRecord(&kgo.Record{Key: []byte("k"), Value: []byte("another")}) })
		})
	})
	running.Wait()
}

// repeatErasureAfter removes the customer while an erasure is in its last stage, and then repeats the command.
func (x *erasing) repeatErasureAfter(remove func()) {
	x.addRecord(&kgo.Record{Key: []byte("k"), Value: []byte(x.customer)})
	x.add(3, false)
	x.awaitCopied()
	x.requireRemaining(x.eraseAnd(func(command *exec.Cmd) {
		x.awaitStage(expunge.StageGrace)
		_ = command.Process.Signal(os.Interrupt) // The exit code shows a failure.
	}, "--grace", "20s"), erasecommand.PlaceWorker)

	remove()
	x.requireRemaining(x.erase("--grace", "20s", "--accept", erasecommand.PlaceRecords))
	x.requireGone()
}
