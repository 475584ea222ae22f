package direct

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/chain"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
)

// sampleBytes bounds the memory for the records of one table.
const sampleBytes = 32 << 20

// OlderTable is a table that awaits its conversion, with the first rows of some of its files.
type OlderTable struct {
	Topic   *metadata.Topic
	Schema  *iceberg.Schema
	Records []record.Record
}

// EachOlderTable passes the tables whose columns follow older rules to do. version is that of this program.
func (s *Storage) EachOlderTable(ctx context.Context, version string, do func(OlderTable) error) error {
	entries, topics, hint, err := s.listTables(ctx, version)
	if err != nil {
		return err
	}

	for _, entry := range entries {
		i := slices.IndexFunc(topics, func(t *metadata.Topic) bool { return t.ID == entry.TopicID })
		if i < 0 {
			continue
		}

		table := s.openEntry(entry, hint)
		state, err := table.State(ctx)
		if errors.Is(err, chain.ErrNoTable) || (err == nil && !typedcolumns.HasOlderRules(state.Schema())) {
			continue
		}

		older := OlderTable{Topic: topics[i]}
		if err == nil {
			older.Schema = state.Schema()
			older.Records, err = sampleRecords(ctx, table, state)
		}
		if err != nil {
			return fmt.Errorf("read the table of %s: %w", entry.Topic, err)
		}
		if err := do(older); err != nil {
			return err
		}
	}
	return nil
}

func sampleRecords(ctx context.Context, t *tables.Table, s *tables.State) ([]record.Record, error) {
	files, err := t.Files(ctx, s)
	if err != nil {
		return nil, err
	}
	return t.SampleRecords(ctx, files, sampleBytes)
}
