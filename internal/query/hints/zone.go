package hints

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

const (
	ordering = "< <= > >= between"
	equality = "= == <> != in"

	// calendarFunctions take a time, and give results that depend on the time zone. instantFunctions do not depend on it.
	calendarFunctions = "date_trunc datetrunc date_part datepart extract date_diff datediff date_sub datesub strftime " +
		"year isoyear quarter month monthname week weekofyear yearweek day dayname dayofmonth dayofweek dayofyear weekday " +
		"isodow last_day hour"
	instantFunctions = "time_bucket date_add age epoch epoch_ms epoch_us epoch_ns minute second"
	// instantUnits are those for which calendarFunctions do not depend on the zone either.
	instantUnits = "epoch minute minutes second seconds millisecond milliseconds microsecond microseconds"
)

var withoutZone = regexp.MustCompile(`^\d{4}-\d\d?-\d\d?([t ][\d:.]+)?$`)

// aboutZone returns the note on the time zone if a result depends on it, and the statements have not chosen it.
func (w *Tables) aboutZone(t *loadedTable) []string {
	if w.ZoneNote == nil || t.script.SetsTimeZone() {
		return nil
	}
	applies := !t.complete || t.dependsOnZone()
	if !applies || !w.claim(warningKey{reason: "zone"}) {
		return nil
	}

	if note := w.ZoneNote(); note != "" {
		return []string{note}
	}
	return nil
}

// DependsOnZone takes the same as Warnings, and reports whether a result from that table depends on the time zone.
func (w *Tables) DependsOnZone(name string, response []byte) bool {
	t := w.load(name, response)
	return t != nil && t.dependsOnZone()
}

func (t *loadedTable) dependsOnZone() bool {
	if t.reading.Calls("today") || len(t.reading.Uses("current_date")) > 0 {
		return true
	}

	return slices.ContainsFunc(t.schema.Fields(), func(f iceberg.NestedField) bool {
		depends := func(u sqltext.Use) bool { return fieldDependsOnZone(f, u) }
		return slices.ContainsFunc(t.reading.Uses(f.Name), depends)
	})
}

// fieldDependsOnZone is dependsOnZone for the use of a column, or of a field within it.
func fieldDependsOnZone(f iceberg.NestedField, u sqltext.Use) bool {
	nested, isStruct := f.Type.(*iceberg.StructType)
	if !isStruct || u.OfField == nil {
		return dependsOnZone(f.Type.Type(), u)
	}

	return slices.ContainsFunc(nested.FieldList, func(inner iceberg.NestedField) bool {
		return strings.EqualFold(inner.Name, u.Field) && fieldDependsOnZone(inner, *u.OfField)
	})
}

// dependsOnZone reports whether a use of a value converts between an instant and a date or clock time. The value's type
// has the name that Iceberg or SQL gives it.
func dependsOnZone(typeName string, u sqltext.Use) bool {
	isInstant := typeName == "timestamptz"
	isLocal := isOneOf(typeName, "date timestamp datetime")

	switch {
	case isInstant && isOneOf(u.Cast, "date time timestamp datetime varchar text string"), isLocal && u.Cast == "timestamptz":
		return true
	case isInstant && isOneOf(u.Function, calendarFunctions+" date"):
		return !isOneOf(u.Unit, instantUnits)
	case isInstant && isOneOf(u.Operator, ordering+" "+equality):
		return slices.ContainsFunc(u.Operands, isLocalTime)
	case isLocal && isOneOf(u.Operator, ordering+" "+equality):
		return slices.ContainsFunc(u.Operands, isInstantOperand)
	case u.Next != nil:
		return dependsOnZone(cmp.Or(u.Cast, typeName), *u.Next)
	}
	return false
}

func isLocalTime(o sqltext.Operand) bool {
	return o.IsString && (withoutZone.MatchString(o.Text) || isOneOf(o.Type, "date timestamp datetime"))
}

func isInstantOperand(o sqltext.Operand) bool {
	return o.Type == "timestamptz" || (!o.IsString && isOneOf(o.Text, "now current_timestamp"))
}
