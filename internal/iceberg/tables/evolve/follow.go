package evolve

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/schema"
)

// TopicSettings is what Follow and ApplyPrefix need to know of a table's topic.
type TopicSettings struct {
	Config  *topicconfig.Effective
	Version int64 // of the topic, so that older settings do not undo newer ones
	Limits  typedcolumns.Limits
}

// Follow brings the table's decoding and expected columns up to date with its topic's settings and the schema registry.
// Any process may call it: it adds no snapshot and needs no fence. It returns base if that is up to date, and otherwise
// the newest state.
func Follow(ctx context.Context, t *tables.Table, base *tables.State, topic TopicSettings) (*tables.State, error) {
	registry, ok := t.Schemas.(schema.Subjects)
	if !ok {
		return base, nil
	}
	updates, err := followUpdates(ctx, base, registry, topic)
	if err != nil || len(updates) == 0 {
		return base, err
	}

	after := base
	err = t.WithLatest(ctx, func(s *tables.State) error {
		after = s
		updates, err := followUpdates(ctx, s, registry, topic)
		if err != nil || len(updates) == 0 {
			return err
		}

		mark := iceberg.Properties{tables.DecodingMark: "korvet 0.5.0 and earlier cannot fill this table's columns"}
		after, err = t.Change(ctx, s, append(updates, table.NewSetPropertiesUpdate(mark)))
		return err
	})
	if err != nil {
		return base, fmt.Errorf("apply the topic's schemas to its table: %w", err)
	}
	return after, nil
}

func followUpdates(
	ctx context.Context, s *tables.State, registry schema.Subjects, topic TopicSettings,
) ([]table.Update, error) {
	if s.Deleting() {
		return nil, nil
	}

	next, err := s.Decoding.Next(ctx, registry, topic.Config, topic.Version)
	if err != nil {
		return nil, err
	}

	expected, err := expectedUpdates(ctx, s, registry, topic, next)
	return append(decodingUpdates(s, next), expected...), err
}

// expectedUpdates gives a table without rows the columns of its topic's schemas. A table that has rows gets none,
// since they would be null until its backfill.
func expectedUpdates(
	ctx context.Context, s *tables.State, registry schema.Subjects, topic TopicSettings, decoding typedcolumns.Decoding,
) ([]table.Update, error) {
	format := typedcolumns.Format(topic.Config.ColumnFormat())
	awaitsRecords := s.Snapshot() == 0 && format.AddsColumns()
	if !awaitsRecords && !typedcolumns.HasExpected(s.Schema()) {
		return nil, nil
	}

	set := s.Columns(topic.Limits)
	set.SetDecoding(decoding)
	set.SetFormat(format)
	set.Declare(topic.Config.DeclaredColumns())
	changed, err := set.Expect(ctx, registry, s.Schema())
	if changed == nil {
		return nil, err
	}

	_, updates, err := s.WithSchema(changed)
	return updates, err
}

func decodingUpdates(s *tables.State, next typedcolumns.Decoding) []table.Update {
	if next.Generation == s.Decoding.Generation {
		return nil
	}

	text, _ := json.Marshal(next) // This type always encodes.
	return []table.Update{table.NewSetPropertiesUpdate(iceberg.Properties{
		tables.DecodingProperty: string(text),
		// An engine's file has no tally that would say how its records were read.
		tables.UntypedEnginesProperty: strconv.FormatInt(s.Metadata().LastSequenceNumber(), 10),
	})}
}
