package backup

import (
	"encoding/binary"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// BenchmarkBackup compares a first backup of 5 GB with cp and sync of the data directory, in turns. Use -benchtime 5x.
func BenchmarkBackup(b *testing.B) {
	b.Run("tables", func(b *testing.B) { benchmarkBackup(b, 4500e6, 500e6) })
	b.Run("redis", func(b *testing.B) { benchmarkBackup(b, 1e6, 5000e6) })
}

func benchmarkBackup(b *testing.B, inTables, inRedis int64) {
	dir := b.TempDir()
	broker := harness.Start(b, harness.Options{Own: true, DataDir: dir, Args: []string{"--korvet.redis.child-maxmemory=12GB"}})
	fill(b, broker, "cold", inTables, leavesRedis...)
	fill(b, broker, "hot", inRedis)
	time.Sleep(150 * time.Second) // The worker copies and merges, and Redis rewrites its file.

	producer, err := kgo.NewClient(kgo.SeedBrokers(broker.Addr), kgo.DefaultProduceTopic("hot"), kgo.ProducerLinger(0))
	must(b, err)
	defer producer.Close()

	target := filepath.Join(b.TempDir(), "target")
	create := []string{harness.Binary(b), "backup", "create", target, "--korvet.redis.data-dir=" + dir}
	var ratios []float64
	var longest time.Duration
	for b.Loop() {
		must(b, exec.Command("sync").Run())
		copied, copyWait := timeBeside(b, producer, "sh", "-c", `cp -a --reflink=never "$0" "$1" && sync`, dir, target)
		must(b, os.RemoveAll(target))
		must(b, exec.Command("sync").Run())
		first, wait := timeBeside(b, producer, create...)
		repeated, repeatedWait := timeBeside(b, producer, create...)
		must(b, os.RemoveAll(target))

		b.Logf("cp %v with a wait of %v; backup %v with %v; repeated %v with %v", copied, copyWait, first, wait, repeated, repeatedWait)
		ratios = append(ratios, first.Seconds()/copied.Seconds())
		longest = max(longest, wait, repeatedWait)
	}

	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "times-cp")
	b.ReportMetric(float64(longest.Milliseconds()), "longest-wait-ms")
}

// fill creates a topic with values that cannot be compressed.
func fill(b *testing.B, broker *harness.Broker, topic string, bytes int64, settings ...string) {
	job := &harness.Job{Seeds: []string{broker.Addr}, Topic: topic, Partitions: 4, Value: func(i int) (value []byte) {
		random := rand.NewPCG(uint64(i), 0)
		for range 1250 {
			value = binary.LittleEndian.AppendUint64(value, random.Uint64())
		}
		return value
	}}
	job.Create(b, settings...)
	job.Produce(b, bytes)
}

// timeBeside runs a command while a producer sends a record every 5 ms.
func timeBeside(b *testing.B, producer *kgo.Client, command ...string) (took, longestWait time.Duration) {
	began := time.Now()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	exited := make(chan error)
	go func() { exited <- cmd.Run() }()

	for {
		select {
		case err := <-exited:
			must(b, err)
			return time.Since(began), longestWait
		case <-time.After(5 * time.Millisecond):
		}

		sent := time.Now()
		must(b, producer.ProduceSync(b.Context(), kgo.SliceRecord(make([]byte, 1000))).FirstErr())
		longestWait = max(longestWait, time.Since(sent))
	}
}
