package notices

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/config/topicconfig"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/util/shellword"
)

// Refusal says which queries korvet's SQL refuses because of a notice. A query that only lists rows is never refused.
type Refusal string

// The refusals. A notice that refuses nothing has "".
const (
	RefusesComputing Refusal = "computing" // those that compute with the field; without a column, with any typed one
	RefusesOrdering  Refusal = "ordering"  // those that depend on the order of the field's text
	RefusesAll       Refusal = "all"       // those that compute with the table's rows, even only their number
)

// Choice is an entry that a user can add to one of the topic's settings.
type Choice struct {
	Effect  string `json:"effect" doc:"What it does, as a phrase that follows 'to'."`
	Setting string `json:"setting"`
	Entry   string `json:"entry" doc:"To be appended to the setting's list."`
	Command string `json:"command" doc:"Does that."`
}

// String is the choice as advice.
func (c Choice) String() string { return "to " + c.Effect + ", run: " + c.Command }

// Key identifies a notice among those of its table, in all of its versions.
func (n Notice) Key() string { return n.Reason + ":" + n.Column + n.Path }

// Cure is Fix followed by the choices.
func (n Notice) Cure() string {
	steps := []string{n.Fix}
	for _, c := range n.Choices {
		steps = append(steps, c.String())
	}
	return strings.Join(steps, "; ")
}

// refusing makes a notice refuse some queries, unless the topic accepts its misfits.
func (t *Table) refusing(refusal Refusal, n Notice, choices ...Choice) Notice {
	isAccepted := slices.ContainsFunc(t.Accepted, func(entry string) bool {
		name, isForField := strings.CutSuffix(entry, ":"+n.Reason)
		return entry == n.Reason || (isForField && t.names(name, n))
	})

	n.Warning = !isAccepted
	if !isAccepted {
		n.Refuses, n.Choices = refusal, choices
	}
	return n
}

// names reports whether a setting's name for a field means that of a notice. It may be the field's name or its column's.
func (t *Table) names(name string, n Notice) bool {
	for _, c := range t.Columns {
		if c.Name == n.Column && strings.EqualFold(name, c.Field+n.Path) {
			return true
		}
	}
	return strings.EqualFold(name, n.Column+n.Path)
}

// acceptance returns the choice that accepts a field's misfits, or with the field "" those of all fields.
func (t *Table) acceptance(effect, field, reason string) Choice {
	if field != "" {
		reason = field + ":" + reason
	}
	return Choice{effect, topicconfig.AcceptedMisfits, reason, appendCommand(t.Topic, topicconfig.AcceptedMisfits, reason)}
}

func (t *Table) declaration(effect, field, typeName string) Choice {
	entry := field + ":" + typeName
	return Choice{effect, declaredColumns, entry, DeclareCommand(t.Topic, entry)}
}

// lossChoices returns the choices for a field whose cells lack values.
func (t *Table) lossChoices(f field, reason string) []Choice {
	const keepType = "keep the type, with null for those values"
	name := f.declarable()
	if name == "" {
		return []Choice{t.acceptance(keepType, "", reason)}
	}

	consent := t.acceptance(keepType, name, reason)
	if typeName, exists := typedcolumns.DeclaredName(f.part); exists {
		consent = t.declaration(keepType, name, typeName)
	}
	switch {
	case f.part.Kind == datafile.String:
		return []Choice{consent}
	case f.part.Kind.Nested():
		return []Choice{consent, t.declaration("keep every value, as JSON", name, "json")}
	}
	return []Choice{consent, t.declaration("keep every value, as text", name, "string")}
}

// DeclareCommand returns the command that gives fields their types, from entries such as km:long.
func DeclareCommand(topic string, entries ...string) string {
	return appendCommand(topic, declaredColumns, strings.Join(entries, ","))
}

func appendCommand(topic, setting, entries string) string {
	return "korvet topics alter " + topic + " --append-config " + shellword.Quote(setting+"="+entries)
}
