package faults

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/peers"
	"github.com/korvet-io/korvet/test/faults/probe"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	pauseTopic      = "pauses"
	pausePartitions = 24  // enough for each machine to lead some
	pauseRate       = 200 // records a second
	// pauseRecordBytes is more than kcat reads at a time, so that no record waits in its buffer.
	pauseRecordBytes = 1100
	// shortestFault outlasts the time in which the others notice a fault and move partitions.
	shortestFault = 5 * time.Second
	// steadyFor is how long every partition must have had no pause before a phase ends.
	steadyFor = time.Second
	// shortPause is the longest gap between acknowledgements that counts as none.
	shortPause = 500 * time.Millisecond
)

// BenchmarkPauses measures the longest pause in any partition's acknowledgements, for each fault of one machine of a
// replicated cluster. Run it with -benchtime 1x.
func BenchmarkPauses(b *testing.B) {
	if _, err := exec.LookPath("kcat"); err != nil {
		b.Skip(err)
	}

	network := harness.NewNetwork(b, peerCount)
	wanted := []string{"sigterm", "kill", "lost-disk", "freeze", "cut", "reboot"}
	for _, kind := range peerFaults(network, pauseRate*pauseRecordBytes) {
		if !slices.Contains(wanted, kind.name) {
			continue
		}
		for distance := range 2 {
			b.Run(blow{kind, distance}.String(), func(b *testing.B) { measurePauses(b, network, kind, distance) })
		}
	}
}

// measurePauses strikes the machine at a distance from the primary. It takes a new cluster and producer, because both
// wait longer for a machine after each of its faults.
func measurePauses(b *testing.B, network *harness.Network, kind peerFault, distance int) {
	p := harness.NewPeersOn(b, network, peerCount)
	for id := range peerCount {
		p.Machines[id] = p.NewMachine(id, b.TempDir())
		p.Machines[id].Launch()
	}
	p.AwaitHealthy()
	if err := probe.Broker(p.Seeds()[0]).CreateTopic(pauseTopic, pausePartitions, nil); err != nil {
		b.Fatal(err)
	}
	awaitAllLeading(p)

	writer := startKcat(b, p.Seeds(), pauseTopic)
	defer writer.stop()
	writer.awaitSteady()
	writer.takeLongestPause()

	end := sync.OnceFunc(kind.strike(p.Machines[(p.Primary().ID+distance)%peerCount]))
	defer end() // The later cases share the network, so a failure must not leave it cut.
	time.Sleep(shortestFault)
	writer.awaitSteady()
	b.ReportMetric(writer.takeLongestPause().Seconds(), "during-s")

	end()
	p.AwaitHealthy()
	awaitAllLeading(p)
	time.Sleep(2 * steadyFor) // the producer learns that partitions have moved back
	writer.awaitSteady()
	b.ReportMetric(writer.takeLongestPause().Seconds(), "return-s")
	b.ReportMetric(0, "ns/op")
}

// awaitAllLeading waits until each machine leads a partition, which is some seconds after it has become healthy.
func awaitAllLeading(p *harness.Peers) {
	p.Await("every machine to lead a partition", func(peers.Status) bool {
		leaders, err := probe.Broker(p.Seeds()[0]).Leaders(pauseTopic)
		return err == nil && len(leaders) == peerCount
	})
}

// kcatWriter is an idempotent librdkafka producer that writes to all partitions in turn.
type kcatWriter struct {
	b    *testing.B
	stop func()

	mu        sync.Mutex
	lastAck   [pausePartitions]time.Time
	longest   time.Duration
	lastPause time.Time // the end of the latest that was not short
	lastError string
}

func startKcat(b *testing.B, seeds []string, topic string) *kcatWriter {
	w := &kcatWriter{b: b}
	cmd := exec.Command("kcat", "-P", "-E", "-vv", "-K:", "-b", strings.Join(seeds, ","), "-t", topic,
		"-X", "enable.idempotence=true", "-X", "request.timeout.ms=3000", "-X", "socket.timeout.ms=3000")
	cmd.Env = append(os.Environ(), "KCAT_CONFIG="+os.DevNull)
	cmd.SysProcAttr = harness.EndWithParent()
	records, err := cmd.StdinPipe()
	if err != nil {
		b.Fatal(err)
	}
	reports, err := cmd.StderrPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { feed(records) })
	running.Go(func() { w.readReports(reports) })
	w.stop = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have exited
		running.Wait()
		_ = cmd.Wait()
	})
	b.Cleanup(w.stop)
	return w
}

// feed writes lines until kcat has exited. librdkafka chooses the partition by the key's CRC.
func feed(records io.Writer) {
	var keys []string
	for n := 0; len(keys) < pausePartitions; n++ {
		key := strconv.Itoa(n)
		if int(crc32.ChecksumIEEE([]byte(key))%pausePartitions) == len(keys) {
			keys = append(keys, key)
		}
	}
	value := strings.Repeat("x", pauseRecordBytes)
	tick := time.Tick(time.Second / pauseRate)
	for n := 0; ; n++ {
		<-tick
		if _, err := fmt.Fprintf(records, "%s:%s\n", keys[n%pausePartitions], value); err != nil {
			return
		}
	}
}

func (w *kcatWriter) readReports(reports io.Reader) {
	for lines := bufio.NewScanner(reports); lines.Scan(); {
		var partition int
		_, err := fmt.Sscanf(lines.Text(), "%% Message delivered to partition %d", &partition)
		w.mu.Lock()
		if err == nil {
			w.acknowledged(partition, time.Now())
		} else {
			w.lastError = lines.Text()
		}
		w.mu.Unlock()
	}
}

func (w *kcatWriter) acknowledged(partition int, now time.Time) {
	pause := now.Sub(w.lastAck[partition])
	w.lastAck[partition] = now
	w.longest = max(w.longest, pause)
	if pause > shortPause {
		w.lastPause = now
	}
}

// takeLongestPause returns the longest pause that has ended since the last call.
func (w *kcatWriter) takeLongestPause() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	longest := w.longest
	w.longest = 0
	return longest
}

func (w *kcatWriter) awaitSteady() {
	for began := time.Now(); ; time.Sleep(soakPoll) {
		w.mu.Lock()
		oldest := slices.MinFunc(w.lastAck[:], time.Time.Compare)
		steady := time.Since(oldest) < shortPause && time.Since(w.lastPause) > steadyFor
		lastError := w.lastError
		w.mu.Unlock()
		if steady {
			return
		}
		if time.Since(began) > waitTimeout {
			w.b.Fatalf("writes still pause after %v; kcat last said: %s", waitTimeout, lastError)
		}
	}
}
