package tiered

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/admin/erasecommand"
	"github.com/korvet-io/korvet/internal/iceberg/tables/expunge"
)

func TestErasureIsNotCompleteWhileBytesRemain(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for several erasures")
	}
	t.Parallel()
	w := startForErasure(t, places["file"](t), quick...)

	var running sync.WaitGroup
	for topic, scenario := range map[string]func(*erasing){
		"tombstone": listsATombstone,
		"repeated":  appliesEveryCheck,
		"header":    listsAHeader,
		"column":    listsAColumn,
		"upload":    listsAnUnfinishedUpload,
		"typo":      triesTheCheckOnTheDeletedRows,
		"binary":    listsABinaryRecord,
		"latecow":   func(x *erasing) { listsALateDelete(x, x.deleteByRewriting) },
		"latemor":   func(x *erasing) { listsALateDelete(x, x.deleteByPosition) },
	} {
		running.Go(func() { // With t.Parallel, its limit would add up their waiting.
			t.Run(topic, func(t *testing.T) { scenario(newErasing(t, w, topic, "cleanup.policy=compact")) })
		})
	}
	running.Wait()
}

// addRecord produces a record to partition 0, and waits until it is copied.
func (x *erasing) addRecord(r *kgo.Record) {
	x.Helper()
	r.Topic = x.topic
	if err := x.producer.ProduceSync(x.Context(), r).FirstErr(); err != nil {
		x.Fatal(err)
	}

	x.end++
	x.awaitCopied()
}

func listsATombstone(x *erasing) {
	x.addRecord(&kgo.Record{Key: []byte(x.customer)})

	byValue := fmt.Sprintf("value.customer == %q", x.customer)
	x.requireRemaining(x.erase("--grace", "0", "--filter", byValue), erasecommand.PlaceTombstones)
	x.requireRemaining(x.erase("--grace", "0", "--filter", byValue, "--search", x.customer), erasecommand.PlaceTombstones)
	x.requireRemaining(x.erase("--grace", "0", "--filter", `key == "another"`))
}

func appliesEveryCheck(x *erasing) {
	x.add(6, true)
	x.awaitCopied()
	byValue := fmt.Sprintf("value.customer == %q", x.customer)
	x.requireRemaining(x.erase("--grace", "0", "--search", x.customer, "--search", "nobody"), erasecommand.PlaceRecords)
	x.requireRemaining(x.erase("--grace", "0", "--filter", byValue, "--filter", `key == "nobody"`), erasecommand.PlaceRecords)

	x.deleteByPosition()
	x.requireRemaining(x.erase("--grace", "0", "--search", "misspelt", "--search", x.customer), erasecommand.PlaceCheck)
	x.requireRemaining(x.erase("--grace", "0", "--search", x.customer[1:], "--search", x.customer))
}

func listsAHeader(x *erasing) {
	headers := []kgo.RecordHeader{{Key: "user", Value: []byte(x.customer)}}
	x.addRecord(&kgo.Record{Key: []byte("1"), Value: []byte("{}"), Headers: headers})

	x.requireRemaining(x.erase("--grace", "0", "--search", x.customer), erasecommand.PlaceRecords)
}

func triesTheCheckOnTheDeletedRows(x *erasing) {
	for _, deleteRows := range []func(){x.deleteByPosition, x.deleteByRewriting} {
		x.add(6, true)
		x.awaitCopied()
		deleteRows()

		x.requireRemaining(x.erase("--grace", "0", "--search", x.customer+"x"), erasecommand.PlaceCheck)
		x.requireRemaining(x.erase("--grace", "0", "--filter", `value.customer == "another"`), erasecommand.PlaceCheck)
		x.requireRemaining(x.erase("--grace", "0", "--search", x.customer))
	}
}

func listsABinaryRecord(x *erasing) {
	x.addRecord(&kgo.Record{Key: []byte("1"), Value: []byte("\x1f\x8b\x08")})

	x.requireRemaining(x.erase("--grace", "0", "--search", x.customer), erasecommand.PlaceUnreadable)
}

func listsAColumn(x *erasing) {
	name := x.customer + "@example.com"
	x.add(3, false)
	x.addRecord(&kgo.Record{Key: []byte("votes"), Value: fmt.Appendf(nil, `{%q:1}`, name)})
	x.deleteByPosition()

	x.requireRemaining(x.erase("--grace", "0", "--search", strings.ToUpper(name), "-i"), erasecommand.PlaceColumns)
}

func listsAnUnfinishedUpload(x *erasing) {
	x.add(3, false)
	x.awaitCopied()
	folders, _ := filepath.Glob(filepath.Join(x.place.folder, "korvet", x.topic+"-*", "data")) // The pattern is valid.
	if err := os.WriteFile(filepath.Join(folders[0], ".unfinished-1"), []byte(x.customer), 0o600); err != nil {
		x.Fatal(err)
	}

	x.requireRemaining(x.erase("--grace", "0", "--search", x.customer), erasecommand.PlaceStore)
}

// listsALateDelete deletes the rows after the worker has rewritten the files, and before the command searches them.
func listsALateDelete(x *erasing, deleteRows func()) {
	x.add(6, true)
	x.add(30, false)
	x.awaitCopied()

	remaining := x.eraseAnd(func(command *exec.Cmd) {
		x.awaitStage(expunge.StageGrace)
		_ = command.Process.Signal(syscall.SIGSTOP) // The exit code shows a failure.
		deleteRows()
		_ = command.Process.Signal(syscall.SIGCONT)
	}, "--grace", "5s", "--search", x.customer)
	x.requireRemaining(remaining, erasecommand.PlaceRecords)

	x.requireRemaining(x.erase("--grace", "0", "--search", x.customer))
	x.requireWorking()
}

func TestARepeatedErasureSearchesTheRecordsThatHaveArrivedSince(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for two erasures")
	}
	t.Parallel()
	x := newErasing(t, startForErasure(t, places["file"](t), quick...), "joined", "segment.ms=3600000")
	x.add(3, false)
	x.await("the table", func() bool { return x.property("korvet.topic-version") != "" })
	args := []string{"--grace", "8s", "--search", x.customer}

	x.requireRemaining(x.eraseAnd(func(command *exec.Cmd) {
		x.awaitStage(expunge.StageGrace)
		_ = command.Process.Signal(os.Interrupt) // The exit code shows a failure.
	}, args...), erasecommand.PlaceWorker)
	x.add(3, true)

	x.requireRemaining(x.erase(args...), erasecommand.PlaceRecords)
}

func TestAnErasureThatIsInterruptedInItsLastStepHasAReport(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for an erasure")
	}
	t.Parallel()
	x := newErasing(t, startForErasure(t, places["file"](t), quick...), "stopped")
	x.add(3, false)
	x.awaitCopied()
	x.Redis.Do("CONFIG", "SET", "rdb-key-save-delay", "60000000")
	defer x.Redis.Do("CONFIG", "SET", "appendonly", "no") // This ends the rewrite.

	remaining := x.eraseAnd(func(command *exec.Cmd) {
		x.await("the rewrite", func() bool { return x.Redis.Info("aof_rewrite_in_progress") == "1" })
		_ = command.Process.Signal(os.Interrupt) // The exit code shows a failure.
	}, "--grace", "0", "--search", x.customer)

	x.requireRemaining(remaining, erasecommand.PlaceWorker)
}
