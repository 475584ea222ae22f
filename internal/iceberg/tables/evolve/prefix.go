package evolve

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// ApplyPrefix renames the table's columns if its topic has chosen another prefix, or if a field needs a name of Kafka's
// columns. It also converts a table that AwaitsConversion. It rewrites manifests, but no data file. Any process may call
// it, since it changes no row. It returns base if that is up to date, and otherwise the newest state.
func ApplyPrefix(ctx context.Context, t *tables.Table, base *tables.State, topic TopicSettings) (*tables.State, error) {
	isOutdated := func(s *tables.State) bool {
		return !s.Deleting() && (AwaitsConversion(s, topic.Config) || prefixOf(s, topic) != s.Names().Prefix)
	}
	if !isOutdated(base) {
		return base, nil
	}

	var after *tables.State
	err := t.WithLatest(ctx, func(s *tables.State) (err error) {
		after = s
		if isOutdated(s) {
			after, err = commitPrefix(ctx, t, s, topic)
		}
		return err
	})
	if err != nil {
		return base, fmt.Errorf("rename the table's columns: %w", err)
	}
	return after, nil
}

// prefixOf returns the prefix that the table's fixed columns should have.
func prefixOf(s *tables.State, topic TopicSettings) string {
	prefix, chosen := topic.Config.ColumnPrefix()
	switch {
	case topic.Version < s.Metadata().Properties().GetInt64(tables.PrefixVersionProperty, 0):
		return s.Names().Prefix
	case chosen:
		return prefix
	}
	return typedcolumns.PrefixFor(s.Schema())
}

func commitPrefix(
	ctx context.Context, t *tables.Table, base *tables.State, topic TopicSettings,
) (*tables.State, error) {
	schema := base.Schema()
	var updates []table.Update
	if AwaitsConversion(base, topic.Config) {
		var err error
		schema, updates, err = convert(ctx, t, base, topic)
		if err != nil {
			return nil, err
		}
	}
	schema = typedcolumns.WithPrefix(schema, prefixOf(base, topic))

	properties, outdated := renamedProperties(base.Metadata(), schema)
	version := max(topic.Version, base.Metadata().Properties().GetInt64(tables.PrefixVersionProperty, 0))
	properties[tables.PrefixVersionProperty] = strconv.FormatInt(version, 10)
	properties[tables.PrefixMark] = "korvet 0.6.0 and earlier cannot write this table's columns"
	if len(outdated) > 0 {
		updates = append(updates, table.NewRemovePropertiesUpdate(outdated))
	}
	updates = append(updates, table.NewSetPropertiesUpdate(properties))

	return commit.MoveNames(ctx, t, base, base.Fence, schema, updates)
}

// renamedProperties moves the properties that name a column, such as write.metadata.metrics.column.offset, to its name
// in a new schema. Engines would otherwise write files without the bounds of offsets.
func renamedProperties(m table.Metadata, schema *iceberg.Schema) (moved iceberg.Properties, outdated []string) {
	const separator = ".column."
	moved = iceberg.Properties{}
	for name, value := range m.Properties() {
		setting, column, _ := strings.Cut(name, separator)
		field, namesColumn := m.CurrentSchema().FindFieldByName(column)
		if !namesColumn || !strings.HasPrefix(name, "write.") {
			continue
		}

		if renamed, _ := schema.FindColumnName(field.ID); renamed != column {
			moved[setting+separator+renamed] = value
			outdated = append(outdated, name)
		}
	}
	return moved, outdated
}
