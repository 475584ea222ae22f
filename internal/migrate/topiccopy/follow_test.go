package topiccopy_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/topiccopy"
)

func TestASourceThatIsWrittenIsFollowedUntilTheCutover(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 2)
	w.fill("orders", 2, 100)
	follower, err := topiccopy.Open(t.Context(), w.options(w.client, "orders", "copy", 3))
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- follower.Copy(t.Context(), true) }()
	for range 5 {
		w.fill("orders", 2, 50)
	}
	cluster := migrate.NewCluster(w.client)
	for behind := int64(1); behind > 0; {
		status, err := topiccopy.ReadStatus(t.Context(), cluster, cluster, "copy")
		if err != nil {
			t.Fatal(err)
		}
		behind = status.Copied[0].Behind + status.Copied[1].Behind
	}
	m, err := topiccopy.Open(t.Context(), w.options(w.client, "orders", "copy", 0))
	if err != nil {
		t.Fatal(err)
	}
	written := make(chan bool)
	options := migrate.CutoverOptions{
		Quiet: time.Millisecond, Ready: func() { w.fill("orders", 2, 20); close(written) }, Timeout: waitTimeout,
	}
	if _, err := m.Cutover(t.Context(), options); err != nil {
		t.Fatal(err)
	}
	<-written
	if err := <-ended; !errors.Is(err, topiccopy.ErrTakenOver) {
		t.Errorf("the follower: %v", err)
	}
	w.same("orders", "copy")
	if err := w.run(t.Context(), w.client, "orders", "copy", 0); !errors.Is(err, migrate.ErrCutOver) {
		t.Errorf("a run after the cutover: %v", err)
	}
	w.fill("copy", 3, 10) // producers continue on the target
	if checked, err := topiccopy.Verify(t.Context(), cluster, cluster, "copy"); err != nil {
		t.Errorf("verify after the cutover: %v, %+v", err, checked)
	}
}

func TestACutoverStopsWhileTheSourceIsWritten(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 1)
	w.fill("orders", 1, 10)
	m, err := topiccopy.Open(t.Context(), w.options(w.client, "orders", "copy", 0))
	if err != nil {
		t.Fatal(err)
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			default:
				w.client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("more")})
			}
		}
	}()
	const quiet = 3 * time.Second // longer than the producer pauses on a busy machine
	_, err = m.Cutover(t.Context(), migrate.CutoverOptions{Quiet: quiet})
	close(stop)
	<-stopped
	if err == nil || !strings.Contains(err.Error(), "still written to") {
		t.Errorf("cutover: %v", err)
	}
	w.cutover("orders", "copy")
	w.same("orders", "copy")
}

func TestLargeRecordsAreCompressedOrReported(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 1, "max.message.bytes", "900000")
	compressible := bytes.Repeat([]byte("soft "), 30_000)
	random := make([]byte, 60_000)
	for i := range random {
		random[i] = byte(w.rnd.Uint32())
	}
	w.produce("orders", compressible)
	o := w.options(w.client, "orders", "copy", 0)
	limit := "50000"
	o.Configs = map[string]*string{"max.message.bytes": &limit}
	plan, err := topiccopy.MakePlan(t.Context(), o, true)
	if err != nil || len(plan.Problems) != 0 || plan.From[0].Records != 1 ||
		fmt.Sprint(plan.Changed) != "[max.message.bytes]" {
		t.Fatalf("plan: %v, %+v", err, plan)
	}
	m, err := topiccopy.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if err := m.Copy(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	w.same("orders", "copy")
	w.produce("orders", random)
	if err := m.Copy(t.Context(), false); err == nil || !strings.Contains(err.Error(), "max.message.bytes") {
		t.Errorf("a record that does not fit: %v", err)
	}
	if plan, err := topiccopy.MakePlan(t.Context(), o, true); err != nil || len(plan.Problems) != 1 ||
		!strings.Contains(plan.Problems[0], "orders-0 offset 1") {
		t.Errorf("plan: %v, %+v", err, plan)
	}
}

