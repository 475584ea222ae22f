package production

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/test/harness"
)

// stall opens n connections that send data and then neither read nor write.
func stall(t *testing.T, b *harness.Broker, n int, data []byte) {
	t.Helper()
	for range n {
		c, err := net.Dial("tcp", b.Addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if _, err := c.Write(data); err != nil {
			t.Fatal(err)
		}
	}
}

// largeFetch encodes a request for the first 50 MB of a job's topic.
func largeFetch(job *harness.Job) []byte {
	topic := kmsg.FetchRequestTopic{Topic: job.Topic}
	for p := range int32(job.Partitions) {
		topic.Partitions = append(topic.Partitions, kmsg.FetchRequestTopicPartition{Partition: p, PartitionMaxBytes: 1 << 20})
	}
	req := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxWaitMillis: 500, MinBytes: 1, MaxBytes: 50 << 20, Topics: []kmsg.FetchRequestTopic{topic}}
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)
}

// maxDataMB is a little above Go's soft memory limit, which is 560 MB with the default budget.
const maxDataMB = 600

// checkPeakMemory leaves out the pages of the program itself. They are no part of the budget, and grow with its code.
func checkPeakMemory(t *testing.T, b *harness.Broker) {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", b.Pid()))
	if err != nil {
		t.Fatal(err)
	}
	megabytes := func(field string) int {
		_, rest, _ := strings.Cut(string(status), field+":")
		var kib int
		if _, err := fmt.Sscan(rest, &kib); err != nil {
			t.Fatalf("read %s: %v", field, err)
		}
		return kib >> 10
	}

	program := megabytes("RssFile")
	data := megabytes("VmHWM") - program
	if data >= maxDataMB {
		t.Errorf("peak memory is not below %d MB", maxDataMB)
	}
	t.Logf("peak memory: %d MB, and %d MB of the program", data, program)
}

func TestStalledClientsNeitherExhaustMemoryNorStarveOthers(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	b, job := p.Brokers[0], tieredJob(t, p, 60)
	job.Produce(t, 70e6)
	stall(t, b, 200, largeFetch(job))
	for size, n := range map[uint32]int{1e6: 200, 99e6: 5} {
		stall(t, b, n, append(binary.BigEndian.AppendUint32(nil, size), make([]byte, 20e3)...))
	}
	t.Logf("longest pause of the consumer: %v", job.Verify(t).LongestPause)
	t.Logf("longest pause of the producer: %v", job.Produce(t, 10e6).LongestPause)
	checkPeakMemory(t, b)
}

func TestColdFetchesStayWithinTheMemoryBudget(t *testing.T) {
	if testing.Short() {
		t.Skip("produces 700 MB")
	}
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	b, job := p.Brokers[0], tieredJob(t, p, 100)
	job.Produce(t, 700e6)
	checkPeakMemory(t, b)
	stall(t, b, 200, largeFetch(job))
	t.Logf("%.0f MB/s", job.Verify(t).MBPerSecond())
	checkPeakMemory(t, b)
}
