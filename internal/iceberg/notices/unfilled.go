package notices

import (
	"fmt"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
)

const (
	valueFormat = "remote.storage.iceberg.value.format"
	keyFormat   = "remote.storage.iceberg.key.format"

	importSchemas = "import each missing schema under its id, for example with 'korvet migrate'; " +
		"the rows are then filled. Avro without a schema id can seem to have one, and needs "
	registerVersion = "register the producer's Avro or Protobuf schema in that subject, or name its message in "
	awaitBackfill   = "wait for the backfill, which 'korvet tables describe' shows"
	validate        = "correct the producer; the topic setting schema.validation can refuse such records"
)

// unfilledReasons has the words for each reason why a record has no columns.
var unfilledReasons = [typedcolumns.Reasons]struct{ reason, cause, fix string }{
	typedcolumns.NotJSON: {
		"not_json", "the value is not a JSON object",
		"correct the producer, or set " + valueFormat + "=raw if the topic has no JSON; " +
			"Avro or Protobuf without a schema id needs " + topicconfig.ValueSubject,
	},
	typedcolumns.UnreadSchema: {"schema_not_read", "the value's schema has not been read yet", awaitBackfill},
	typedcolumns.NoSchema:     {"no_schema", "the value has not been read as plain JSON yet", awaitBackfill},
	typedcolumns.UnknownSchema: {
		"unknown_schema", "the registry does not have the value's schema", importSchemas + topicconfig.ValueSubject,
	},
	typedcolumns.Mismatch: {"mismatch", "the value does not match its schema, or exceeds a limit", validate},
	typedcolumns.NotChange: {
		"not_change_event", "the value is not one of Debezium's change events",
		"run 'korvet topics alter' with --table debezium-flat if the connector flattens its events, " +
			"and otherwise with --table auto",
	},
	typedcolumns.NoRow: {
		"no_row", "the change event does not have the row after the change",
		"have the connector send whole rows; for MongoDB, set capture.mode=change_streams_update_full",
	},
	typedcolumns.KeyNoSchema: {
		"key_no_schema", "the key names no schema",
		"set " + topicconfig.KeySubject + " for Avro or Protobuf without a schema id, or unset " + keyFormat,
	},
	typedcolumns.KeyUnknownSchema: {
		"key_unknown_schema", "the registry does not have the key's schema", importSchemas + topicconfig.KeySubject,
	},
	typedcolumns.KeyMismatch: {"key_mismatch", "the key does not match its schema, or exceeds a limit", validate},
	typedcolumns.NoVersion: {
		"no_version", "no version of " + topicconfig.ValueSubject + " reads the value exactly",
		registerVersion + topicconfig.ValueMessage,
	},
	typedcolumns.Ambiguous: {
		"ambiguous", "the versions or messages of " + topicconfig.ValueSubject + " read the value in different ways",
		"name those that producers use in " + topicconfig.ValueVersions + " or " + topicconfig.ValueMessage,
	},
	typedcolumns.KeyNoVersion: {
		"key_no_version", "no version of " + topicconfig.KeySubject + " reads the key exactly",
		registerVersion + topicconfig.KeyMessage,
	},
	typedcolumns.KeyAmbiguous: {
		"key_ambiguous", "the versions or messages of " + topicconfig.KeySubject + " read the key in different ways",
		"name those that producers use in " + topicconfig.KeyVersions + " or " + topicconfig.KeyMessage,
	},
}

// ExplainUnfilled returns the name of a reason why records have no columns, what it means, and its cure.
func ExplainUnfilled(r typedcolumns.Reason) (reason, cause, fix string) {
	words := unfilledReasons[r]
	return words.reason, words.cause, words.fix
}

// UnfilledNotice is the notice that some of the table's records have no columns.
func (t *Table) UnfilledNotice(r typedcolumns.Reason) Notice {
	reason, cause, fix := ExplainUnfilled(r)
	lacking := "some records are null in every typed column"
	if isOfKey(reason) {
		lacking = "some records have no decoded_key"
	}

	n := Notice{
		Reason: reason, Values: t.Unfilled[r], Message: lacking + ", because " + cause,
		Fix: fmt.Sprintf("%s; 'korvet tables misfits %s --reason %s' lists the records", fix, t.Topic, reason),
	}
	return t.refusing(RefusesComputing, n, t.acceptance("compute without such records", "", reason))
}

// UnfilledPart reports whether a notice is an UnfilledNotice, and if so whether it is about keys instead of values.
func (n Notice) UnfilledPart() (ofKey, isUnfilled bool) {
	for _, words := range unfilledReasons {
		if n.Reason != "" && n.Reason == words.reason {
			return isOfKey(n.Reason), true
		}
	}
	return false, false
}

func isOfKey(reason string) bool { return strings.HasPrefix(reason, "key_") }
