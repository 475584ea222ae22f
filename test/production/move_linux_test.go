package production

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/objstore/storetest"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestAReplicatedClusterMovesItsTierDespiteFailingTargets(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Parallel()
	disk := harness.NewDisk(t, 256<<20)
	dir := t.TempDir()
	source := "--korvet.storage.remote.path=file://" + dir
	p := harness.StartPeers(t, 3, source, "--korvet.redis.child-maxmemory=32MB")
	settings := append([]string{source}, p.Settings...)
	job := autoJob([]string{p.Machines[0].Addr}, "events", hexValues(1000))
	job.Produce(t, 50e6)

	requireFailure := func(target []string, want string) {
		t.Helper()
		out, code := runCommand(t, nil, append(harness.MoveArgs(t, settings, target), "--finish")...)
		if code == 0 || !strings.Contains(out, want) {
			t.Fatalf("exit code %d without %q:\n%s", code, want, out)
		}
	}
	nowhere := fmt.Sprint("http://127.0.0.1:", redistest.FreePort(t))
	requireFailure(harness.S3Settings(storetest.Start(t), nowhere), "connection refused")

	target := []string{"--korvet.storage.remote.path=file://" + disk.DataDir()}
	makeRoom := disk.Fill(2 << 20)
	requireFailure(target, "store is full")
	expectOutput(t, settings, "doctor", "is unfinished")
	job.Produce(t, 20e6)
	makeRoom()

	harness.MoveTier(t, settings, target, p.Machines[0].Broker, p.Machines[1].Broker, p.Machines[2].Broker)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	for _, m := range p.Machines {
		m.Launch()
	}
	p.AwaitHealthy()
	job.Produce(t, 30e6)
	job.Verify(t)
}

// BenchmarkMove moves 5 GB from a data directory to S3. Another 100 MB are produced between the copy and the stop.
func BenchmarkMove(b *testing.B) {
	dir := b.TempDir()
	broker := harness.Start(b, harness.Options{Own: true, DataDir: dir, Args: []string{"--korvet.redis.child-maxmemory=256MB"}})
	job := &harness.Job{Seeds: []string{broker.Addr}, Topic: "events", Partitions: 6, Value: func(int) []byte {
		value := make([]byte, 10_000) // incompressible, so that the table is as large as the records
		_, _ = rand.Read(value)
		return value
	}}
	job.Create(b, "storage.layout=batch")
	job.Produce(b, 5.2e9)

	target := harness.S3Settings(storetest.Start(b), "")
	move := harness.MoveArgs(b, []string{"--korvet.redis.data-dir=" + dir}, target)
	measure := func(unit string, do func()) {
		began := time.Now()
		do()
		b.ReportMetric(time.Since(began).Seconds(), unit)
	}
	measure("copy-s", func() { b.Log(harness.Command(b, move...)) })
	job.Produce(b, 100e6)

	measure("stop-s", broker.Stop)
	measure("finish-s", func() { b.Log(harness.Command(b, append(move, "--finish")...)) })
	broker.AddArgs(target...)
	measure("start-s", broker.Restart)
}