func (w *fixture) produce(topic string, value []byte) {
	w.t.Helper()
	if err := w.client.ProduceSync(w.t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
		w.t.Fatal(err)
	}
}

func TestLogAppendTimeTargetNeedsExplicitOption(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 1, "message.timestamp.type", "LogAppendTime")
	w.produce("orders", []byte("one"))
	o := w.options(w.client, "orders", "copy", 0)
	if _, err := topiccopy.Open(t.Context(), o); err == nil || !strings.Contains(err.Error(), "LogAppendTime") {
		t.Errorf("refused: %v", err)
	}
	o.AppendTime = true
	m, err := topiccopy.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.Cutover(t.Context(), migrate.CutoverOptions{
		Quiet: time.Millisecond, Timeout: waitTimeout,
	}); err != nil {
		t.Error(err)
	}
}

func TestTheHeaderOfAppendTimesIsNotAddedTwice(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 1, "log.append.timestamp.header", "true")
	w.produce("orders", []byte("one"))
	o := w.options(w.client, "orders", "copy", 0)
	if _, err := topiccopy.Open(t.Context(), o); err == nil || !strings.Contains(err.Error(), "twice") {
		t.Errorf("refused: %v", err)
	}
	no := "false"
	o.Target, o.Configs = "copy2", map[string]*string{"log.append.timestamp.header": &no}
	m, err := topiccopy.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.Cutover(t.Context(), migrate.CutoverOptions{
		Quiet: time.Millisecond, Timeout: waitTimeout,
	}); err != nil {
		t.Error(err)
	}
}

func TestVerifyDetectsMissingRecords(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 1)
	w.fill("orders", 1, 50)
	if err := w.run(t.Context(), w.client, "orders", "copy", 0); err != nil {
		t.Fatal(err)
	}
	cluster := migrate.NewCluster(w.client)
	w.delete("orders", 0, 3) // missing from the source is not an error
	checked, err := topiccopy.Verify(t.Context(), cluster, cluster, "copy")
	if err != nil || checked[0].Records != 49 || checked[0].SourceGone != 1 {
		t.Errorf("with a hole in the source: %v, %+v", err, checked)
	}
	w.delete("copy", 0, 7)
	if _, err := topiccopy.Verify(t.Context(), cluster, cluster, "copy"); err == nil ||
		!strings.Contains(err.Error(), "copy-0 offset 7, which is missing") {
		t.Errorf("with a hole in the target: %v", err)
	}
}

func TestGapAtLogEndDoesNotBlockTheCopy(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 1)
	w.fill("orders", 1, 20)
	w.delete("orders", 0, -1)
	if err := w.run(t.Context(), w.client, "orders", "copy", 0); err != nil {
		t.Fatal(err)
	}
	cluster := migrate.NewCluster(w.client)
	if checked, err := topiccopy.Verify(t.Context(), cluster, cluster, "copy"); err != nil || checked[0].Records != 19 {
		t.Errorf("verify: %v, %+v", err, checked)
	}
}

func TestInvalidTargetSettingsAreReported(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 2)
	o := w.options(w.client, "orders", "copy", 0)
	wrong := "12"
	o.Configs = map[string]*string{"segment.bytes": &wrong}
	plan, err := topiccopy.MakePlan(t.Context(), o, false)
	if err != nil || len(plan.Problems) != 1 || !strings.Contains(plan.Problems[0], "must be at least") {
		t.Errorf("plan: %v, %+v", err, plan)
	}
	m, err := topiccopy.Open(t.Context(), o)
	if err == nil {
		err = m.Copy(t.Context(), false)
	}
	if err == nil || !strings.Contains(err.Error(), "must be at least") {
		t.Errorf("copy: %v", err)
	}
	w.wantNoTopic(topiccopy.JournalName("copy"))
}

