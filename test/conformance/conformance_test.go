package conformance

import (
	"os"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// target is the broker under test.
type target struct {
	addr   string
	user   string // connections log in as this user, if set
	korvet bool   // expect korvet's responses where they differ from Apache Kafka's
	// storesBatches is a korvet in another layout than the record layout.
	storesBatches bool
	// uncached is a korvet that keeps no batches in memory, so that each is rebuilt from its records in Redis.
	uncached bool
	own      *harness.Broker
}

// start returns the broker that the environment selects; see the package comment.
func start(t *testing.T, args ...string) *target {
	t.Helper()
	b := harness.Start(t, harness.Options{Args: args})
	korvet := !b.External()
	switch expect := os.Getenv("KORVET_TEST_EXPECT"); expect {
	case "korvet":
		korvet = true
	case "kafka", "":
	default:
		t.Fatalf("KORVET_TEST_EXPECT is %q, not kafka or korvet", expect)
	}
	return &target{addr: b.Addr, korvet: korvet, own: b}
}

// startOwn starts a korvet that the test may kill, regardless of the environment.
func startOwn(t *testing.T, args ...string) *target {
	t.Helper()
	b := harness.Start(t, harness.Options{Own: true, Args: args})
	return &target{addr: b.Addr, korvet: true, own: b}
}

// startAnother starts another korvet on the same Redis.
func startAnother(t *testing.T, other *target, args ...string) *target {
	t.Helper()
	b := harness.Start(t, harness.Options{Own: true, Redis: other.own.Redis, Args: args})
	return &target{addr: b.Addr, korvet: true, own: b}
}

// noRebalanceDelay starts a group's first rebalance immediately, as the package comment requires of Apache Kafka.
const noRebalanceDelay = "--korvet.broker.rebalance-delay=0s"

// tableSettings are how korvet is started for the tables.
var tableSettings = []string{"--korvet.broker.auto-create-topics-enable=false", noRebalanceDelay}

// TestConformance runs the tables, one family of APIs after the other, against one broker.
func TestConformance(t *testing.T) {
	runAll(t, start(t, tableSettings...))
}

// TestConformanceWithoutTailCache runs the same tables against a korvet that reads every record from Redis.
func TestConformanceWithoutTailCache(t *testing.T) {
	to := startOwn(t, append(slices.Clone(tableSettings), "--korvet.broker.tail-cache-bytes=0")...)
	to.uncached = true
	runAll(t, to)
}

// TestConformanceOfLayouts runs the tables that write and read records against the other layouts, without the tail
// cache.
func TestConformanceOfLayouts(t *testing.T) {
	for _, layout := range harness.Layouts[1:] {
		t.Run(layout.String(), func(t *testing.T) {
			t.Parallel()
			to := startOwn(t, slices.Concat(tableSettings, harness.LayoutArgs(t, layout), []string{"--korvet.broker.tail-cache-bytes=0"})...)
			to.storesBatches = true
			runAll(t, to, "Produce", "ProduceRecords", "ProduceSettings", "ProduceOld", "IdempotentProducers", "Fetch", "FetchSessions",
				"OffsetForLeaderEpoch", "ListOffsets", "DeleteRecords", "ShareFetch")
		})
	}
}

// runAll runs the named tables, or all of them.
func runAll(t *testing.T, to *target, only ...string) {
	t.Helper()
	for _, f := range []struct {
		name string
		rows []row
	}{
		{"Connection", connectionRows()},
		{"Metadata", metadataRows()},
		{"DescribeCluster", describeClusterRows()},
		{"DescribeTopicPartitions", describeTopicPartitionsRows()},
		{"CreateTopics", createTopicsRows()},
		{"DeleteTopics", deleteTopicsRows()},
		{"CreatePartitions", createPartitionsRows()},
		{"DescribeConfigs", describeConfigsRows()},
		{"IncrementalAlterConfigs", incrementalAlterConfigsRows()},
		{"AlterConfigs", alterConfigsRows()},
		{"ConfigValues", configValueRows()},
		{"DescribeLogDirs", describeLogDirsRows()},
		{"Produce", produceRows()},
		{"ProduceRecords", produceRecordsRows()},
		{"ProduceSettings", produceSettingsRows()},
		{"ProduceOld", produceOldRows()},
		{"IdempotentProducers", idempotentRows()},
		{"InitProducerId", initProducerRows()},
		{"Fetch", fetchRows()},
		{"FetchSessions", fetchSessionRows()},
		{"OffsetForLeaderEpoch", leaderEpochRows()},
		{"ListOffsets", listOffsetsRows()},
		{"DeleteRecords", deleteRecordsRows()},
		{"Groups", groupRows()},
		{"StaticMembers", staticRows()},
		{"GroupAdmin", groupAdminRows()},
		{"Administration", administrationRows()},
		{"Commits", commitRows()},
		{"ConsumerGroups", consumerGroupRows()},
		{"StreamsGroups", streamsGroupRows()},
		{"StreamsTopologies", streamsTopologyRows()},
		{"ShareGroups", shareGroupRows()},
		{"ShareFetch", shareFetchRows()},
	} {
		if len(only) == 0 || slices.Contains(only, f.name) {
			t.Run(f.name, func(t *testing.T) { run(t, to, f.rows) })
		}
	}
}
