package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/test/harness"
)

func TestFormat8OpensWhole(t *testing.T) { requireOpensWhole(t, harness.Format8, 8) }

// raiseFormat runs korvet upgrade on an installation that the korvet under test has started on.
func (tt *typedTables) raiseFormat() {
	out := harness.Command(tt.T, "upgrade", "--redis-uri", tt.broker.Redis.URI())
	if !strings.Contains(out, fmt.Sprintf("from %d to %d", metadata.OldestFormat, metadata.NewestFormat)) {
		tt.Fatalf("korvet upgrade: %s", out)
	}
}

// releaseCommand runs a command of the release, which must succeed.
func (in *installation) releaseCommand(args ...string) { mustRun(in.T, in.release, args...) }

// continueSamples returns the check that reads the release's round, and writes the second. The third follows korvet
// upgrade.
func (in *installation) continueSamples(tables ...sampleTable) func() {
	for _, table := range tables {
		in.cold[table.topic] = int64(len(table.rounds[0]))
	}

	in.raised = append(in.raised, func() {
		in.writeRound(2, tables...)
		for _, table := range tables {
			harness.Command(in.T, "tables", "verify", table.topic, "-b", in.broker.Addr)
		}
	})

	return func() {
		for _, table := range tables {
			in.requireRounds(0, table)
		}
		in.writeRound(1, tables...)
	}
}

// writeSamples fills auto tables, and a column of times without a zone.
func (in *installation) writeSamples() func() {
	tables := sampleTables()
	for _, table := range tables {
		in.create(table.topic, "local.retention.ms=1 "+table.settings)
	}
	in.writeRound(0, tables...)

	return in.continueSamples(tables...)
}

// writeConverted turns a table with JSON text into an auto table.
func (in *installation) writeConverted() func() {
	table := nestedTable()
	table.topic = "converted"
	in.create(table.topic, "local.retention.ms=1 remote.storage.iceberg.value.format=json")
	in.produce(table.topic, "", []byte(table.rounds[0][0].value))
	awaitCold(in.T, in.admin, 1, table.topic)

	in.releaseCommand("tables", "convert", table.topic, "-b", in.broker.Addr)
	in.requireRounds(0, table)

	return in.continueSamples(table)
}

// writeAutoHistory leaves a row of an auto table whose cells are the only copy of its record.
func (in *installation) writeAutoHistory() func() {
	const topic = "auto-history"
	var rows []string
	write := func(day string) {
		in.produce(topic, "", fmt.Appendf(nil, `{"stay":{"from":"%s 08:00"}}`, day))
		rows = append(rows, fmt.Sprintf(`stay={"from":"%sT08:00:00"}`, day))
		in.awaitRows(topic, strings.Join(rows, "; "), "stay")
	}

	in.create(topic, autoTable+" retention.ms=2000 "+topicconfig.TableRetention+"=-1")
	write("2026-01-01")
	in.dropValue(topic)

	in.raised = append(in.raised, func() {
		harness.Command(in.T, "tables", "rewrite", topic, "-b", in.broker.Addr)
		write("2026-01-03")
	})
	return func() { write("2026-01-02") }
}

// writeRestoredTopic brings a topic back from a backup, under another name.
func (in *installation) writeRestoredTopic() func() {
	table := timesTable()
	table.topic = "saved"
	in.create(table.topic, "local.retention.ms=1 "+table.settings)
	in.writeRound(0, table)

	location := in.TempDir()
	settings := []string{in.tier, "--redis-uri", in.broker.Redis.URI()}
	in.releaseCommand(slices.Concat([]string{"backup", "create", location}, settings)...)
	in.releaseCommand(slices.Concat([]string{"backup", "restore", location, "--topic", "saved", "--as", "restored"}, settings)...)

	table.topic = "restored"
	return in.continueSamples(table)
}

func TestFormat8CanTakeOverAgainUntilTheFormatIsRaised(t *testing.T) {
	in, old := startRelease(t, harness.Format8)
	tables := sampleTables()
	for _, table := range tables {
		in.create(table.topic, table.settings)
	}
	in.writeRound(0, tables...)

	in.broker.Upgrade()
	in.writeRound(1, tables...)

	in.broker.Stop()
	in.broker = harness.Start(t, old)
	in.writeRound(2, tables...)

	in.broker.Upgrade()
	in.raiseFormat()
	for _, table := range tables {
		in.requireRounds(2, table)
	}

	out, err := run(t, old.Binary, "worker", "--korvet.http.host=127.0.0.1", "--korvet.http.port=0",
		"--korvet.redis.uri="+old.Redis.URI())
	if err == nil || !strings.Contains(out, "is newer than 8") {
		t.Errorf("the release after korvet upgrade: error %v, output %s", err, out)
	}
}