// A run that dies between creating the journal and the target leaves a journal without a target.
func TestARunThatCannotCreateTheTargetLeavesNoJournal(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 2)
	w.create(topiccopy.JournalName("copy"), 1)
	o := w.options(w.client, "orders", "copy", 3)
	wrong := "12"
	o.Configs = map[string]*string{"segment.bytes": &wrong}
	if _, err := topiccopy.Open(t.Context(), o); err == nil || !strings.Contains(err.Error(), "must be at least") {
		t.Errorf("copy: %v", err)
	}
	w.wantNoTopic(topiccopy.JournalName("copy"))
	if err := w.run(t.Context(), w.client, "orders", "copy", 4); err != nil {
		t.Errorf("with other settings: %v", err)
	}
}

// wantNoTopic fails if a topic exists.
func (w *fixture) wantNoTopic(topic string) {
	w.t.Helper()
	topics, err := w.admin.ListTopicsWithInternal(w.t.Context())
	if err != nil || topics.Has(topic) {
		w.t.Errorf("topic %s exists, or listing failed: %v", topic, err)
	}
}

func TestMissingSourceIsReported(t *testing.T) {
	w := newFixture(t)
	o := w.options(w.client, "nosuch", "copy", 0)
	o.From.Name = "here:9092"
	const want = "topic nosuch does not exist at here:9092"
	if _, err := topiccopy.Open(t.Context(), o); err == nil || err.Error() != want {
		t.Errorf("open: %v", err)
	}
	if _, err := topiccopy.MakePlan(t.Context(), o, false); err == nil || err.Error() != want {
		t.Errorf("plan: %v", err)
	}
	w.wantNoTopic(topiccopy.JournalName("copy"))
}

func TestATopicWithADictionaryGetsAnyOtherCodec(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 1, "storage.compression.type", "zstd")
	w.fill("orders", 1, 10)
	codec := "lz4"
	o := w.options(w.client, "orders", "copy", 0)
	o.Configs = map[string]*string{"storage.compression.type": &codec}
	if plan, err := topiccopy.MakePlan(t.Context(), o, false); err != nil || len(plan.Problems) != 0 {
		t.Errorf("plan: %v, %+v", err, plan)
	}
	m, err := topiccopy.Open(t.Context(), o)
	if err == nil {
		err = m.Copy(t.Context(), false)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.same("orders", "copy")
}

func TestPlanWithoutReadingEstimatesBytes(t *testing.T) {
	w := newFixture(t)
	w.create("orders", 1)
	w.produce("orders", []byte("value"))
	plan, err := topiccopy.MakePlan(t.Context(), w.options(w.client, "orders", "copy", 0), false)
	if err != nil || plan.From[0].Records != 1 || plan.From[0].Bytes <= 0 {
		t.Errorf("plan: %v, %+v", err, plan)
	}
}

func TestACutoverRefusesKeysWhoseTombstonesWereMissed(t *testing.T) {
	w := newFixture(t)
	w.create("users", 1, "cleanup.policy", "compact", "min.compaction.lag.ms", "86400000")
	put := func(keys ...string) {
		for _, key := range keys {
			r := &kgo.Record{Topic: "users", Key: []byte(key), Value: []byte("v")}
			if err := w.client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	put("changed", "deleted", "kept")
	if err := w.run(t.Context(), w.client, "users", "copy", 0); err != nil {
		t.Fatal(err)
	}
	put("changed")
	w.delete("users", 0, 1) // as compaction would
	w.delete("users", 0, 0)
	m, err := topiccopy.Open(t.Context(), w.options(w.client, "users", "copy", 0))
	if err == nil {
		_, err = m.Cutover(t.Context(), migrate.CutoverOptions{Quiet: time.Millisecond, Timeout: waitTimeout})
	}
	if err == nil || !strings.Contains(err.Error(), "copy keeps 1 key that users has deleted") {
		t.Errorf("the cutover: %v", err)
	}
}
