package app

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

func TestUnusableRemotePathPreventsStartup(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{"file://" + file, "file://" + file + "/below", "file:///proc", "file:///proc/below"} {
		c := load(t, "--korvet.storage.remote.path="+path)
		b, err := Start(t.Context(), Options{Config: c, Version: "test", Log: slog.New(slog.DiscardHandler)})
		if err == nil {
			b.Stop()
		}
		if err == nil || !strings.HasPrefix(err.Error(), "korvet.storage.remote.path="+path+": ") ||
			!strings.Contains(err.Error(), "choose one that this user can create") ||
			strings.Contains(err.Error(), "unfinished") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestRemoteDirectoryIsCreatedAndGetsOnlyItsLabel(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "b")
	redis := redistest.Start(t)
	start(t, load(t, "--korvet.redis.uri="+redis.URI(), "--korvet.storage.remote.path=file://"+dir))
	label := filepath.Join(dir, "korvet", "_cluster", redis.Text("HGET", "korvet:meta", "cluster_id"))
	redistest.Eventually(t, "the label", func() bool { return redis.Text("HEXISTS", "korvet:meta", "store_label") == "1" })

	for _, only := range []string{label, filepath.Dir(label), filepath.Join(dir, "korvet")} {
		entries, err := os.ReadDir(filepath.Dir(only))
		if err != nil || len(entries) != 1 || entries[0].Name() != filepath.Base(only) {
			t.Errorf("%v, %v; want only %s", entries, err, only)
		}
	}
}

func TestStoreThatRefusesAccessPreventsStartup(t *testing.T) {
	for code, settings := range map[string]string{
		"403 AccessDenied": "s3.access-key-id", "404 NoSuchBucket": "create it, or correct",
		"301 PermanentRedirect": "s3.region", "405 MethodNotAllowed": "remote.s3.endpoint",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			status, word, _ := strings.Cut(code, " ")
			number, _ := strconv.Atoi(status)
			w.WriteHeader(number)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", word)
		}))
		c := load(t, "--korvet.storage.remote.path=s3://bucket/prefix",
			"--korvet.storage.remote.s3.endpoint="+server.URL,
			"--korvet.storage.remote.s3.path-style-access=true", "--korvet.storage.remote.s3.access-key-id=a",
			"--korvet.storage.remote.s3.secret-access-key=b")
		b, err := Start(t.Context(), Options{Config: c, Version: "test", Log: slog.New(slog.DiscardHandler)})
		if err == nil {
			b.Stop()
		}
		if err == nil || !strings.HasPrefix(err.Error(), "korvet.storage.remote.path=s3://bucket/prefix: ") ||
			!strings.Contains(err.Error(), settings) {
			t.Errorf("%s: %v", code, err)
		}
		server.Close()
	}
}

