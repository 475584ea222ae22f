package stores

import (
	"encoding/json"
	"fmt"
	"os"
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

// setUpCluster follows the guide's section "The cluster", with a small Redis. It returns the command of a's broker.
func (s *site) setUpCluster(t *testing.T) (server string) {
	t.Helper()
	steps := section(t, storeGuide, "The cluster")

	settings := steps.Next(t, "s3://lake")
	s.a.run(t, steps.Next(t, "> secret"))
	s.distribute(t, "secret")

	server = steps.Next(t, "korvet server")
	for _, m := range s.servers() {
		m.env = append(m.env, smallRedis)
		m.write(t, "korvet.yml", m.adapt(settings))
		m.start(t, m.adapt(server))
	}
	for _, m := range s.servers() {
		m.awaitReady(t)
	}
	return server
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
	out := s.laptop.run(t, steps.Next(t, "korvet sql"))
	if !strings.Contains(out, "Rome") || !strings.Contains(out, "12.5") {
		t.Errorf("the guide's query returned %s", out)
	}

	job := s.newJob("events", s.servers()...)
	s.a.run(t, "korvet topics create events --table json --partitions 6")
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
	server := s.setUpCluster(t)
	job := s.newJob("events", s.servers()...)
	s.a.run(t, "korvet topics create events --table json --partitions 6")
	job.Produce(t, redisMemory)

	powerOn := s.c.powerOff()
	s.c.run(t, "rm -r garage .local")
	powerOn()

	steps := section(t, storeGuide, "When a machine fails")
	s.c.startGarage(t)
	s.a.run(t, steps.Next(t, "--replace"))
	s.c.run(t, steps.Next(t, "until"))
	s.c.start(t, s.c.adapt(server))
	s.c.awaitReady(t)
	s.c.await(t, "garage -c store/garage.toml layout history | tee /dev/stderr | grep 'stable state'")
	s.c.await(t, "garage -c store/garage.toml stats | tee /dev/stderr | grep -E 'resync queue length: +0$'")

	s.a.powerOff()
	job.Produce(t, redisMemory)
	job.Verify(t)
	s.laptop.checkTable(t, job)
}
