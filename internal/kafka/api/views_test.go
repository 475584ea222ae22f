package api

import (
	"context"
	"errors"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/metadata/views"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/share/deadletter"
)

type fakeViews views.Set

func (f fakeViews) Current(context.Context) (views.Set, error) { return views.Set(f), nil }

const policyViolation = "POLICY_VIOLATION"

// newViewBroker makes a broker with the plain view plain_view, and the materialized view totals with its topic.
func newViewBroker(t *testing.T) (*broker, fakeViews) {
	b := newBroker(t, nil)
	all := fakeViews{"plain_view": {Name: "plain_view"}, "totals": {Name: "totals", Materialization: &views.Materialization{}}}
	b.deps.Views = all
	b.deps.Schema, _ = topicconfig.New(topicconfig.Options{RemoteStorage: true})
	b.rebuild()

	b.conn.Caller = security.Refresher()
	topic := newTopic("totals", "materialized.view", "true", "cleanup.policy", "compact", "remote.storage.enable", "true",
		"remote.storage.iceberg.columns", "n:long")
	if got := b.createOutcome(topic); got != "OK" {
		t.Fatalf("the refresher's creation: %s", got)
	}
	b.conn.Caller = security.Caller{}
	return b, all
}

func (b *broker) deleteOutcome(topic string) string {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames = []string{topic}
	return codeName(do[*kmsg.DeleteTopicsResponse](b, req, 5).Topics[0].ErrorCode)
}

func TestOnlyTheRefresherWritesAMaterializedView(t *testing.T) {
	b, _ := newViewBroker(t)
	row := recordsOf(record.Record{Key: []byte("k"), Value: []byte("{}"), Timestamp: -1})
	more := kmsg.NewPtrCreatePartitionsRequest()
	more.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "totals", Count: 2}}

	refused := b.produce("totals", 9, row)
	if codeName(refused.ErrorCode) != policyViolation || !strings.Contains(deref(refused.ErrorMessage), "materialized view") {
		t.Errorf("a client's record: %s, %s", codeName(refused.ErrorCode), deref(refused.ErrorMessage))
	}
	if got := codeName(do[*kmsg.CreatePartitionsResponse](b, more, 3).Topics[0].ErrorCode); got != policyViolation {
		t.Errorf("more partitions: %s", got)
	}

	b.alter(kmsg.ConfigResourceTypeTopic, "totals", changes(change(opSet, deadLetterTopicSetting, "true")))
	if _, err := b.api.DeadLetterTopics(false).Find(t.Context(), "totals"); !errors.Is(err, deadletter.ErrRefused) {
		t.Errorf("as a dead-letter topic: %v", err)
	}

	b.conn.Caller = security.Refresher()
	if p := b.produce("totals", 9, row); p.ErrorCode != 0 || p.BaseOffset != 0 {
		t.Errorf("the refresher's record: %s at offset %d", codeName(p.ErrorCode), p.BaseOffset)
	}
}

func TestAMaterializedViewsTopicIsDeletedByTheRefresherOrAsAnOrphan(t *testing.T) {
	b, all := newViewBroker(t)
	if got := b.deleteOutcome("totals"); got != policyViolation {
		t.Errorf("while the view exists: %s", got)
	}
	delete(all, "totals")
	if got := b.deleteOutcome("totals"); got != "OK" {
		t.Errorf("as an orphan: %s", got)
	}

	b, _ = newViewBroker(t)
	b.conn.Caller = security.Refresher()
	if got := b.deleteOutcome("totals"); got != "OK" {
		t.Errorf("by the refresher: %s", got)
	}
}

func TestAMaterializedViewKeepsItsSettings(t *testing.T) {
	const columns = "remote.storage.iceberg.columns"
	b, _ := newViewBroker(t)
	for _, c := range []struct {
		change kmsg.IncrementalAlterConfigsRequestResourceConfig
		want   string
	}{
		{change(opSet, "materialized.view", "false"), policyViolation},
		{change(kmsg.IncrementalAlterConfigOpDelete, "materialized.view", ""), policyViolation},
		{change(kmsg.IncrementalAlterConfigOpAppend, "cleanup.policy", "delete"), policyViolation},
		{change(opSet, columns, "n:string"), policyViolation},
		{change(opSet, "retention.ms", "1"), policyViolation},
		{change(opSet, "remote.log.delete.on.disable", "true"), policyViolation},
		{change(opSet, "schema.validation", "both"), policyViolation},
		{change(opSet, "cleanup.policy", " compact"), "OK"},
		{change(kmsg.IncrementalAlterConfigOpDelete, "retention.ms", ""), "OK"},
		{change(opSet, "delete.retention.ms", "5"), "OK"},
	} {
		if got := b.alter(kmsg.ConfigResourceTypeTopic, "totals", changes(c.change)); got != c.want {
			t.Errorf("%s %s=%s: %s, want %s", c.change.Op, c.change.Name, *c.change.Value, got, c.want)
		}
	}

	want := maps.Clone(b.topics.byName["totals"].Configs)
	delete(want, "delete.retention.ms")
	replace := kmsg.NewPtrAlterConfigsRequest()
	replace.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "totals"}}
	code := do[*kmsg.AlterConfigsResponse](b, replace, 2).Resources[0].ErrorCode
	if got := b.topics.byName["totals"].Configs; code != 0 || !maps.Equal(got, want) {
		t.Errorf("after replacing all settings with none: %s, %v, want %v", codeName(code), got, want)
	}

	b.conn.Caller = security.Refresher()
	if got := b.alter(kmsg.ConfigResourceTypeTopic, "totals", changes(change(opSet, columns, "n:string"))); got != "OK" {
		t.Errorf("the refresher's change: %s", got)
	}
	if got := b.alter(kmsg.ConfigResourceTypeTopic, "t", changes(change(opSet, "materialized.view", "true"))); got == "OK" {
		t.Error("an existing topic has become a view")
	}
}

func TestTopicsAvoidTheNamesOfViews(t *testing.T) {
	b, all := newViewBroker(t)
	for name, want := range map[string]string{
		"plain_view": "INVALID_TOPIC_EXCEPTION", "Plain-View": "INVALID_TOPIC_EXCEPTION", "TOTALS": "INVALID_TOPIC_EXCEPTION",
		"totals": "TOPIC_ALREADY_EXISTS", "plain": "OK",
	} {
		if got := b.createOutcome(newTopic(name)); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	if got := b.createOutcome(newTopic("fake", "materialized.view", "TRUE")); got != policyViolation {
		t.Errorf("a client's marker: %s", got)
	}
	if _, _, err := b.api.EnsureTopic(t.Context(), "plain_view", -1, nil); !errors.Is(err, ErrTopicRefused) {
		t.Errorf("a declared topic: %v", err)
	}

	all["t"] = &views.View{Name: "t"}
	if got := b.alter(kmsg.ConfigResourceTypeTopic, "t", changes(change(opSet, "remote.storage.enable", "true"))); got != policyViolation {
		t.Errorf("a table with a view's name: %s", got)
	}
}

func TestTheRefreshersTransactionalIDsAreReserved(t *testing.T) {
	b := newBroker(t, nil)
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID = new(security.RefresherIDPrefix + "totals")

	for caller, isRefused := range map[security.Caller]bool{{}: true, security.Refresher(): false} {
		b.conn.Caller = caller
		got := codeName(do[*kmsg.InitProducerIDResponse](b, req, 4).ErrorCode)
		if (got == policyViolation) != isRefused {
			t.Errorf("%+v: %s", caller, got)
		}
	}
}
