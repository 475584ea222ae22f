package caveats

import (
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/tables/commit"
	"github.com/korvet-io/korvet/internal/iceberg/tables/evolve"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/tables/merge"
	"github.com/korvet-io/korvet/internal/iceberg/tables/tabletest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

func TestColumnsHaveWarningsUntilAConversionIsDone(t *testing.T) {
	const value = `{"n":1,"at":"2026-03-01T10:00:00Z","tags":["a"]}`
	table := tabletest.NewTable(t)
	set := tabletest.State(t, table).Columns(tabletest.Limits)
	tabletest.Learn(set, value)
	added := []manifest.Added{tabletest.PutValues(t, table, 0, 0, set, value)}
	s, err := commit.Append(t.Context(), table, tabletest.State(t, table), 1, added, set.Columns()...)
	tabletest.RequireOK(t, err)

	expectWarnings := func(want ...string) {
		t.Helper()
		list, err := NewFinder().Warnings(t.Context(), Request{Table: table, State: s, Skipped: func(err error) { t.Error(err) }})
		tabletest.RequireOK(t, err)

		var got []string
		for _, n := range list {
			got = append(got, n.Column+" "+n.Reason)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the warnings are %q, want %q", got, want)
		}
	}
	expectWarnings("at times_as_text")

	settings, _ := topicconfig.New(topicconfig.Options{})
	config := settings.Effective("t", map[string]string{topicconfig.ValueFormatName: topicconfig.AutoFormat})
	s, err = evolve.ApplyPrefix(t.Context(), table, s, evolve.TopicSettings{Config: &config})
	tabletest.RequireOK(t, err)
	expectWarnings("at backfill")

	rules := tabletest.MergeRules(1 << 20)
	rules.Typed, rules.Limits = true, tabletest.Limits
	rules.Format = typedcolumns.Format(config.ColumnFormat())
	s, _, err = merge.Run(t.Context(), table, s, 1, rules)
	tabletest.RequireOK(t, err)
	expectWarnings("at text")

	rules.Reviews = true
	s, _, err = merge.Run(t.Context(), table, s, 1, rules)
	tabletest.RequireOK(t, err)
	expectWarnings()
}
