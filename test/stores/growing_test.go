package stores

import (
	"bufio"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

const growingGuide = "growing.md"

// growth is an installation that follows the guide. Its only other setting is the size of Redis.
type growth struct {
	*site
	stopBroker func() // on a
	overflowed *harness.Job
	query      string // the guide's
	tagged     int64  // a snapshot of the table "years"
}

func TestOneMachineGrowsToThreeUnderTraffic(t *testing.T) {
	g := &growth{site: newSite(t)}
	g.startAlone(t)
	g.writeState(t)
	before := g.describeState(t)
	t.Log(before)

	traffic := g.newJob("traffic", g.a)
	g.a.run(t, "korvet topics create traffic --table json --partitions 6")
	stopTraffic := keepProducing(t, traffic)
	for _, grow := range []func(*testing.T){g.moveToBucket, g.addMachines} {
		grow(t)
		if after := g.describeState(t); after != before {
			t.Fatalf("the state has become:\n%s", after)
		}
		g.overflowed.Verify(t)
	}
	stopTraffic()

	g.a.powerOff()
	for _, job := range []*harness.Job{traffic, g.overflowed} {
		job.Seeds = []string{"b:9092", "c:9092"}
		job.Produce(t, 1<<20)
		job.Verify(t)
	}
	g.laptop.run(t, "korvet profile set a -b a:9092,b:9092,c:9092")
	g.laptop.checkTable(t, traffic)
}

func (g *growth) startAlone(t *testing.T) {
	g.leaveRedisToInit()
	steps := section(t, growingGuide, "One machine")
	setUp, server, _ := strings.Cut(steps.Next(t, "korvet init server"), "\n")
	g.a.run(t, setUp)
	g.useAdmin(t, "admin")
	g.stopBroker = g.a.start(t, server)
	g.a.awaitReady(t)
	g.a.run(t, steps.Next(t, "korvet produce"))

	steps = section(t, growingGuide, "Queries from other machines")
	g.a.copyTo(t, g.laptop, "analyst/java.properties")
	g.a.copyTo(t, g.laptop, "tls/ca.pem")
	saveProfile, query, _ := strings.Cut(steps.Next(t, "korvet sql"), "\n")
	g.laptop.run(t, saveProfile)
	g.query = query
}

func (g *growth) admin(t *testing.T) *kadm.Client {
	admin, err := kadm.NewOptClient(append(g.login, kgo.SeedBrokers("a:9092"), kgo.Dialer(g.dial))...)
	must(t, err)
	t.Cleanup(admin.Close)
	return admin
}

// yearsTable is the arguments with which curl reaches that table as the administrator.
const yearsTable = `--cacert tls/ca.pem -u "admin:$(cat admin/password)" ` + "https://a:8080/iceberg/v1/namespaces/korvet/tables/years"

// writeState leaves an overflowed topic, a commit, a schema, and a table with history and a tag.
func (g *growth) writeState(t *testing.T) {
	g.a.run(t, `
		echo '{"type":"record","name":"Year","fields":[{"name":"n","type":"int"}]}' |
		  korvet schemas register years-value - --type avro
		korvet topics create years --table schema --config retention.ms=1000 --config remote.storage.iceberg.retention.ms=-1
		seq -f '{"n":%g}' 100 | korvet produce years --subject years-value`)

	g.overflowed = g.newJob("events", g.a)
	g.overflowed.Create(t, "remote.storage.enable=false", "remote.storage.iceberg.value.format=raw")
	g.a.run(t, "korvet topics alter events --delete-config remote.storage.enable") // It may overflow now.
	g.overflowed.Produce(t, 2*redisMemory)

	var offsets kadm.Offsets
	offsets.AddOffset("events", 3, 4711, -1)
	must(t, g.admin(t).CommitAllOffsets(t.Context(), "billing", offsets))

	g.a.await(t, "korvet tables describe years | grep 'history: about 100 rows'")
	g.tagged = g.refs(t)["main"].Snapshot
	tag := fmt.Sprintf(`{"action":"set-snapshot-ref","ref-name":"audit","type":"tag","snapshot-id":%d}`, g.tagged)
	g.a.run(t, fmt.Sprintf(`curl -sS --fail-with-body --json '{"requirements":[],"updates":[%s]}' %s`, tag, yearsTable))
	g.a.run(t, `echo '{"n":1000}' | korvet produce years --subject years-value`)
}

type ref struct {
	Snapshot int64 `json:"snapshot-id"`
}

func (g *growth) refs(t *testing.T) map[string]ref {
	var table struct{ Metadata struct{ Refs map[string]ref } }
	must(t, json.Unmarshal([]byte(g.a.run(t, "curl -sS --fail-with-body "+yearsTable)), &table))
	return table.Metadata.Refs
}

// describeState reads what writeState has left, from other machines than a.
func (g *growth) describeState(t *testing.T) string {
	commits, err := g.admin(t).FetchOffsets(t.Context(), "billing")
	must(t, err)
	state := fmt.Sprintln(commits, g.refs(t)["audit"]) + g.laptop.run(t, g.query+fmt.Sprintf(`
		korvet schemas get years-value --json -b a:9092
		korvet sql -b a:9092 'SELECT count(*), bit_xor(hash(partition, "offset", value)) FROM events'
		korvet sql -b a:9092 'SELECT sum(n) FROM years'
		korvet sql -b a:9092 'SELECT sum(n) FROM korvet.years AT (VERSION => %d)'`, g.tagged))

	for _, want := range []any{"Rome", "Year", 4711, g.tagged, g.overflowed.Records, 6050, 5050} {
		if !strings.Contains(state, fmt.Sprint(want)) {
			t.Fatalf("the state lacks %v:\n%s", want, state)
		}
	}
	return state
}

// keepProducing sends a few hundred records a second, until stop has returned.
func keepProducing(t *testing.T, job *harness.Job) (stop func()) {
	value := job.Value
	job.Value = func(i int) []byte {
		time.Sleep(2 * time.Millisecond)
		return value(i)
	}

	var stopped atomic.Bool
	var producing sync.WaitGroup
	producing.Go(func() {
		var pause time.Duration
		for !stopped.Load() {
			pause = max(pause, job.Produce(t, 1<<20).LongestPause)
		}
		t.Logf("%d records, with a longest pause of %v", job.Records, pause)
	})

	stop = func() {
		stopped.Store(true)
		producing.Wait()
		job.Value = value
	}
	t.Cleanup(stop)
	return stop
}

func (g *growth) moveToBucket(t *testing.T) {
	steps := section(t, growingGuide, "Tables in a bucket")
	g.setUpStore(t)
	g.a.run(t, steps.Next(t, "> bucket.yml"))
	t.Log(g.a.run(t, steps.Next(t, "tables move")))

	finish := g.a.shell(steps.Next(t, "--finish"))
	output, err := finish.StdoutPipe()
	must(t, err)
	finish.Stderr = finish.Stdout
	must(t, finish.Start())
	for lines := bufio.NewScanner(output); lines.Scan(); {
		t.Log(lines.Text())
		if strings.Contains(lines.Text(), "Now stop the broker") {
			g.stopBroker()
		}
	}
	must(t, finish.Wait())

	if _, err := g.a.try("timeout 60 korvet server"); err == nil || !strings.Contains(err.Error(), "s3://lake/tier") {
		t.Fatalf("a broker with the old settings: %v", err)
	}
	g.stopBroker = g.a.start(t, steps.Next(t, "korvet server"))
	g.a.awaitReady(t)
	g.a.run(t, steps.Next(t, "rm -r"))
}

func (g *growth) addMachines(t *testing.T) {
	steps := section(t, growingGuide, "Three machines")
	g.a.run(t, steps.Next(t, "> secrets/"))
	g.distribute(t, "secrets")
	g.distribute(t, "tls")

	server := steps.Next(t, "korvet server")
	for _, m := range []*machine{g.b, g.c} {
		m.write(t, "korvet.yml", m.adapt(g.a.run(t, "cat korvet.yml")))
		m.start(t, m.adapt(server))
	}
	g.stopBroker()
	g.a.start(t, server)

	for _, m := range g.servers() {
		m.awaitReady(t)
	}
}
