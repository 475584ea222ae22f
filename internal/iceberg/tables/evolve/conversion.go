package evolve

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/iceberg/tables"
	"github.com/korvet-io/korvet/internal/iceberg/tables/manifest"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

// AwaitsConversion reports whether a table must become a typed one: it is raw and its topic asks for columns, or it has
// columns by older rules. The topic's version does not matter, since no setting turns a table back.
func AwaitsConversion(s *tables.State, config *topicconfig.Effective) bool {
	return (config.RemoteTypedColumns && !s.Typed()) || typedcolumns.HasOlderRules(s.Schema())
}

// convert returns the schema of a table after its conversion, and the updates of its properties.
func convert(
	ctx context.Context, t *tables.Table, s *tables.State, topic TopicSettings,
) (*iceberg.Schema, []table.Update, error) {
	how := typedcolumns.Conversion{LastID: s.Metadata().LastColumnID(), KeepsTwins: s.HasDroppedValues()}
	if s.Typed() || s.Snapshot() == 0 || !s.HasTypedColumns() {
		return typedcolumns.Convert(s.Schema(), how), nil, nil
	}

	files, err := t.Files(ctx, s)
	if err != nil {
		return nil, nil, err
	}
	how.HoldsTimes = func(c typedcolumns.Column) bool { return boundsAreTimes(files, c.ID) }

	decoding := s.Decoding.Converted(tables.TypedColumns(s.Metadata()), topic.Config.AsksForSchemas())
	properties := iceberg.Properties{tables.ConversionProperty: tables.ConversionNote(files, s, decoding)}
	if decoding.PlainJSON {
		text, _ := json.Marshal(decoding) // This type always encodes.
		properties[tables.DecodingProperty] = string(text)
	}

	schema := typedcolumns.Convert(s.Schema(), how)
	set := typedcolumns.NewSet(schema, max(how.LastID, schema.HighestFieldID()), topic.Limits)
	set.SetDecoding(decoding)
	decideTypes(ctx, t, files, set)
	set = set.Pruned(func(id int) bool { return id <= how.LastID })
	return typedcolumns.Evolve(schema, set.Columns()), []table.Update{table.NewSetPropertiesUpdate(properties)}, nil
}

// decideTypes gives the replaced columns their types from a sample of the rows, so that queries need not wait for the
// backfill to do that. A failure leaves it to the backfill, which reports any lasting cause.
func decideTypes(ctx context.Context, t *tables.Table, files *manifest.Files, set *typedcolumns.Set) {
	const sampleBytes = 2 << 20
	if !slices.ContainsFunc(set.Columns(), typedcolumns.Column.IsPending) {
		return
	}

	records, _ := t.SampleRecords(ctx, files, sampleBytes)
	set.SetFormat(typedcolumns.Format{RawValues: true}) // It adds no columns.
	_, _ = set.Fit(ctx, t.Schemas, typedcolumns.AllOf(records))
}

// boundsAreTimes reports whether the bounds of a text column begin like times in a sample of the files, apart from text
// such as "N/A". A wrong guess costs nothing but the wait of some queries, because the values decide the type.
func boundsAreTimes(files *manifest.Files, id int) (found bool) {
	for f := range files.Sample() {
		for _, bound := range f.Bounds(id) {
			switch {
			case autotype.MayBeTime(bound):
				found = true
			case !decode.MeansMissing(bound):
				return false
			}
		}
	}
	return found
}
