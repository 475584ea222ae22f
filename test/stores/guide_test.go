package stores

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const storeGuide = "own-store.md"

// section returns the steps below a second-level heading of a guide.
func section(t *testing.T, guide, heading string) harness.Steps {
	t.Helper()
	page, err := os.ReadFile("../../docs/guides/" + guide)
	must(t, err)

	_, text, found := strings.Cut(string(page), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", guide, heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return harness.GuideSteps(text)
}

// setUpStore follows the guide's section "The store". Each server then serves the bucket "lake" on port 3900, and has
// the keys in its folder "store".
func (s *site) setUpStore(t *testing.T) {
	t.Helper()
	steps := section(t, storeGuide, "The store")
	s.install(t, "garage", "garage")

	s.a.run(t, steps.Next(t, "replication_factor"))
	s.distribute(t, "store")

	s.garageServer = steps.Next(t, "server")
	for _, m := range s.servers() {
		m.startGarage(t)
	}

	s.a.run(t, steps.Next(t, "bucket create"))
}

func (m *machine) startGarage(t *testing.T) {
	t.Helper()
	m.start(t, "echo $$ > garage.pid\n"+m.site.garageServer)
	m.await(t, "garage -c store/garage.toml status")
}

// adapt returns a guide's command or settings for a, with this machine's id, and its endpoint first.
func (m *machine) adapt(step string) string {
	own := "//" + m.name + ":3900"
	return strings.NewReplacer("broker.id=0", fmt.Sprint("broker.id=", m.id), "//a:3900", own, own, "//a:3900").Replace(step)
}

// setUpCluster follows the guide's section "The cluster", with a small Redis. That takes two commands on each machine.
// The laptop gets the login of a user who may read everything. It returns the commands of b.
func (s *site) setUpCluster(t *testing.T) (onB string) {
	t.Helper()
	steps := section(t, storeGuide, "The cluster")
	s.leaveRedisToInit()

	s.a.run(t, steps.Next(t, "korvet init cluster"))
	s.a.start(t, steps.Next(t, "korvet server"))
	onB = steps.Next(t, "--from b")
	s.b.join(t, onB)
	s.c.join(t, onB)

	s.useAdmin(t, "cluster/admin")
	for _, m := range s.servers() {
		m.awaitReady(t)
	}

	s.a.run(t, "korvet users create-app analyst --read '*' --dir analyst")
	s.a.copyTo(t, s.laptop, "analyst/java.properties")
	s.a.copyTo(t, s.laptop, "cluster/admin/ca.pem")
	s.laptop.run(t, "korvet profile create a --command-config java.properties --tls-ca-file ca.pem")
	return onB
}

// leaveRedisToInit removes the variables that choose a Redis, and makes it small.
func (s *site) leaveRedisToInit() {
	for _, m := range append(s.servers(), s.laptop) {
		m.env = slices.DeleteFunc(m.env, func(v string) bool { return strings.HasPrefix(v, "KORVET_REDIS_") })
		m.env = append(m.env, smallRedis)
	}
}

// join copies a machine's folder to it, and runs the commands that the guide has for b.
func (m *machine) join(t *testing.T, onB string) {
	m.site.a.copyTo(t, m, "cluster/"+m.name)
	m.start(t, strings.Replace(onB, "--from b", "--from "+m.name, 1))
}

// primary returns the server whose Redis is the primary.
func (s *site) primary(t *testing.T) *machine {
	t.Helper()
	var info struct {
		Durability struct {
			Peers struct{ Members []struct{ Role string } }
		}
	}
	out := s.a.run(t, "korvet cluster info --json")
	must(t, json.Unmarshal([]byte(out), &info))

	for id, member := range info.Durability.Peers.Members {
		if member.Role == "primary" {
			return s.servers()[id]
		}
	}
	t.Fatalf("there is no primary: %s", out)
	return nil
}

func TestThreeMachinesOutgrowRedisAndSurviveTheLossOfOne(t *testing.T) {
	s := newSite(t)
	s.setUpStore(t)
	s.setUpCluster(t)

	steps := section(t, storeGuide, "A topic with a table")
	out := s.a.run(t, steps.Next(t, "korvet sql"))
	if !strings.Contains(out, "Rome") || !strings.Contains(out, "12.5") {
		t.Errorf("the guide's query returned %s", out)
	}

	job := s.newJob("events", s.servers()...)
	s.a.run(t, "korvet topics create events --partitions 6")
	before := job.Produce(t, 7*redisMemory)

	// The power fails while records, uploads and commits are under way. What follows does not fit in Redis either.
	lost := s.primary(t)
	value := job.Value
	failAt := job.Records + 50_000
	job.Value = func(i int) []byte {
		if i == failAt {
			lost.powerOff()
		}
		return value(i)
	}
	after := job.Produce(t, 3*redisMemory)
	job.Value = value
	t.Logf("%d records; %.0f MB/s on three machines; after the loss of %s, %.0f MB/s and a pause of %v",
		job.Records, before.MBPerSecond(), lost.name, after.MBPerSecond(), after.LongestPause)

	job.Verify(t)
	s.laptop.checkTable(t, job)
}

func TestAReplacedMachineLetsAnotherOneFail(t *testing.T) {
	s := newSite(t)
	s.setUpStore(t)
	onB := s.setUpCluster(t)
	job := s.newJob("events", s.servers()...)
	s.a.run(t, "korvet topics create events --table json --partitions 6")
	job.Produce(t, redisMemory)

	powerOn := s.c.powerOff()
	s.c.run(t, "rm -r garage data korvet.yml tls secrets c")
	powerOn()

	steps := section(t, storeGuide, "When a machine fails")
	s.c.startGarage(t)
	s.a.run(t, steps.Next(t, "--replace"))
	s.c.run(t, steps.Next(t, "until"))
	s.c.join(t, onB)
	s.c.awaitReady(t)
	s.c.await(t, "garage -c store/garage.toml layout history | tee /dev/stderr | grep 'stable state'")
	s.c.await(t, "garage -c store/garage.toml stats | tee /dev/stderr | grep -E 'resync queue length: +0$'")

	s.a.powerOff()
	job.Produce(t, redisMemory)
	job.Verify(t)
	s.laptop.checkTable(t, job)
}
