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

// ApplyPrefix renames the table's columns if its topic has chosen another prefix, and makes it an auto table if the topic
// asks for that. It rewrites manifests, but no data file. Any process may call it, since it changes no row. It returns
// base if that is up to date, and otherwise the newest state.
func ApplyPrefix(ctx context.Context, t *tables.Table, base *tables.State, topic TopicSettings) (*tables.State, error) {
	if !needsPrefix(base, topic) && !becomesAuto(base, topic) {
		return base, nil
	}

	var after *tables.State
	err := t.WithLatest(ctx, func(s *tables.State) (err error) {
		after = s
		if needsPrefix(s, topic) || becomesAuto(s, topic) {
			after, err = commitPrefix(ctx, t, s, topic)
		}
		return err
	})
	if err != nil {
		return base, fmt.Errorf("rename the table's columns: %w", err)
	}
	return after, nil
}

func needsPrefix(s *tables.State, topic TopicSettings) bool {
	prefix, chosen := topic.Config.ColumnPrefix()
	if !chosen || s.Deleting() || prefix == s.Names().Prefix {
		return false
	}
	return topic.Version >= s.Metadata().Properties().GetInt64(tables.PrefixVersionProperty, 0)
}

// becomesAuto ignores the topic's version, since no setting turns an auto table back.
func becomesAuto(s *tables.State, topic TopicSettings) bool {
	return topic.Config.WantsAutoTable(s.Snapshot() != 0) && !s.Deleting() && !s.Auto()
}

func commitPrefix(
	ctx context.Context, t *tables.Table, base *tables.State, topic TopicSettings,
) (*tables.State, error) {
	prefix := base.Names().Prefix
	if needsPrefix(base, topic) {
		prefix, _ = topic.Config.ColumnPrefix()
	}
	schema := typedcolumns.WithPrefix(base.Schema(), prefix)
	if becomesAuto(base, topic) {
		// The column of a dropped value's field is all that is left of it, so it cannot be merged into another.
		schema = typedcolumns.ToAuto(base.Schema(), base.Metadata().LastColumnID(), prefix, base.HasDroppedValues())
	}

	properties, outdated := renamedProperties(base.Metadata(), schema)
	version := max(topic.Version, base.Metadata().Properties().GetInt64(tables.PrefixVersionProperty, 0))
	properties[tables.PrefixVersionProperty] = strconv.FormatInt(version, 10)
	properties[tables.PrefixMark] = "korvet 0.6.0 and earlier cannot write this table's columns"
	var updates []table.Update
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
