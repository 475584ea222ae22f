package production

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

func redisSays(s *redistest.Server, text string, command ...string) bool {
	reply := s.Do(command...)
	return strings.Contains(reply.String(), text)
}

func TestBrokerFollowsARedisFailover(t *testing.T) {
	t.Parallel()
	for name, failOver := range map[string]func(primary, replica *redistest.Server){
		"FAILOVER": func(primary, _ *redistest.Server) { primary.Do("FAILOVER") },
		"frozen primary": func(primary, replica *redistest.Server) {
			primary.Pause()
			replica.Do("REPLICAOF", "NO", "ONE")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			primary := redistest.Start(t, "--maxmemory", harness.RedisMaxMemory)
			replica, address := primary.Replica(), redistest.StartProxy(t, primary)
			b := harness.Start(t, harness.Options{Own: true, Redis: primary, Args: []string{"--korvet.redis.uri=" + address.URI()}})
			job := &harness.Job{Seeds: []string{b.Addr}, Topic: "events", Partitions: 6, Value: func(int) []byte { return make([]byte, 100) }}
			job.Create(t)
			job.Produce(t, 1e5)
			primary.Do("SET", "marker", "replicated")
			redistest.Eventually(t, "replication", func() bool { return redisSays(replica, "replicated", "GET", "marker") })

			failOver(primary, replica)
			redistest.Eventually(t, "the promotion", func() bool { return redisSays(replica, "role:master", "INFO", "replication") })
			address.Point(replica)
			began := time.Now()

			client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr))
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			admin, offsets := kadm.NewClient(client), kadm.Offsets{}
			offsets.AddOffset(job.Topic, 0, 7, -1)
			redistest.Eventually(t, "a commit", func() bool {
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				return admin.CommitAllOffsets(ctx, "g", offsets) == nil
			})
			(&harness.Job{Seeds: job.Seeds, Topic: "later", Partitions: 1}).Create(t)
			job.Produce(t, 1e5)
			t.Logf("committed, created a topic and produced %v after the switch", time.Since(began))
			job.Verify(t)
			if !redisSays(replica, "7 -1 ", "HGET", "korvet:broker:commit:g", "events:0") {
				t.Error("the new primary lacks the commit")
			}
		})
	}
}

// checkRedis returns the output of `korvet redis check` and whether it passed.
func checkRedis(t *testing.T, settings ...string) (string, bool) {
	out, err := exec.CommandContext(t.Context(), harness.Binary(t), append([]string{"redis", "check"}, settings...)...).CombinedOutput()
	return string(out), err == nil
}

// A cluster of one shard refuses scripts across slots, as sharded services do.
func TestTieringWorksOnAHostedRedis(t *testing.T) {
	t.Parallel()
	redis := redistest.StartCluster(t, "--maxmemory", "48mb", "--rename-command", "MEMORY", "")
	redis.Do("ACL", "SETUSER", "korvet", "on", ">secret", "~korvet:*", "+@all", "-@dangerous", "+info")
	settings := []string{
		"--korvet.redis.uri=" + strings.Replace(redistest.StartProxy(t, redis, "master_replid").URI(), "//", "//korvet@", 1),
		"--korvet.redis.password=secret", "--korvet.storage.remote.path=file://" + t.TempDir(),
	}
	b := harness.Start(t, harness.Options{Own: true, Redis: redis, Args: settings})
	job := &harness.Job{Seeds: []string{b.Addr}, Topic: "events", Partitions: 3, Value: hexValues(1000)}
	job.Create(t, "remote.storage.enable=true")
	job.Produce(t, 70e6)
	job.Verify(t)
	if out, _ := checkRedis(t, settings...); !strings.Contains(out, "reports no failure") || !strings.Contains(out, "it is a master") {
		t.Errorf("redis check:\n%s", out)
	}
}

func TestRedisCheckReportsAFailingWorker(t *testing.T) {
	t.Parallel()
	p := harness.StartProduction(t, harness.Profile{FileTier: true})
	(&harness.Job{Seeds: p.Seeds(), Topic: "events", Partitions: 1}).Create(t)
	p.Brokers[0].Stop()
	p.Redis.Do("SET", "korvet:storage:segments:{korvet:storage:local:events:0}", "not a hash")
	p.Brokers[0].Restart()
	redistest.Eventually(t, "a recorded failure", func() bool { return redisSays(p.Redis, "WRONGTYPE", "HGET", "korvet:storage:worker", "failure") })
	if out, passed := checkRedis(t, p.Settings...); passed || !strings.Contains(out, "keeps failing") {
		t.Errorf("redis check passed: %v\n%s", passed, out)
	}
}
