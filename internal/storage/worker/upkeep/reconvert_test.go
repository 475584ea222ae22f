package upkeep_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/storage/worker/upkeep"
)

// unfilled counts the table's records that got no columns for a reason.
func (r *rig) unfilled(reason typedcolumns.Reason) (count int64) {
	files, _ := r.Files(r.part)
	for _, f := range files {
		count += f.Unfilled()[reason]
	}
	return count
}

func TestOnlyTheFilesThatMissedASchemaAreReconvertedWhenItComes(t *testing.T) {
	r := newNestedRig(t, fromSchemas)
	r.settings.NoMerge, r.settings.Merge.TargetBytes = true, 1
	r.prefixes[1] = schema.AppendID(nil, schema.ID{Number: 3})
	for _, r.version = range []int{0, 1, 0} {
		r.produce(1, 5)
		r.ticks(1)
	}
	r.maintain()
	if n, rewritten := r.unfilled(typedcolumns.UnknownSchema), r.done["merge"]; n != 5 || rewritten != 0 {
		t.Fatalf("%d records lack their schema, and %d files were rewritten", n, rewritten)
	}
	r.restart()
	r.settings.Merge.TargetBytes = 1000 // less than any file, so that none is merged with its neighbours
	r.Tables.Schemas.Add(t, schema.Avro, fmt.Sprintf(userSchema, "long", `,{"name":"city","type":"string"}`))
	r.maintain()
	r.expectCells()
	if n, rewritten := r.unfilled(typedcolumns.UnknownSchema), r.done["merge"]; n != 0 || rewritten != 1 {
		t.Errorf("%d records lack their schema, and %d files were rewritten", n, rewritten)
	}
}

func TestRowsGetColumnsOnceTheFormatIsCorrectedWithoutANewRecord(t *testing.T) {
	r := newNestedRig(t, map[string]string{valueFormat: "raw"})
	r.produce(1, 5)
	r.ticks(1)

	r.setFormat("schema")
	r.maintain()
	r.expectCells()
}

func TestADeleteEventWhoseSchemaComesLateRemovesItsRow(t *testing.T) {
	r := newNestedRig(t, map[string]string{
		"cleanup.policy": "compact", "remote.storage.iceberg.value.unwrap": "debezium",
	})
	r.Storage.Maintainer.(*upkeep.Maintainer).CompactRules = r.Copier(r.LocalStore).CompactRules
	p, prefix := r.part, string(schema.AppendID(nil, schema.ID{Number: 3}))
	const created, deleted = "\x02\x0e\x02c", "\x00\x02d"
	for i, event := range []string{created, created, created, deleted} {
		id := fmt.Sprintf("%d-%d", p.Now(), p.Next)
		p.Do("XADD", p.Keys.Stream, id, "key", fmt.Sprint(i%3), "value", prefix+event, "timestamp", "1")
		p.Do("HSET", p.Keys.State("T"), "last", id)
		p.Next++
	}
	p.Seal()
	r.ticks(1)
	r.expectRows(p, 1, 4)
	r.Tables.Schemas.Add(t, schema.Avro, `{"type":"record","name":"Envelope","fields":[{"name":"after","type":["null",
		{"type":"record","name":"Value","fields":[{"name":"n","type":"int"}]}]},{"name":"op","type":"string"}]}`)
	r.maintain()
	r.expectRows(p, 1, 3)
	state, _ := r.files()
	if from, to := state.Dirty(0); from != to {
		t.Errorf("offsets %d to %d are left to compact", from, to)
	}
	hasN := func(c typedcolumns.Column) bool { return c.Name == "n" }
	if set := state.Columns(r.Set.JSON); !slices.ContainsFunc(set.Columns(), hasN) {
		t.Errorf("the columns are %s", set)
	}
}