func TestFieldsThatFormat8LeftWithoutAColumnGetOne(t *testing.T) {
	in, _ := startRelease(t, harness.Format8)
	const topic = "hooks"
	in.create(topic, "local.retention.ms=1 "+autoTable)

	// Eight structs use up the release's limit on primitive fields.
	members := []string{`"name":"x"`}
	for i := range 127 {
		members = append(members, fmt.Sprintf(`"f%d":1`, i))
	}
	var structs []string
	for kind := range 8 {
		structs = append(structs, fmt.Sprintf(`"kind%d":{%s}`, kind, strings.Join(members, ",")))
	}
	in.produce(topic, "", []byte(`{`+strings.Join(structs, ",")+`,"reviewer":"kim"}`))
	awaitCold(t, kadm.NewClient(connect(t, in.broker.Addr)), 1, topic)
	if slices.ContainsFunc(in.columns(topic), func(c datafile.Column) bool { return c.Name == "reviewer" }) {
		t.Fatal("the release has given the field a column")
	}

	in.broker.Upgrade()
	in.raiseFormat()
	in.awaitRows(topic, "reviewer=kim", "reviewer")
}

func TestFormat8MembersAreUpgradedOneByOneUnderLoad(t *testing.T) {
	cluster, l := startMembers(t, harness.Format8)
	upgrade := slices.Concat([]string{"upgrade"}, cluster.Settings)
	l.addFormat5Topic(t, cluster.Seeds())
	visits := &harness.Job{Seeds: cluster.Seeds(), Topic: "visits", Partitions: 3, Value: visit}
	visits.Create(t, strings.Fields(coldSettings+" "+autoTable)...)
	l.jobs = append(l.jobs, visits)
	l.cold = append(l.cold, visits.Topic)
	l.exercise(t)

	upgradeMembers(t, cluster, l, func() {
		out, err := run(t, harness.Binary(t), upgrade...)
		if err == nil || !strings.Contains(out, "does not support storage format 9") {
			t.Fatalf("korvet upgrade with old members: error %v, output %s", err, out)
		}
	})

	if out := harness.Command(t, upgrade...); !strings.Contains(out, "from 8 to 9") {
		t.Errorf("korvet upgrade: %s", out)
	}
	l.exercise(t)

	finishWithoutLoss(t, cluster, l)
	harness.Command(t, "tables", "verify", visits.Topic, "-b", strings.Join(cluster.Seeds(), ","))
}

// The user of 0.8.0 has never run korvet upgrade. Transactions span the brokers, so old and new ones deliver markers to
// each other while their workers share the topics.
func TestFormat8BrokersOnAnOlderFormatAreUpgradedOneByOneUnderLoad(t *testing.T) {
	old, tier := oldRelease(t, harness.Format8), "--korvet.storage.remote.path=file://"+t.TempDir()
	first := harness.Start(t, harness.Options{Own: true, Binary: harness.Release(t, harness.Format2), Args: []string{tier}})
	first.Stop()
	var brokers []*harness.Broker
	var seeds []string
	for id := range 3 {
		args := []string{tier, secondTicks, fmt.Sprint("--korvet.broker.id=", id)}
		b := harness.Start(t, harness.Options{Own: true, Binary: old, Redis: first.Redis, Args: args})
		brokers = append(brokers, b)
		seeds = append(seeds, b.Addr)
	}
	l := startLoad(t, seeds)
	l.exercise(t)
	requireFormat(t, "2", first.Redis)

	for _, b := range brokers {
		b.Upgrade()
		requireFormat(t, "8", first.Redis)
		l.exercise(t)
	}
	l.finish(t)
}

// visit is a JSON record with a date, a struct and a list.
func visit(i int) []byte {
	return fmt.Appendf(nil, `{"day":"2026-01-%02d","user":{"id":%d},"pages":["page-%d"]}`, i%28+1, i, i%7)
}
