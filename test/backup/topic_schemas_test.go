package backup

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"
)

func (s *site) registry() *sr.Client {
	client, err := sr.NewClient(sr.URLs(s.broker.URL("")))
	must(s, err)
	return client
}

// addSchema registers an Avro record with a field of a type, and returns its id.
func (s *site) addSchema(subject, name, fieldType string, references ...sr.SchemaReference) int {
	s.Helper()
	text := fmt.Sprintf(`{"type": "record", "name": %q, "fields": [{"name": "n", "type": %q}]}`, name, fieldType)
	registered, err := s.registry().CreateSchema(s.Context(), subject, sr.Schema{Schema: text, References: references})
	must(s, err)
	return registered.ID
}

func (s *site) expectSchemas(subject string, want ...int) {
	s.Helper()
	versions, err := s.registry().Schemas(s.Context(), subject)
	must(s, err)

	var got []int
	for _, v := range versions {
		_, err := s.registry().SchemaByID(s.Context(), v.ID)
		must(s, err)
		got = append(got, v.ID)
	}
	if !slices.Equal(got, want) {
		s.Errorf("%s has the schemas %v, want %v", subject, got, want)
	}
}

func TestATopicReturnsWithItsSchemas(t *testing.T) {
	s := newSite(t).start()
	s.client("topics", "create", "orders")
	money := s.addSchema("money", "Money", "long")
	key := s.addSchema("orders-key", "Key", "Money", sr.SchemaReference{Name: "Money", Subject: "money", Version: 1})
	first, second := s.addSchema("orders-value", "Order", "int"), s.addSchema("orders-value", "Order", "long")
	event := s.addSchema("shop.Event", "Event", "int")
	must(t, s.registry().SetCompatibility(t.Context(), sr.SetCompatibility{Level: sr.CompatFull}, "orders-value")[0].Err)
	location := t.TempDir()
	s.backUp(location)

	s.client("topics", "delete", "orders")
	for _, how := range []sr.DeleteHow{sr.SoftDelete, sr.HardDelete} {
		_, err := s.registry().DeleteSubject(t.Context(), "orders-value", how)
		must(t, err)
	}
	if got := s.restoreTopic(location, "orders").Subjects; !slices.Equal(got, []string{"orders-value"}) {
		t.Errorf("the restored subjects are %v", got)
	}
	s.expectSchemas("orders-value", first, second)
	s.expectSchemas("orders-key", key)

	s.restoreTopic(location, "orders", "--as", "old")
	s.expectSchemas("old-value", first, second)
	s.expectSchemas("old-key", key)
	s.awaitAuditEntry("action=restore object_type=topic object=old outcome=ok")
	if got := s.registry().Compatibility(t.Context(), "old-value")[0].Level; got != sr.CompatFull {
		t.Errorf("the subject's level is %v", got)
	}

	s.addSchema("taken-value", "Other", "string")
	s.expectFailure(`version 1 of subject "taken-value" has another schema`, "backup", "restore", location, "--topic", "orders", "--as", "taken")

	empty := newSite(t).start()
	out, err := empty.command("backup", "restore", location, "--topic", "orders").CombinedOutput()
	if err != nil || !strings.Contains(string(out), `subjects "shop.Event": if`) {
		t.Fatalf("%v: %s", err, out)
	}
	empty.expectSchemas("money", money)
	empty.expectSchemas("orders-key", key)
	empty.restoreTopic(location, "orders", "--as", "again", "--subject", "shop.Event")
	empty.expectSchemas("shop.Event", event)
	if got := empty.addSchema("new", "New", "int"); got <= event {
		t.Errorf("a new schema has the id %d, want one above %d", got, event)
	}

	other := newSite(t).start()
	other.addSchema("unrelated", "Unrelated", "string")
	other.expectFailure("means another schema in this cluster", "backup", "restore", location, "--topic", "orders")
	if other.hasTopic("orders") {
		t.Error("the topic exists without its schemas")
	}
}
