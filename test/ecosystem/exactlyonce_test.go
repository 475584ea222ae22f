package ecosystem_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/harness"
)

func TestKafkaStreamsCountsExactlyOnceThroughKills(t *testing.T) {
	if testing.Short() {
		t.Skip("starts three brokers and JVMs")
	}
	t.Parallel()
	cluster := harness.StartProduction(t, harness.Profile{Brokers: 3, FileTier: true})
	w := newWordCount(worldOf(t, cluster.Brokers[0]), "remote.storage.enable=true", "remote.storage.iceberg.target.lag.ms=1000")
	const exactlyOnce = "-Dprocessing.guarantee=exactly_once_v2"
	app := w.run(filepath.Join(t.TempDir(), "first"), exactlyOnce)
	for _, b := range cluster.Brokers {
		w.awaitOpenTransaction()
		b.Kill9()
		b.Restart()
	}
	w.killInTransaction(app)
	w.run(filepath.Join(t.TempDir(), "second"), exactlyOnce)
	w.write(scaled(500))
	w.awaitCommitted(w.app, w.input)
	w.checkCommitted()
	w.checkTable()
}

// The broker cannot know that this Redis loses nothing, so it interrupts the transaction.
func TestKafkaStreamsCountsExactlyOnceThroughACrashOfRedis(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a JVM")
	}
	t.Parallel()
	b := harness.Start(t, harness.Options{Own: true})
	w := newWordCount(worldOf(t, b))
	w.run(filepath.Join(t.TempDir(), "state"), "-Dprocessing.guarantee=exactly_once_v2")
	w.awaitOpenTransaction()
	b.Redis.Restart()

	w.write(scaled(100))
	w.awaitCommitted(w.app, w.input)
	w.checkCommitted()
	if b.Metric("korvet_transaction_interruptions_total") == 0 {
		t.Error("no transaction was interrupted")
	}
}

// With its small batches and a transaction timeout of 10 s, Streams cannot wait for uploads.
func TestKafkaStreamsCountsExactlyOnceOnSharedTopics(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a JVM")
	}
	t.Parallel()
	b := harness.StartProduction(t, harness.Profile{FileTier: true, Args: []string{"--korvet.storage.layout=shared"}}).Brokers[0]
	w := newWordCount(worldOf(t, b))
	w.padding = strings.Repeat("x", 1000)
	w.write(scaled(1500))
	w.run(filepath.Join(t.TempDir(), "state"), "-Dprocessing.guarantee=exactly_once_v2")
	w.awaitCommitted(w.app, w.input)
	w.checkCommitted()
}

// hasOpenTransaction reports whether a topic has records of an undecided transaction.
func (w *world) hasOpenTransaction(topic string) bool {
	described, _ := w.admin.DescribeTransactions(w.context()) // after a failure the caller asks again
	for _, d := range described {
		if d.State == "Ongoing" && len(d.Topics[topic]) > 0 {
			return true
		}
	}
	return false
}

func (w *wordCount) awaitOpenTransaction() {
	w.await("an open transaction", func() error {
		if w.write(scaled(3)); !w.hasOpenTransaction(w.output) {
			return errors.New("there is none")
		}
		return nil
	})
}

// killInTransaction freezes the application until it is caught with uncommitted output, and kills it then.
func (w *wordCount) killInTransaction(app *child) {
	for caught := false; !caught; caught = w.hasOpenTransaction(w.output) {
		app.signal(syscall.SIGCONT)
		w.awaitOpenTransaction()
		app.signal(syscall.SIGSTOP)
	}
	app.kill()
}

func (w *wordCount) checkCommitted() {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(w.broker.Addr), kgo.ConsumeTopics(w.output), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		w.t.Fatal(err)
	}
	defer consumer.Close()
	var records []*kgo.Record
	for len(records) < w.updates {
		fetches := consumer.PollFetches(w.context())
		if err := fetches.Err(); err != nil {
			w.t.Fatalf("after %d of %d updates: %v", len(records), w.updates, err)
		}
		records = append(records, fetches.Records()...)
	}
	w.compare(records)
}

// checkTable waits until DuckDB finds one row for every update of every word.
func (w *wordCount) checkTable() {
	engines, err := exec.Command("bash", "../readers/install.sh", "engines").Output()
	if err != nil {
		w.t.Fatalf("install DuckDB: %v", err)
	}
	python := filepath.Join(strings.TrimSpace(string(engines)), "python/bin/python")
	query := `SELECT decode(key) AS word, count(*) AS updates, max(decode(value)::INT) AS count FROM korvet.korvet."` + w.output + `" GROUP BY 1`
	w.await("the table to have all updates", func() error {
		if _, body := w.broker.Get("/iceberg/v1/namespaces/korvet/tables/" + w.output); !strings.Contains(body, fmt.Sprintf(`"total-records":"%d"`, w.updates)) {
			return fmt.Errorf("no snapshot with %d rows: %.2000s", w.updates, body)
		}
		return nil
	})
	cmd := exec.Command(python, "-B", "../readers/python/query.py", w.broker.URL("/iceberg"), query)
	cmd.Stderr = w.t.Output()
	out, err := cmd.Output()
	var rows []struct {
		Word           string
		Updates, Count int
	}
	if err != nil || json.Unmarshal(out, &rows) != nil || len(rows) != len(w.counts) {
		w.t.Fatalf("want %d words, got %v: %s", len(w.counts), err, out)
	}
	for _, r := range rows {
		if want := w.counts[r.Word]; r.Count != want || r.Updates != want {
			w.t.Errorf("the table has %+v, want %d", r, want)
		}
	}
}
