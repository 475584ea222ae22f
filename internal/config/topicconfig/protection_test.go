package topicconfig

import (
	"fmt"
	"strings"
	"testing"
)

func TestAProtectedTopicRefusesChangesThatDeleteItsTable(t *testing.T) {
	const year, years = "31536000000", "94608000000"
	s := schema(t, Options{RemoteStorage: true})
	protected := func(pairs ...string) map[string]string {
		return tieredWith(append(pairs, DeletionProtection, "true")...)
	}
	tierOff := protected(remoteStorageEnable, "false", remoteDeleteOnDisable, "true")
	forever := protected(TableRetention, "-1")

	for name, c := range map[string]struct {
		old, wanted map[string]string
		outcome     string
	}{
		"omitted":        {protected(), tieredWith(), "cannot be removed or omitted"},
		"tier off":       {protected(), tierOff, "deletes the table"},
		"overflow off":   {WithOverflow(map[string]string{DeletionProtection: "true"}), tierOff, "deletes the table"},
		"no history":     {forever, protected(TableRetention, "-2"), "deletes history"},
		"a first limit":  {forever, protected(TableRetention, years), "deletes history"},
		"a lower limit":  {protected(TableRetention, years), protected(TableRetention, year), "deletes history"},
		"log reset":      {protected(retentionMs, "-1"), protected(), "deletes history"},
		"log by size":    {protected(), protected(retentionBytes, "5000"), "deletes history"},
		"compaction":     {protected(), protected(cleanupPolicy, "compact"), "deletes history"},
		"log to table":   {protected(retentionMs, "-1"), forever, "<nil>"},
		"a higher limit": {protected(TableRetention, year), protected(TableRetention, years), "<nil>"},
		"no limit":       {protected(TableRetention, year), forever, "<nil>"},
		"a shorter log":  {forever, protected(TableRetention, "-1", retentionMs, "1000"), "<nil>"},
		"lifted":         {forever, tieredWith(TableRetention, "-2", DeletionProtection, "false"), "<nil>"},
		"omitted later":  {tieredWith(DeletionProtection, "false"), tieredWith(), "<nil>"},
	} {
		_, err := s.Alter("t", c.old, c.wanted)
		if !strings.Contains(fmt.Sprint(err), c.outcome) {
			t.Errorf("%s: %v, want %s", name, err, c.outcome)
		}
	}
}
