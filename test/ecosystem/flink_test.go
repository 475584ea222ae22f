package ecosystem_test

import (
	"cmp"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// flinkCopy runs ExactCopy.java on a topic of consecutive numbers.
type flinkCopy struct {
	*world
	input       string
	outputs     []string
	checkpoints string // a folder
	written     int
}

func TestFlinkCopiesExactlyOnceThroughKills(t *testing.T) {
	if testing.Short() {
		t.Skip("starts Flink")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.storage.remote.path=file://" + t.TempDir()}})
	f := &flinkCopy{world: worldOf(t, b), checkpoints: t.TempDir()}
	f.input = f.createTopic("numbers", 2)
	f.outputs = []string{
		f.createTopic("numbers-INCREMENTING", 2),
		f.createTopic("numbers-POOLING", 2, "storage.layout=shared"),
	}

	job := f.run(2)
	f.awaitOpenTransaction()
	b.Kill9()
	b.Restart()
	f.copyMore()

	// The restored job has one subtask, and must also end the transactions of the other.
	for caught := false; !caught; caught = f.hasOpenTransaction(f.outputs[0]) {
		job.signal(syscall.SIGCONT)
		f.awaitOpenTransaction()
		job.signal(syscall.SIGSTOP)
	}
	job.kill()
	f.run(1)

	for _, topic := range f.outputs {
		f.requireNumbersOnce(topic, f.written)
	}
}

// run starts the job from its latest checkpoint, if there is one, and returns when it has copied some records.
func (f *flinkCopy) run(parallelism int) *child {
	args := append(jvm("768m"),
		"--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED",
		"-Djava.io.tmpdir="+f.t.TempDir(),
		"-Dflink.parallelism.default="+strconv.Itoa(parallelism),
		"-Dflink.pekko.ask.timeout=2min",
		"-Dflink.execution.checkpointing.interval=1s",
		"-Dflink.execution.checkpointing.min-pause=1s",
		"-Dflink.execution.checkpointing.dir=file://"+f.checkpoints,
	)
	if checkpoint := f.latestCheckpoint(); checkpoint != "" {
		args = append(args, "-Dflink.execution.state-recovery.path=file://"+checkpoint)
	}

	job := start(f.t, "Flink", "java", append(args, "-cp", install(f.t, "flink"), "ExactCopy", f.broker.Addr, f.input)...)
	f.copyMore()
	return job
}

// latestCheckpoint returns the folder of the newest complete checkpoint, or "".
func (f *flinkCopy) latestCheckpoint() string {
	files, _ := filepath.Glob(filepath.Join(f.checkpoints, "*", "chk-*", "_metadata")) // The pattern is valid.
	if len(files) == 0 {
		return ""
	}
	byNumber := func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b)) }
	return filepath.Dir(slices.MaxFunc(files, byNumber))
}

func (f *flinkCopy) write(n int) {
	f.produceNumbers(f.input, 2, f.written, f.written+n)
	f.written += n
}

// copyMore returns when a checkpoint covers some new records. Flink then commits their offsets.
func (f *flinkCopy) copyMore() {
	f.write(scaled(500))
	f.awaitCommitted(f.input, f.input)
}

func (f *flinkCopy) awaitOpenTransaction() {
	f.await("an open transaction", func() error {
		f.write(4)
		if !f.hasOpenTransaction(f.outputs[0]) {
			return errors.New("there is none")
		}
		return nil
	})
}
