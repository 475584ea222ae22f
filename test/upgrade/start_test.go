package upgrade

import (
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	noBroker = "--korvet.broker.enabled=false"
	stopAll  = "stop all brokers and workers"
)

// requireFormat checks the storage format in some Redis servers.
func requireFormat(t *testing.T, want string, servers ...*redistest.Server) {
	t.Helper()
	for _, redis := range servers {
		if got := redis.Text("HGET", "korvet:meta", "format"); got != want {
			t.Fatalf("the format is %s, want %s", got, want)
		}
	}
}

// requireRefusedStart launches a process, which must fail with all the texts in its new log lines.
func requireRefusedStart(t *testing.T, b *harness.Broker, texts ...string) {
	t.Helper()
	before := len(b.Logs())
	b.Launch()
	code := b.AwaitExit()

	logs := b.Logs()[before:]
	for _, text := range texts {
		if code == 0 || !strings.Contains(logs, text) {
			t.Fatalf("the process ended with %d, want a failure with %q:\n%s", code, text, logs)
		}
	}
}

// awaitStandaloneLease waits until a worker without a broker is in the hash of leases.
func awaitStandaloneLease(t *testing.T, redis *redistest.Server, name string) {
	redistest.Eventually(t, "a lease of "+name, func() bool {
		owner := redis.Text("EVAL", "return redis.call('HGET', KEYS[1], 'owner') or ''", "1", "korvet:storage:worker")
		return strings.Contains(owner, name)
	})
}

// The releases differ in how they register: 0.1.0 has one lease for all topics, and only 0.7.0 names its format in it.
func TestAStartIsRefusedUntilOldProcessesHaveStopped(t *testing.T) {
	for format, commit := range map[string]string{"1": harness.Format1, "2": harness.Format2, "7": harness.Format7} {
		t.Run("format "+format, func(t *testing.T) {
			release := oldRelease(t, commit)
			meta, messages := redistest.Start(t), redistest.Start(t)
			options := func(binary string, args ...string) harness.Options {
				shared := []string{
					"--korvet.storage.local.redis.uri=" + messages.URI(), fastTicks, "--korvet.storage.worker.lease-duration=10s",
				}
				return harness.Options{Own: true, Binary: binary, Redis: meta, Args: slices.Concat(shared, args)}
			}
			b := harness.Start(t, options(release, noWorker))
			job := &harness.Job{Seeds: []string{b.Addr}, Topic: "orders", Partitions: 1, Value: order}
			job.Create(t)
			job.Produce(t, 1e5)

			// A broker with the same id must not replace the old one either.
			newBroker, newWorker := harness.Prepare(t, options("")), harness.Prepare(t, options("", noBroker))
			requireRefusedStart(t, newBroker, "still running: broker 0 at "+b.Addr, stopAll)
			requireRefusedStart(t, newWorker, "still running: broker 0 at "+b.Addr, stopAll)
			job.Produce(t, 1e5)

			worker := harness.Start(t, options(release, noBroker))
			awaitStandaloneLease(t, messages, "worker/")
			b.Stop()
			requireRefusedStart(t, newBroker, "still running: worker worker/", stopAll)
			requireFormat(t, format, meta, messages)

			b.Restart()
			b.Kill9()
			worker.Kill9()
			b.Upgrade()
			requireFormat(t, "8", meta, messages)
			requireRefusedStart(t, worker, "format 8 is newer than "+format)

			harness.Command(t, "upgrade", "-b", b.Addr)
			requireFormat(t, "9", meta, messages)
			job.Produce(t, 1e5)
			b.Restart() // empties the tail cache
			job.Verify(t)
		})
	}
}

func TestUpgradeWaitsForBrokersAndWorkersOfFormat8(t *testing.T) {
	old := oldRelease(t, harness.Format8)
	b := harness.Start(t, harness.Options{Own: true, Binary: old, Args: []string{noWorker}})
	worker := harness.Start(t, harness.Options{Own: true, Binary: old, Redis: b.Redis, Args: []string{noBroker}})
	await := func(want, unwanted string, flags ...string) {
		t.Helper()
		redistest.Eventually(t, "upgrade prints "+want, func() bool {
			out, _ := run(t, harness.Binary(t), append([]string{"upgrade"}, flags...)...)
			return strings.Contains(out, want) && !strings.Contains(out, unwanted)
		})
	}
	directly, asking := "--redis-uri="+b.Redis.URI(), "--bootstrap-server="+b.Addr

	awaitStandaloneLease(t, b.Redis, "format-8")
	await(b.Addr+" does not support storage format 9", "Upgraded", directly)
	b.Upgrade()
	await("worker worker/", "broker 0", asking)

	worker.Upgrade()
	awaitStandaloneLease(t, b.Redis, "format-9")
	await("from 8 to 9. Nothing was changed", "does not support", asking, "--dry-run")
	await("Upgraded the storage format from 8 to 9", "does not support", asking)
	await("already 9", "does not support", directly)
}

func TestATopicIsNotRestoredIntoAClusterOfAnOldFormat(t *testing.T) {
	in, _ := startRelease(t, harness.Format7)
	in.create("orders", "")
	in.produce("orders", "", []byte("first"))
	location := t.TempDir()
	harness.Command(t, "backup", "create", location, in.tier, "--redis-uri", in.broker.Redis.URI())
	restore := []string{"backup", "restore", location, "--topic", "orders", "--as", "restored"}

	if out := in.command(restore...); !strings.Contains(out, "start its brokers with this version") {
		t.Errorf("a restore beside the old broker: %s", out)
	}

	in.broker.Upgrade()
	harness.Command(t, append(restore, in.tier, "--redis-uri", in.broker.Redis.URI())...)
	if got := readCommitted(t, in.broker.Addr, "restored", "first"); len(got) != 1 {
		t.Errorf("the restored topic has %q", got)
	}
}
