package workertest

import (
	"context"
	"encoding/binary"
	"hash/crc32"
	"log/slog"
	"strings"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/storage/partition"
)

// Leader writes transactions to a partition as a broker does.
type Leader struct {
	*Part
	logs      *partition.Manager
	ref       partition.Ref
	layout    record.Layout
	sequences map[int64]int32
	ended     map[int64]int64
}

// Lead takes the partition over until the test ends.
func (p *Part) Lead(layout record.Layout) *Leader {
	s := partition.NewSettings(config.Defaults())
	s.Owner, s.ProduceTimeout = "1/x", 0
	logs := partition.NewManager(s, partition.Dependencies{LocalStore: p.LocalStore,
		Log: slog.New(slog.DiscardHandler)})
	p.Cleanup(func() { _ = logs.Close(context.Background()) })
	return &Leader{p, logs, partition.Ref{Topic: p.Topic.Name, ID: p.Topic.ID, Partition: p.Number}, layout,
		map[int64]int32{}, map[int64]int64{}}
}

// Send adds one batch of "key=value" records to a producer's transaction.
func (l *Leader) Send(producer int64, records ...string) {
	l.Helper()
	var builder batch.Builder
	builder.Reset(nil, batch.BuildOptions{Txn: record.Txn{ProducerID: producer, Transactional: true}})
	for i, r := range records {
		key, value, _ := strings.Cut(r, "=")
		builder.Put(&record.Record{Offset: int64(i), Timestamp: 1, Key: []byte(key), Value: []byte(value)})
	}
	const atCRC, atAttributes, atSequence = 17, 21, 53
	raw := builder.Finish()
	binary.BigEndian.PutUint32(raw[atSequence:], uint32(l.sequences[producer]))
	binary.BigEndian.PutUint32(raw[atCRC:], crc32.Checksum(raw[atAttributes:], crc32.MakeTable(crc32.Castagnoli)))
	b, err := batch.Parse(raw, batch.Limits{})
	if err != nil {
		l.Fatal(err)
	}
	l.sequences[producer] += b.Count
	done := make(chan error, 1)
	l.logs.Append(l.ref, b, partition.AppendOptions{Layout: l.layout, TxnSerial: l.ended[producer] + 1},
		func(_ partition.Appended, err error) {
			done <- err
		})
	l.appended(len(records), <-done)
}

// Commit commits a producer's transaction.
func (l *Leader) Commit(producer int64) { l.end(producer, true) }

// Abort aborts a producer's transaction.
func (l *Leader) Abort(producer int64) { l.end(producer, false) }

func (l *Leader) end(producer int64, commit bool) {
	l.ended[producer]++
	done, marker := make(chan error, 1), partition.Marker{ProducerID: producer, Commit: commit,
		Serial: l.ended[producer]}
	l.logs.WriteMarker(l.ref, marker, partition.AppendOptions{}, func(err error) { done <- err })
	l.appended(1, <-done)
}

func (l *Leader) appended(offsets int, err error) {
	if err != nil {
		l.Fatalf("append at offset %d: %v", l.Next, err)
	}
	l.Next += int64(offsets)
}
