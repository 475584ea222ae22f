package storageformat

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/util/wait"
)

const (
	boot      = "01890a5d-ac96-774b-bcce-b302099a8057"
	nodesKey  = "korvet:broker:nodes"
	leasesKey = "korvet:storage:worker"
)

// registration returns the command with which a process registers at a time, in ms.
type registration func(nowMs int64) []string

func broker(maxFormat int) registration {
	return func(nowMs int64) []string {
		const entry = `{"id":1,"boot":%q,"host":"old","port":9092,"seen":%d,"max_format":%d}`
		return []string{"HSET", nodesKey, "1", fmt.Sprintf(entry, boot, nowMs, maxFormat)}
	}
}

func worker(name string) registration {
	return func(nowMs int64) []string {
		return []string{"HSET", leasesKey, "w:" + name, fmt.Sprint(nowMs+60_000, " 60000 ")}
	}
}

func workerOfFormat1(nowMs int64) []string {
	return []string{"HSET", leasesKey, "owner", "worker/first", "until", fmt.Sprint(nowMs + 60_000)}
}

// newStart returns a start on an installation of format 5, which waits for at most limit.
func newStart(t *testing.T, limit time.Duration) (Start, *redistest.Server) {
	redis := redistest.Start(t)
	redis.Do("HSET", "korvet:meta", "format", "5", "cluster_id", "c")
	installation := Installation{Metadata: redis.Client(), Messages: redis.Client(), Namespace: "korvet", Stale: limit}
	return Start{Installation: installation, LongestLease: limit, Log: slog.New(slog.DiscardHandler)}, redis
}

func run(t *testing.T, s Start) error {
	found, err := metadata.ReadInstallation(t.Context(), s.Metadata, s.Namespace)
	if err != nil {
		t.Fatal(err)
	}
	return s.Run(t.Context(), found)
}

// keepRegistered renews a registration until the test ends.
func keepRegistered(t *testing.T, redis *redistest.Server, r registration) {
	client := redis.Client()
	renew := func(ctx context.Context) {
		client.Do(ctx, client.B().Arbitrary(r(time.Now().UnixMilli())...).Build())
	}

	renew(t.Context())
	go func() {
		for wait.Sleep(t.Context(), 20*time.Millisecond) {
			renew(t.Context())
		}
	}()
}

func TestOnlyARunningProcessThatIsTooOldStopsAStart(t *testing.T) {
	for name, c := range map[string]struct {
		process registration
		refused string
	}{
		"a broker of format 7": {broker(7), "broker 1 at old:9092"},
		"a broker of format 8": {broker(8), ""},
		"a worker of format 1": {workerOfFormat1, "worker/first"},
		"a worker of format 2": {worker("worker/a"), "worker/a"},
		"a worker of format 7": {worker("worker/a/format-7"), "worker/a"},
		"a worker of format 8": {worker("worker/a/format-8"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, redis := newStart(t, time.Minute)
			keepRegistered(t, redis, c.process)

			err := run(t, s)
			format := redis.Text("HGET", "korvet:meta", "format")
			switch {
			case c.refused == "" && (err != nil || format != "8"):
				t.Errorf("format %s, error %v", format, err)
			case c.refused != "" && (!errors.Is(err, ErrOldRelease) || !strings.Contains(err.Error(), c.refused) || format != "5"):
				t.Errorf("format %s, error %v; want a refusal that names %s", format, err, c.refused)
			}
		})
	}
}

// The registrations are from a time when Redis's clock was an hour ahead, so they do not expire by themselves.
func TestAStartOutlastsKilledProcessesAndSupersedesTheirBrokers(t *testing.T) {
	s, redis := newStart(t, 300*time.Millisecond)
	ahead := time.Now().Add(time.Hour).UnixMilli()
	redis.Do(broker(7)(ahead)...)
	redis.Do(worker("worker/a")(ahead)...)

	err := run(t, s)
	if format := redis.Text("HGET", "korvet:meta", "format"); err != nil || format != "8" {
		t.Errorf("format %s, error %v", format, err)
	}
	if entry := redis.Text("HGET", nodesKey, "1"); strings.Contains(entry, boot) {
		t.Errorf("the old broker could go on with its entry %s", entry)
	}
}

func TestAnEmptyRedisForMessagesGetsNoMarker(t *testing.T) {
	s, _ := newStart(t, time.Minute)
	messages := redistest.Start(t)
	s.Messages = messages.Client()

	if err := run(t, s); err != nil || messages.Text("DBSIZE") != "0" {
		t.Errorf("%s keys, error %v", messages.Text("DBSIZE"), err)
	}
}
