package validation

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/record/batch"
	"github.com/korvet-io/korvet/internal/redis/redisconn"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/schema/schemastore"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fixture has a validator, and another broker's store through which schemas are registered.
type fixture struct {
	*Validator
	t     *testing.T
	redis *redistest.Server
	other *schemastore.Store
	named topicconfig.Subjects
	close func() // the validator's connections
}

type noMetrics struct{}

func (noMetrics) BatchValidated(string) {}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	f := &fixture{t: t, redis: redistest.Start(t)}
	open := func() *schemastore.Store {
		options := redisconn.Options{Network: "tcp", Address: f.redis.Addr(), DialTimeout: time.Minute}
		client := must(redisconn.NewClient(options, time.Minute))
		f.close = sync.OnceFunc(client.Close)
		t.Cleanup(f.close)
		return schemastore.New(client,
			schemastore.Options{Namespace: "korvet", Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
	}
	f.other = open()
	f.Validator = New(open(), noMetrics{})
	return f
}

func avroOf(text string) schema.Definition { return schema.Definition{Format: schema.Avro, Text: text} }

// put stores an Avro schema as the version with the number of its id.
func (f *fixture) put(subject string, id int32, text string, deleted bool) {
	change := schemastore.Change{}
	change.PutEntry(schemastore.Entry{
		ID: id, GUID: avroOf(text).GUID(), Format: schema.Avro, TextSum: schemastore.TextSum(text), Fingerprint: text,
	})
	change.PutVersion(schemastore.Version{Subject: subject, Number: id, ID: id, Deleted: deleted})
	if err := f.other.Commit(f.t.Context(), must(f.other.Current(f.t.Context())), change, text); err != nil {
		f.t.Fatal(err)
	}
}

func framed(id int32, payload string) []byte {
	return append(schema.AppendID(nil, schema.ID{Number: id}), payload...)
}

func batchOf(records ...record.Record) *batch.Batch {
	var builder batch.Builder
	builder.Reset(nil, batch.BuildOptions{})
	for i := range records {
		records[i].Offset = int64(i)
		builder.Put(&records[i])
	}
	return must(batch.Parse(builder.Finish(), batch.Limits{}))
}

func (f *fixture) refused(mode topicconfig.Validation, arrived time.Time, records ...record.Record) []string {
	indexes, reasons, err := f.Check(f.t.Context(), "t", mode, f.named, batchOf(records...), arrived)
	if err != nil {
		f.t.Error(err)
	}
	for i, index := range indexes {
		reasons[i] = fmt.Sprintf("%d: %s", index, reasons[i])
	}
	return reasons
}

// reads returns how many times Redis was asked about a hash.
func (f *fixture) reads() (n int) {
	for line := range strings.Lines(f.redis.Text("INFO", "commandstats")) {
		if name, rest, _ := strings.Cut(line, ":"); strings.HasPrefix(name, "cmdstat_h") && name != "cmdstat_hello" {
			var calls int
			must(fmt.Sscanf(rest, "calls=%d", &calls))
			n += calls
		}
	}
	return n
}

func TestEachRefusedRecordHasItsReason(t *testing.T) {
	f := newFixture(t)
	f.put("t-value", 1, `"boolean"`, false)
	f.put("t-value", 2, `"string"`, false)
	f.put("t-value", 3, `"int"`, true)
	f.put("u-value", 4, `"long"`, false)
	guid := schema.AppendID(nil, schema.ID{GUID: avroOf(`"string"`).GUID()})
	records := []record.Record{
		{Value: framed(1, "\x01")},
		{Value: framed(2, "\x02a")},
		{Value: []byte("\x02a"), Headers: record.AppendHeader([]byte{2}, schema.Value.Header(), guid)},
		{Key: []byte("tombstone")},
		{Value: framed(1, "\x07")},
		{Value: framed(3, "\x00")},
		{Value: framed(4, "\x00")},
		{Value: []byte{}},
	}
	key := `3: the key must have a schema of subject "t-key", but has no schema id at the start or in a header ` +
		`(Avro or Protobuf without one needs the topic setting schema.key.subject)`
	values := []string{
		`4: the value does not match schema 1: 7 is not a boolean`,
		`5: the value has schema 3, which is no version of subject "t-value"`,
		`6: the value has schema 4, which is no version of subject "t-value"`,
		`7: the value must have a schema of subject "t-value", but has no schema id at the start or in a header ` +
			`(Avro or Protobuf without one needs the topic setting schema.value.subject)`,
	}
	for mode, want := range map[topicconfig.Validation][]string{
		topicconfig.ValidateValue: values, topicconfig.ValidateRegistered: values, topicconfig.ValidateKey: {key},
		topicconfig.ValidateBoth: append([]string{key}, values...),
	} {
		if got := f.refused(mode, time.Now(), records...); !slices.Equal(got, want) {
			t.Errorf("%s:\n got %q\nwant %q", mode, got, want)
		}
	}
}

func TestALargeBatchHasTheRefusalsOfASmallOne(t *testing.T) {
	f := newFixture(t)
	f.put("t-value", 1, `"boolean"`, false)
	for _, every := range []int{7, 2*minRange + 1, 4*minRange + 2} { // the last two hit the ends of ranges
		var want []string
		records := make([]record.Record, 4*minRange+3)
		for i := range records {
			if records[i].Value = framed(1, "\x01"); i%every == 0 {
				records[i].Value = framed(1, "\x07")
				want = append(want, fmt.Sprintf("%d: the value does not match schema 1: 7 is not a boolean", i))
			}
		}
		want = want[:min(len(want), maxRefusals)]
		if got := f.refused(topicconfig.ValidateValue, time.Now(), records...); !slices.Equal(got, want) {
			t.Errorf("got %q\nwant %q", got, want)
		}
	}
}

func TestACachedSchemaCostsNoCommandAndANewOneIsAcceptedAtOnce(t *testing.T) {
	f := newFixture(t)
	f.put("t-value", 1, `"boolean"`, false)
	arrived := time.Now() // the same for all, so that no refresh becomes due however slowly the test runs
	good, bad := record.Record{Value: framed(1, "\x01")}, record.Record{Value: framed(1, "\x02")}
	f.refused(topicconfig.ValidateValue, arrived, good)
	before := f.reads()
	for range 1000 {
		if got := f.refused(topicconfig.ValidateValue, arrived, good, bad); len(got) != 1 {
			t.Fatal(got)
		}
	}
	if after := f.reads(); after != before {
		t.Errorf("%d commands", after-before)
	}
	f.put("t-value", 2, `"null"`, false)
	if got := f.refused(topicconfig.ValidateValue, time.Now(), record.Record{Value: framed(2, "")}); len(got) > 0 {
		t.Error(got)
	}
	f.put("t-value", 1, `"boolean"`, true)
	redistest.Eventually(t, "the deleted version is refused", func() bool {
		return len(f.refused(topicconfig.ValidateValue, time.Now(), good)) > 0
	})
}

func TestUnknownIDsShareSpacedReads(t *testing.T) {
	f := newFixture(t)
	f.put("t-value", 1, `"boolean"`, false)
	began := time.Now()
	f.refused(topicconfig.ValidateValue, began, record.Record{})
	before := f.reads()
	var producers sync.WaitGroup
	for p := range int32(50) {
		producers.Go(func() {
			for i := range int32(6) {
				unknown := record.Record{Value: framed(100*(p+1)+i, "")}
				if got := f.refused(topicconfig.ValidateValue, time.Now(), unknown); len(got) != 1 {
					t.Error(got)
				}
			}
		})
	}
	producers.Wait()
	if reads := f.reads() - before; reads == 0 || reads > int(time.Since(began)/readSpacing) {
		t.Errorf("%d commands in %v", reads, time.Since(began))
	}
}

func TestAnUnreadableRegistryRefusesNoRecord(t *testing.T) {
	f := newFixture(t)
	f.refused(topicconfig.ValidateValue, time.Now(), record.Record{})
	f.close()
	b := batchOf(record.Record{Value: framed(1, "")})
	indexes, _, err := f.Check(t.Context(), "t", topicconfig.ValidateValue, f.named, b, time.Now())
	if indexes != nil || !errors.Is(err, metadata.ErrUnavailable) {
		t.Errorf("got %v, %v", indexes, err)
	}
}

func TestATwinCountsAsItsVersion(t *testing.T) {
	f := newFixture(t)
	f.put("t-value", 1, `"boolean"`, false)
	f.put("u-value", 2, `"boolean"`, false)
	state, change := must(f.other.Current(t.Context())), schemastore.Change{}
	for _, id := range []int32{1, 2} {
		twin := *state.Entry(schema.ID{Number: id})
		twin.ID, twin.TwinOf = id+10, id
		change.PutEntry(twin)
	}
	if err := f.other.Commit(t.Context(), state, change); err != nil {
		t.Fatal(err)
	}
	got := f.refused(topicconfig.Validation(schema.Value), time.Now(),
		record.Record{Value: framed(11, "\x01")}, record.Record{Value: framed(12, "\x01")})
	if len(got) != 1 || !strings.HasPrefix(got[0], "1: the value has schema 12") {
		t.Errorf("refused %q", got)
	}
}

func TestASubjectThatTheTopicNamesAcceptsRecordsWithoutAnID(t *testing.T) {
	f := newFixture(t)
	f.named.Value.Name = "words"
	f.put("words", 1, `"string"`, false)
	f.put("words", 2, `"boolean"`, true)

	got := f.refused(topicconfig.ValidateRegistered, time.Now(),
		record.Record{Value: []byte("\x02a")}, record.Record{Value: framed(1, "\x02a")}, record.Record{Value: []byte{1}})

	want := []string{`2: the value does not match subject "words": no version of the subject reads it exactly`}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}
