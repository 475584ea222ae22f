package mirror_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// The target has default settings, two brokers and a remote Redis Cluster that holds a fraction of the history.
func TestHistoryLargerThanRedisIsMovedAndSurvivesTheLossOfRedis(t *testing.T) {
	parallel(t)
	target := harness.StartProduction(t, harness.Profile{
		Brokers: 2, MaxMemory: "24mb", FileTier: true, Topology: harness.Cluster, Replicas: harness.NoReplicas,
	})
	p := pair{t, start(t, "--korvet.storage.layout=batch"), connect(t, target.Brokers[0])}
	job := &harness.Job{Seeds: []string{p.from.broker.Addr}, Topic: "history", Partitions: 6, Value: func(i int) []byte {
		value := make([]byte, 2000)
		_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8), byte(i >> 16)}).Read(value) // cannot fail
		return value
	}}
	job.Create(t)
	job.Produce(t, 150e6)
	p.from.create("small", 2)
	p.from.transact("small", 2, true, false, true)
	p.from.deleteBefore("small", 0, 3)
	p.from.commit("g", "small", 25)
	move := func(args ...string) string {
		return harness.Command(t, append([]string{
			"migrate", "--keep-offsets", "-b", p.from.broker.Addr, "--to-bootstrap-server", strings.Join(target.Seeds(), ","),
		}, args...)...)
	}
	move("--run", "--stop-when-caught-up", "--topics", "small")
	move("--run", "--stop-when-caught-up", "--topics", "history", "--config", "remote.storage.enable=true")
	check(t, p.sameBounds("history"))
	tier := target.Settings[slices.IndexFunc(target.Settings, func(s string) bool { return strings.Contains(s, "remote.path") })]
	empty := redistest.Start(t).URI()
	await(t, "a backup", func() error {
		if out := harness.Command(t, "recover", "--dry-run", "--redis-uri", empty, tier); !strings.Contains(out, "small") {
			return errors.New(out)
		}
		return nil
	})

	target.LoseRedis()
	target.AwaitHalted()
	target.Recover()
	target.AwaitReady()
	out := move("--cutover", "--quiet", "0s", "--topics", "*")
	if !strings.Contains(out, fmt.Sprint(" ", job.Records, " ")) {
		t.Errorf("the cutover has not compared %d records:\n%s", job.Records, out)
	}
	p.same("small")
	p.to.awaitCommit("g", "small", 25)
	job.Seeds = target.Seeds()
	job.Verify(t)
}
