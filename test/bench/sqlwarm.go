package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	duckdbinstall "github.com/korvet-io/korvet/internal/query/install"
)

// These comparisons of the sql measure run while records keep arriving, so that each query needs a new view of its
// live tables.

// trickleEvery is the pause between the records that arrive in each topic.
const trickleEvery = 5 * time.Millisecond

// warmDuckDB is the broker's DuckDB without the broker. It keeps running, and has no limits.
type warmDuckDB struct {
	process *exec.Cmd
	input   io.WriteCloser
	output  *bufio.Scanner
}

func startWarmDuckDB(ctx context.Context, dir string) (*warmDuckDB, error) {
	installed, err := duckdbinstall.Find(dir)
	if err != nil {
		return nil, err
	}

	d := &warmDuckDB{process: exec.CommandContext(ctx, installed.Program, "-no-init", "-batch", "-bail", "-csv")}
	d.input, err = d.process.StdinPipe()
	if err != nil {
		return nil, err
	}
	output, err := d.process.StdoutPipe()
	if err != nil {
		return nil, err
	}
	d.process.Stderr = d.process.Stdout
	d.output = bufio.NewScanner(output)
	return d, d.process.Start()
}

// query returns CSV.
func (d *warmDuckDB) query(statements string) (string, error) {
	const end = "end of the output"
	_, _ = fmt.Fprintf(d.input, "%s;\n.print %s\n", statements, end) // If DuckDB has ended, its output says why.

	var out strings.Builder
	for d.output.Scan() {
		if d.output.Text() == end {
			return out.String(), nil
		}
		out.WriteString(d.output.Text() + "\n")
	}
	return "", fmt.Errorf("DuckDB has ended: %s", out.String())
}

func (d *warmDuckDB) close() {
	_ = d.input.Close()
	_ = d.process.Wait() // A query has reported any failure.
}

// whileArriving runs work while some topics get a record every trickleEvery.
func (m *sqlMeasurement) whileArriving(ctx context.Context, records func(n int) []*kgo.Record, work func() error) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(m.system.Address()), kgo.ProducerLinger(0))
	if err != nil {
		return err
	}
	defer client.Close()

	working, finish := context.WithCancel(ctx)
	produced := make(chan error, 1)
	go func() {
		var err error
		for n := 0; err == nil && wait(working, trickleEvery) == nil; n++ {
			err = client.ProduceSync(ctx, records(n)...).FirstErr()
		}
		produced <- err
	}()

	err = work()
	finish()
	return errors.Join(err, <-produced)
}

// sqlSide is one of two ways to get the same result.
type sqlSide struct {
	metric string
	run    func() (string, error)
}

// alternate times two sides in turn, after a round that warms them. The pause keeps the broker's limit on new views of
// a table out of the times.
func (m *sqlMeasurement) alternate(ctx context.Context, sides ...sqlSide) error {
	m.progress("%-7s %s", m.name, sides[0].metric)
	for round := range 1 + m.Rounds {
		for _, side := range rotated(sides, round) {
			if err := wait(ctx, 500*time.Millisecond); err != nil {
				return err
			}
			began := time.Now()
			if _, err := side.run(); err != nil {
				return err
			}
			if round > 0 {
				m.add(side.metric, time.Since(began).Seconds()*1000)
			}
		}
	}
	return nil
}

func (m *sqlMeasurement) againstWarmDuckDB(ctx context.Context, duck *warmDuckDB) error {
	files := filepath.Join(m.broker.Dir, "data", "tier", "korvet", "clicks-*", "data", "**", "*.parquet")
	want, err := duck.query(fmt.Sprintf("CREATE VIEW clicks AS FROM read_parquet('%s', hive_partitioning = false); %s", files, groupQuery))
	if err != nil {
		return err
	}

	arriving := func(int) []*kgo.Record { return []*kgo.Record{{Topic: "clicks", Value: []byte(`{"country":"ZZ"}`)}} }
	viaAPI := func() (string, error) {
		got, err := m.viaAPI(ctx, groupQuery)
		if err == nil && !strings.HasPrefix(got, want+"ZZ,") {
			err = fmt.Errorf("the API returns %q, and DuckDB %q", got, want)
		}
		return got, err
	}
	return m.whileArriving(ctx, arriving, func() error {
		return m.alternate(ctx, sqlSide{"sql.warm.api", viaAPI},
			sqlSide{"sql.warm.duckdb", func() (string, error) { return duck.query(groupQuery) }})
	})
}

// afterUpdates compares two compacted topics with the same keys. One has had updates, and goes on getting them. The
// other gets only new keys, so its table has no deleted rows.
func (m *sqlMeasurement) afterUpdates(ctx context.Context) error {
	keys := m.SQLRecords / 10
	updated := filling{topic: "updated", policy: "compact", keys: keys}
	for round := range updateRounds + 1 {
		updated.events = keys + round*keys/rowsPerChange
		updated.copiesAt = append(updated.copiesAt, updated.events)
	}
	for _, f := range []filling{updated, {topic: "inserted", policy: "compact", keys: keys, events: keys, copiesAt: []int{keys}}} {
		if _, err := m.fill(ctx, f); err != nil {
			return err
		}
	}

	arriving := func(n int) []*kgo.Record {
		const stride = 7919 // A prime spreads the updates over the table.
		value := []byte(`{"country":"ZZ"}`)
		return []*kgo.Record{
			{Topic: "updated", Key: fmt.Appendf(nil, "key_%08d", n*stride%keys), Value: value},
			{Topic: "inserted", Key: fmt.Appendf(nil, "key_%08d", keys+n), Value: value},
		}
	}
	side := func(topic string) sqlSide {
		query := strings.Replace(groupQuery, "clicks", topic, 1)
		return sqlSide{"sql." + topic, func() (string, error) { return m.viaAPI(ctx, query) }}
	}
	return m.whileArriving(ctx, arriving, func() error { return m.alternate(ctx, side("updated"), side("inserted")) })
}
