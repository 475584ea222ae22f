package schemastore

import (
	"reflect"
	"testing"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/schema"
)

func TestTheArchiveKeepsContractsAndTwins(t *testing.T) {
	t.Parallel()
	archive := newArchive(t)()
	s := open(t, redistest.Start(t), archive)
	const text = `"int"`
	first := Entry{ID: 1, Format: schema.Avro, TextSum: TextSum(text), Form: Form{Canonical: "c"}, Contract: schema.Contract{
		Metadata: &schema.Metadata{Properties: map[string]string{"owner": "me"}},
		RuleSet:  &schema.RuleSet{DomainRules: []schema.Rule{{Name: "hide", Type: "ENCRYPT"}}},
	}}
	twin := first
	twin.ID, twin.TwinOf = 2, 1
	change := Change{}
	change.PutEntry(first)
	change.PutEntry(twin)
	change.PutVersion(Version{Subject: "s", Number: 1, ID: 1})
	if err := s.Commit(t.Context(), must(s.Current(t.Context())), change, text); err != nil {
		t.Fatal(err)
	}
	if err := s.EnsureArchived(t.Context(), []schema.ID{{Number: 2}}); err != nil {
		t.Fatal(err)
	}
	restored := must(decodeState(must(archive.PlanRestore(t.Context(), nil, nil)).Index, nil))
	for _, want := range []Entry{first, twin} {
		if got := restored.entries[want.ID]; !reflect.DeepEqual(got, &want) || len(restored.Uses(want.ID)) != 1 {
			t.Errorf("restored %+v in the versions %v", got, restored.Uses(want.ID))
		}
	}
}
