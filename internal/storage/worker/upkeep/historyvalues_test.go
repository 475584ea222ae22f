package upkeep_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/config"
	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/storage/partition"
	"github.com/korvet-io/korvet/internal/storage/remote"
	"github.com/korvet-io/korvet/internal/storage/worker/tiertest"
)

func newDroppingRig(t *testing.T) *nestedRig {
	return newNestedRig(t, map[string]string{
		"retention.ms": "1", tableRetention: "-1", valueFormat: "schema", topicconfig.HistoryValues: topicconfig.DropValues,
	})
}

// addHistory produces five records, and maintains the table once they have left the log.
func (r *nestedRig) addHistory() {
	r.produce(1, 5)
	redistest.Eventually(r, "the records expire", func() bool {
		r.ticks(1)
		return r.part.Status().LogStart == r.part.Next
	})
	r.maintain()
}

func (r *nestedRig) expectDropped(want int) {
	r.Helper()
	r.expectCells()

	dropped := 0
	for _, row := range r.Rows(r.part) {
		if len(row.Value) == 0 {
			dropped++
		}
	}
	if dropped != want {
		r.Fatalf("%d rows have no value, want %d", dropped, want)
	}
}

func TestRowsWithoutValuesKeepTheirCellsThroughChangesOfSchemaAndFormat(t *testing.T) {
	r := newDroppingRig(t)
	r.settings.Merge.MinFiles = 2
	r.addHistory()
	r.expectDropped(5)

	r.version = 1
	r.addHistory()
	r.expectDropped(10)

	r.configure(topicconfig.HistoryValues, "")
	for _, format := range []string{"raw", "json", "schema"} {
		r.configure(valueFormat, format)
		r.addHistory()
		r.expectDropped(10)
	}

	r.configure(topicconfig.HistoryValues, topicconfig.DropValues)
	r.maintain()
	r.expectDropped(25)
}

func TestASecondRecordTypeKeepsItsValuesAndIsRewrittenOnce(t *testing.T) {
	r := newDroppingRig(t)
	r.addHistory()
	other := strings.Replace(fmt.Sprintf(userSchema, "int", ""), `"R"`, `"Other"`, 1)
	r.prefixes[0] = r.Tables.Schemas.Add(t, schema.Avro, other)
	r.addHistory()

	r.restart()
	r.maintain()
	r.expectDropped(5)
	if r.done["merge"] != 2 {
		t.Errorf("%d files were rewritten", r.done["merge"])
	}
}

func TestABrokerWhoseRedisHasForgottenTheLogStartServesNoRowWithoutItsValue(t *testing.T) {
	r := newDroppingRig(t)
	r.addHistory()
	r.configure("retention.ms", "-1")
	r.deleteRecords(r.part, 0)

	reader := remote.NewReader(tiertest.Tier(r, r.Root, r.Tables, r.Plain), remote.NewReaderSettings(config.Defaults()), nil)
	ref := partition.Ref{Topic: "t", ID: r.part.Topic.ID}
	_, err := reader.Read(r.Context(), ref, partition.RemoteRead{End: 5}, func(served *record.Record, _ int64) bool {
		t.Errorf("offset %d is served", served.Offset)
		return true
	})
	if !errors.Is(err, partition.ErrRemote) {
		t.Errorf("the read gives %v", err)
	}

	r.maintain()
	r.expectStarts(0, 5)
}

func TestSettingsThatAreOlderThanTheTablesDropNoValue(t *testing.T) {
	r := newDroppingRig(t)
	forgetful := *r.part.Topic
	r.configure(topicconfig.HistoryValues, topicconfig.KeepValues)
	r.addHistory()

	*r.part.Topic = forgetful
	r.Tick()
	r.Tick()
	r.expectDropped(0)
}
