package topicconfig

import (
	"fmt"
	"slices"
	"strings"
)

// AcceptedMisfits is the setting that lets queries compute without some values or records.
const AcceptedMisfits = "remote.storage.iceberg.accepted.misfits"

// AcceptableReasons lists the reasons that AcceptedMisfits can name.
var AcceptableReasons = []string{
	"odd", "unconverted", "lost_number", "text", "placeholder", "truncation", "key_changed",
	"not_json", "schema_not_read", "no_schema", "unknown_schema", "mismatch", "not_change_event", "no_row", "no_version",
	"ambiguous", "key_no_schema", "key_unknown_schema", "key_mismatch", "key_no_version", "key_ambiguous",
}

// AcceptedMisfits returns the entries of that setting, each of which is a reason or field:reason.
func (e *Effective) AcceptedMisfits() []string { return SplitList(e.acceptedMisfits) }

func checkAcceptedMisfits(v string) string {
	for _, entry := range SplitList(v) {
		reason := entry[strings.LastIndexByte(entry, ':')+1:] // A field's name may contain colons.
		if !slices.Contains(AcceptableReasons, reason) {
			return fmt.Sprintf("%q must be a reason or field:reason, with one of the reasons %s", entry,
				strings.Join(AcceptableReasons, ", "))
		}
	}
	return ""
}
