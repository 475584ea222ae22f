package upgrade

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func TestFormat3OpensWhole(t *testing.T) { requireOpensWhole(t, harness.Format3, 3) }

func TestFormat4OpensWhole(t *testing.T) { requireOpensWhole(t, harness.Format4, 4) }

// installation is a release's broker with its Redis and its tier.
type installation struct {
	*typedTables
	release string // the binary
	admin   *kadm.Client
	cold    map[string]int64 // by topic: the offset below which records leave Redis before the upgrade
	raised  []func()         // the checks that follow korvet upgrade
}

// requireOpensWhole has a release store data with each feature of its format. Each of the writing functions returns the
// check that the korvet under test reads that data and continues it.
func requireOpensWhole(t *testing.T, commit string, format int) {
	requireWholeAfter(t, commit, format, func(*installation) {})
}

// requireWholeAfter is requireOpensWhole with a step just before the upgrade.
func requireWholeAfter(t *testing.T, commit string, format int, step func(*installation)) {
	in := &installation{release: oldRelease(t, commit), cold: map[string]int64{}}
	in.typedTables = &typedTables{T: t, tier: "--korvet.storage.remote.path=file://" + t.TempDir()}
	in.broker = harness.Start(t, harness.Options{Own: true, Binary: in.release, Redis: redistest.Start(t), Args: []string{
		in.tier, fastTicks, "--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:ANONYMOUS",
		"--korvet.storage.remote.overflow=true", "--korvet.broker.group-share-heartbeat-interval-ms=100ms",
	}})
	in.admin = kadm.NewClient(connect(t, in.broker.Addr))

	checks := []func(){
		in.writeOverflow(), in.writeLayouts(), in.writeCompacted(), in.writeColumns(), in.writeQueue(), in.writeMirror(),
	}
	if format >= 4 {
		checks = append(checks, in.writeRuleSet())
	}
	if format >= 5 {
		checks = append(checks, in.writeHistory())
	}
	if format >= 6 {
		checks = append(checks, in.writeUnprefixed(), in.writeProtected())
	}
	if format >= 7 {
		checks = append(checks, in.writePrefixed(), in.writeDroppedValues(), in.writeStreamsGroup())
	}
	if format >= 8 {
		checks = append(checks, in.writeSamples(), in.writeConverted(), in.writeAutoHistory(), in.writeRestoredTopic())
	}
	for topic, offset := range in.cold {
		awaitCold(t, in.admin, offset, topic)
	}

	step(in)
	in.broker.Upgrade()
	for _, verify := range checks {
		verify()
	}
	requireFormat(t, "8", in.broker.Redis)

	in.raiseFormat()
	for _, verify := range in.raised {
		verify()
	}
}

func (in *installation) job(topic string) *harness.Job {
	return &harness.Job{Seeds: []string{in.broker.Addr}, Topic: topic, Partitions: 1, Value: order}
}

func (in *installation) requireRefused(topic string, want error) {
	record := &kgo.Record{Topic: topic, Value: []byte("plain text")}
	err := connect(in.T, in.broker.Addr).ProduceSync(in.Context(), record).FirstErr()
	if !errors.Is(err, want) {
		in.Errorf("produce to %s: %v, want %v", topic, err, want)
	}
}

// writeOverflow produces more to an untiered topic than Redis can hold.
func (in *installation) writeOverflow() func() {
	job := in.job("overflowed")
	job.Value = func(i int) []byte { return fmt.Appendf(nil, "%10000d", i) }
	job.Create(in.T, "storage.layout=record")
	in.broker.Redis.Do("CONFIG", "SET", "maxmemory", "24mb")
	job.Produce(in.T, 25e6)
	awaitCold(in.T, in.admin, 1, job.Topic)
	in.broker.Redis.Do("CONFIG", "SET", "maxmemory", "0")

	return func() { job.Verify(in.T) }
}

// writeLayouts stores records of each layout in both tiers, and the cluster's own state.
func (in *installation) writeLayouts() func() {
	jobs, cold := layoutJobs(in.T, in.broker.Addr)
	for _, job := range jobs {
		job.Produce(in.T, 1e4)
	}
	for _, topic := range cold {
		in.cold[topic] = 1
	}
	writeClusterState(in.T, in.admin)
	before := describeClusterState(in.T, in.admin)

	return func() {
		if after := describeClusterState(in.T, in.admin); after != before {
			in.Errorf("after the upgrade:\n%s\nbefore:\n%s", after, before)
		}
		for _, job := range jobs {
			job.Produce(in.T, 1e4)
			job.Verify(in.T)
		}
	}
}

