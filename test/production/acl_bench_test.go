package production

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

// BenchmarkACLs alternates between a broker without an authorizer and one with 10,000 ACLs, all of them the client's own, and
// reports the median ratio of their rates. Batches have Java's default size, so that there are many requests to authorize.
func BenchmarkACLs(b *testing.B) {
	const rounds, volume = 21, 100e6
	start := func(args ...string) *harness.Production {
		return harness.StartProduction(b, harness.Profile{MaxMemory: "0", FileTier: true, Args: args})
	}
	clusters := [2]*harness.Production{start(), start("--korvet.broker.acl.enabled=true", "--korvet.broker.allow-everyone-if-no-acl-found=true")}
	for _, patternType := range []string{"literal", "prefixed"} {
		args := []string{"acls", "add", "--bootstrap-server", clusters[1].Seeds()[0], "--allow-principal", "User:ANONYMOUS", "--resource-pattern-type", patternType}
		for i := range 5000 {
			args = append(args, fmt.Sprint("--topic=team-", i))
		}
		harness.Command(b, args...)
	}
	value := make([]byte, 1000)
	var produce, consume []float64
	for round := range rounds {
		var produced, consumed [2]float64
		for _, i := range []int{round % 2, 1 - round%2} {
			job := &harness.Job{
				Seeds: clusters[i].Seeds(), Topic: fmt.Sprint("team-", 1000+round), Partitions: 12, Value: func(int) []byte { return value },
				Options: []kgo.Opt{kgo.ProducerBatchMaxBytes(16 << 10), kgo.ProducerBatchCompression(kgo.NoCompression())},
			}
			job.Create(b)
			produced[i], consumed[i] = job.Produce(b, volume).MBPerSecond(), job.Verify(b).MBPerSecond()
			harness.Command(b, "topics", "--delete", "--topic", job.Topic, "--bootstrap-server", job.Seeds[0])
		}
		produce, consume = append(produce, produced[1]/produced[0]), append(consume, consumed[1]/consumed[0])
	}
	slices.Sort(produce)
	slices.Sort(consume)
	b.Logf("ratios: produce %.2f, consume %.2f", produce, consume)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(produce[rounds/2], "produce-of-no-ACLs")
	b.ReportMetric(consume[rounds/2], "consume-of-no-ACLs")
}