func TestBrokerThatWaitsForTheStoreIsGivenNoPartitions(t *testing.T) {
	uri := "--korvet.redis.uri=" + redistest.Start(t).URI()
	running := start(t, load(t, uri, "--korvet.broker.id=1"))
	c := load(t, uri, "--korvet.broker.id=2", "--korvet.storage.remote.path=s3://bucket/prefix",
		"--korvet.storage.remote.failover-max-wait=60000", "--korvet.storage.remote.s3.endpoint=http://127.0.0.1:1",
		"--korvet.storage.remote.s3.path-style-access=true", "--korvet.storage.remote.s3.access-key-id=a",
		"--korvet.storage.remote.s3.secret-access-key=b")
	waiting, err := Start(t.Context(), Options{Config: c, Version: "test", Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(waiting.Stop)
	eventually(t, "the second broker to reach Redis", func() bool { return waiting.current() != nil })
	for _, b := range []*Broker{waiting, running} {
		if err := b.current().store.Heartbeat(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if nodes := running.current().store.Cluster.Nodes(); len(nodes) != 1 || nodes[0].ID != 1 {
		t.Errorf("partitions are placed on %+v, want broker 1 alone", nodes)
	}
}

// An unavailable store does not prevent startup on a Redis that was compared with it, but it is reported immediately.
func TestUnavailableStoreDoesNotPreventStartup(t *testing.T) {
	redis, log := redistest.Start(t), &logText{}
	earlier := start(t, load(t, "--korvet.redis.uri="+redis.URI()))
	timeline, err := earlier.current().proof().Timeline(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	earlier.Stop()
	redis.Do("SET", "korvet:storage:compared", timeline)

	c := load(t, "--korvet.redis.uri="+redis.URI(), "--korvet.storage.remote.path=s3://bucket/prefix",
		"--korvet.storage.remote.s3.endpoint=http://127.0.0.1:1",
		"--korvet.storage.remote.s3.path-style-access=true", "--korvet.storage.remote.s3.access-key-id=a",
		"--korvet.storage.remote.s3.secret-access-key=b")
	b := startLogging(t, c, slog.NewTextHandler(log, nil))
	redistest.Eventually(t, "the broker to be ready all the same", func() bool { return len(b.health.notReady()) == 0 })
	redistest.Eventually(t, "a line about the store", func() bool {
		return log.count("the object store is unavailable") == 1
	})
	if notes := b.health.notes(); len(notes) != 1 {
		t.Errorf("/readyz has %q", notes)
	}
	if log.count("secret-access-key") > 0 {
		t.Error("the log holds the secret key")
	}
}

// An empty Redis may have lost its data, so the broker waits until the store can be checked for tables.
func TestAnEmptyRedisWaitsForTheStore(t *testing.T) {
	redis, log := redistest.Start(t), &logText{}
	var recoveries atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !recoveries.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Query().Has("list-type"):
			fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
		default:
			w.WriteHeader(http.StatusNotFound)
			fmt.Fprint(w, "<Error><Code>NoSuchKey</Code></Error>")
		}
	}))
	t.Cleanup(server.Close)
	c := load(t, "--korvet.redis.uri="+redis.URI(), "--korvet.storage.remote.path=s3://bucket/prefix",
		"--korvet.storage.remote.s3.endpoint="+server.URL,
		"--korvet.storage.remote.s3.max-attempts=1",
		"--korvet.storage.remote.s3.path-style-access=true", "--korvet.storage.remote.s3.access-key-id=a",
		"--korvet.storage.remote.s3.secret-access-key=b")
	b, err := Start(t.Context(), Options{Config: c, Version: "test", Log: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Stop)
	redistest.Eventually(t, "a line about the store", func() bool {
		return log.count("Redis is empty, and the object store") == 1
	})
	size := redis.Do("DBSIZE")
	keys, err := size.AsInt64()
	if why := strings.Join(b.health.notReady(), "\n"); !strings.Contains(why, "tables to recover") || err != nil || keys != 0 {
		t.Errorf("it is not ready because of %q, and Redis has %d keys, %v", why, keys, err)
	}
	recoveries.Store(true)
	redistest.Eventually(t, "the broker to be ready", func() bool { return len(b.health.notReady()) == 0 })
	redistest.Eventually(t, "the note about the store to clear", func() bool { return len(b.health.notes()) == 0 })
}

// countingObserver counts the requests that are reported to the metrics.
type countingObserver struct{ requests int }

func (s *countingObserver) StoreRequest(string, int64, time.Duration, string) { s.requests++ }

func TestStoreFailureAndRecoveryAreLoggedOnceEach(t *testing.T) {
	log, metrics := &logText{}, &countingObserver{}
	w := &storeWatch{limit: rate.NewLimiter(rate.Every(repeatWindow), loggedOutages),
		Observer: metrics, failing: new(atomic.Bool), log: slog.New(slog.NewTextHandler(log, nil))}
	for _, kind := range []string{
		"", "not_found", "failed", "timeout", "canceled", "denied", "exists", "", "short", "canceled", "",
	} {
		w.StoreRequest("read", 1, 0, kind)
	}
	if fails, recoveries := log.count("is failing:"), log.count("is available again"); fails != 1 || recoveries != 1 ||
		metrics.requests != 11 {
		t.Errorf("%d and %d lines, %d requests", fails, recoveries, metrics.requests)
	}
	for range 3 { // a full store still serves reads
		w.StoreRequest("write", 1, 0, "full")
		w.StoreRequest("size", 1, 0, "not_found")
		w.StoreRequest("read", 1, 0, "")
	}
	if fails, recoveries := log.count("is failing:"), log.count("is available again"); fails != 2 || recoveries != 1 {
		t.Errorf("a full store: %d and %d lines", fails, recoveries)
	}
	if w.StoreRequest("write", 1, 0, ""); log.count("is available again") != 2 {
		t.Error("the recovery of writes was not logged")
	}
}