// writeCompacted leaves a table with superseded rows and tombstones.
func (in *installation) writeCompacted() func() {
	k := &keyedTopic{name: "compacted", values: map[string]string{}}
	in.create(k.name, "cleanup.policy=compact local.retention.ms=1")
	k.write(in.T, in.broker.Addr, 0, 20, []byte("first"))
	awaitCold(in.T, in.admin, k.end, k.name)
	k.write(in.T, in.broker.Addr, 0, 3, []byte("second"))
	k.write(in.T, in.broker.Addr, 3, 5, nil)
	in.cold[k.name] = k.end

	return func() {
		k.verify(in.T, in.broker.Addr)
		k.write(in.T, in.broker.Addr, 4, 7, []byte("third"))
		k.awaitLiveKeys(in.T, 19, in.tier, in.broker.Redis)
		k.verify(in.T, in.broker.Addr)
	}
}

// writeColumns fills columns from a validated schema and from a nested path.
func (in *installation) writeColumns() func() {
	prefix := in.register("rooms", "string wing = 1;")
	in.create("rooms", "local.retention.ms=1 remote.storage.iceberg.value.format=schema schema.validation=value")
	in.create("users", "local.retention.ms=1 remote.storage.iceberg.columns=home.wing:string")
	produce := func(wing string) {
		in.produce("rooms", wing, withText(prefix, 1, wing))
		in.produce("users", wing, fmt.Appendf(nil, `{"home":{"wing":%q}}`, wing))
	}
	produce("east")
	in.cold["rooms"] = 1
	in.cold["users"] = 1

	return func() {
		produce("west")
		in.requireRefused("rooms", kerr.InvalidRecord)
		in.awaitRows("rooms", "wing=east; wing=west")
		in.awaitRows("users", `home={"wing":"east"} home_wing=east; home={"wing":"west"} home_wing=west`)
	}
}

// writeQueue has a share group accept the first and the last of three records.
func (in *installation) writeQueue() func() {
	const topic = "queue"
	in.job(topic).Create(in.T)
	for range 3 {
		in.produce(topic, "", []byte("task"))
	}
	must(in.admin.AlterShareGroupOffsets(in.Context(), "workers", kadm.Offsets{topic: {0: {At: 0}}}))(in.T)
	consumeUpTo := func(last int64) (offsets []int64) {
		ctx, cancel := context.WithTimeout(in.Context(), time.Minute)
		defer cancel()
		client := connect(in.T, in.broker.Addr,
			kgo.ShareGroup("workers"), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(50*time.Millisecond))
		defer client.Close()

		for !slices.Contains(offsets, 1) || !slices.Contains(offsets, last) {
			fetches := client.PollFetches(ctx)
			check(in.T, fetches.Err())
			for r := range fetches.RecordsAll() {
				offsets = append(offsets, r.Offset)
				r.Ack([]kgo.AckStatus{kgo.AckAccept, kgo.AckRelease}[r.Offset%2])
			}
		}
		check(in.T, client.FlushAcks(ctx))
		slices.Sort(offsets)
		return slices.Compact(offsets)
	}
	consumeUpTo(2)

	return func() {
		in.produce(topic, "", []byte("task"))
		if got, want := consumeUpTo(3), []int64{1, 3}; !slices.Equal(got, want) {
			in.Errorf("the share group gets the offsets %v, want %v", got, want)
		}
	}
}

// writeMirror begins to move a topic from another cluster.
func (in *installation) writeMirror() func() {
	source := harness.Start(in.T, harness.Options{Own: true, Args: []string{noWorker}})
	job := &harness.Job{Seeds: []string{source.Addr}, Topic: "moved", Partitions: 1, Value: order}
	job.Create(in.T)
	copyMore := func(binary string) {
		job.Produce(in.T, 1e4)
		out, err := run(in.T, binary, "migrate", "--keep-offsets", "--run", "--stop-when-caught-up",
			"--topics", job.Topic, "--bootstrap-server", source.Addr, "--to-bootstrap-server", in.broker.Addr)
		if err != nil {
			in.Fatalf("migrate: %v\n%s", err, out)
		}
	}
	copyMore(in.release)

	return func() {
		in.requireRefused(job.Topic, kerr.PolicyViolation)
		copyMore(harness.Binary(in.T))
		job.Seeds = []string{in.broker.Addr}
		job.Verify(in.T)
	}
}

// writeRuleSet registers a schema with a rule.
func (in *installation) writeRuleSet() func() {
	const versions = "/subjects/cards-value/versions"
	rule := map[string]any{"name": "seal", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT_PAYLOAD"}
	body := map[string]any{"schema": `"string"`, "ruleSet": map[string]any{"encodingRules": []any{rule}}}
	id := in.request(http.MethodPost, versions, body)
	_, before := in.broker.Get(versions + "/1")

	return func() {
		_, after := in.broker.Get(versions + "/1")
		if after != before || !strings.Contains(after, "seal") {
			in.Errorf("the schema was %s and is %s", before, after)
		}
		if again := in.request(http.MethodPost, versions, body); !slices.Equal(again, id) {
			in.Errorf("the same schema had the id %x and gets %x", id, again)
		}
	}
}
