package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/test/bench/load"
)

const (
	queryPartitions = 2
	// A live table's tail, and each round of updates, has one record for this many rows of the table.
	rowsPerChange = 20
	// maxTail keeps the tail below the size at which a live table requests a copy.
	maxTail      = 100_000
	updateRounds = 3

	targetLag = "remote.storage.iceberg.target.lag.ms"
	noCopies  = "86400000"
)

var (
	queryTableKinds = []string{"copied", "live", "compacted"}
	campaignSources = []string{"search", "newsletter", "social", "partner", "direct"}
)

// queryTable is a table that the queries measure reads.
type queryTable struct {
	kind  string
	name  string // with its namespace
	rows  int
	event string // an event_id that it has
}

// fillQueryTables creates the wanted tables. No copy changes them afterwards.
func (m *measurement) fillQueryTables(ctx context.Context) ([]queryTable, error) {
	rows := m.QueryRecords
	changes := rows / rowsPerChange
	var tables []queryTable

	if slices.Contains(m.QueryTables, "copied") || slices.Contains(m.QueryTables, "live") {
		tail := min(changes, maxTail)
		event, err := m.fill(ctx, filling{topic: "clicks", policy: "delete", events: rows + tail, copiesAt: []int{rows}})
		if err != nil {
			return nil, err
		}
		tables = append(tables,
			queryTable{"copied", "korvet.clicks", rows, event}, queryTable{"live", "korvet_live.clicks", rows + tail, event})
	}

	if slices.Contains(m.QueryTables, "compacted") {
		f := filling{topic: "latest", policy: "compact", keys: rows}
		for round := range updateRounds + 1 {
			f.events = rows + round*changes
			f.copiesAt = append(f.copiesAt, f.events)
		}
		event, err := m.fill(ctx, f)
		if err != nil {
			return nil, err
		}
		tables = append(tables, queryTable{"compacted", "korvet.latest", rows, event})
	}

	return slices.DeleteFunc(tables, func(t queryTable) bool { return !slices.Contains(m.QueryTables, t.kind) }), nil
}

// filling describes a topic of the table measure's events, each with a nested object added.
type filling struct {
	topic, policy string
	events        int
	copiesAt      []int // numbers of events after which all are copied to the table
	// keys is the number of events that get a key of their own. Later events update random keys. With 0, the key is the
	// customer.
	keys int
}

// tableSettings are those of a topic that is copied only by copyNow.
func (m *measurement) tableSettings(policy string) map[string]*string {
	settings := map[string]*string{
		"remote.storage.enable": new("true"), "remote.storage.iceberg.value.format": new("auto"),
		"cleanup.policy": &policy, targetLag: new(noCopies),
	}
	maps.Copy(settings, m.system.TopicSettings())
	return settings
}

// fill creates a topic, and returns the id of the last event that was copied.
func (m *measurement) fill(ctx context.Context, f filling) (event string, err error) {
	settings := m.tableSettings(f.policy)
	if err := m.admin().CreateTopic(ctx, m.system.Address(), f.topic, queryPartitions, 1, settings); err != nil {
		return "", err
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(m.system.Address()), kgo.DefaultProduceTopic(f.topic))
	if err != nil {
		return "", err
	}
	defer client.Close()

	reader, writer := io.Pipe()
	defer reader.Close()
	go func() { writer.CloseWithError(load.WriteClicks(writer, f.events)) }()

	random := rand.New(rand.NewPCG(2, 2))
	produced := kgo.AbortingFirstErrPromise(client)
	lines := bufio.NewScanner(reader)
	for n := 0; lines.Scan(); n++ {
		record := f.record(n, lines.Bytes(), random)
		client.Produce(ctx, record, produced.Promise())
		if !slices.Contains(f.copiesAt, n+1) {
			continue
		}

		event = string(bytes.Split(record.Value, []byte(`"`))[3]) // the value of the first field
		if err := produced.Err(); err != nil {
			return "", err
		}
		if err := m.copyNow(ctx, kadm.NewClient(client), f.topic); err != nil {
			return "", fmt.Errorf("copy %s: %w", f.topic, err)
		}
	}
	return event, errors.Join(lines.Err(), produced.Err())
}

// record makes the topic's n-th record from a line of load.WriteClicks.
func (f filling) record(n int, line []byte, random *rand.Rand) *kgo.Record {
	key, value, _ := bytes.Cut(line, []byte("|"))
	if f.keys > 0 {
		if n >= f.keys {
			n = random.IntN(f.keys)
		}
		key = fmt.Appendf(nil, "key_%08d", n)
	}

	source := campaignSources[random.IntN(len(campaignSources))]
	value = fmt.Appendf(nil, `%s,"campaign":{"source":%q,"id":%d}}`, value[:len(value)-1], source, random.IntN(40))
	return &kgo.Record{Key: bytes.Clone(key), Value: value}
}

// copyNow lowers a topic's target lag until its table has every record.
func (m *measurement) copyNow(ctx context.Context, admin *kadm.Client, topic string) error {
	ctx, cancel := context.WithTimeout(ctx, tierTimeout)
	defer cancel()

	ends, err := admin.ListEndOffsets(ctx, topic)
	if err := errors.Join(err, ends.Error()); err != nil {
		return err
	}
	if err := load.AlterTopic(ctx, m.system.Address(), topic, targetLag, "1000"); err != nil {
		return err
	}

	for behind := true; behind; {
		if err := wait(ctx, 100*time.Millisecond); err != nil {
			return err
		}
		copied, err := admin.ListLatestRemoteOffsets(ctx, topic)
		if err != nil {
			return err
		}
		behind = false
		for partition, end := range ends[topic] {
			behind = behind || copied[topic][partition].Offset+1 < end.Offset
		}
	}
	return load.AlterTopic(ctx, m.system.Address(), topic, targetLag, noCopies)
}
