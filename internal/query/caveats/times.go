package caveats

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/iceberg/notices"
	"github.com/korvet-io/korvet/internal/iceberg/typedcolumns"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

var (
	// timeBound matches a bound in a manifest, which is cut off within the minutes.
	timeBound = regexp.MustCompile(`^\d{4}-\d\d-\d\d($|[T ]\d\d:)`)
	// wholeTime has groups for the character between date and time, and for the zone.
	wholeTime = regexp.MustCompile(`^\d{4}-\d\d-\d\d(?:([T ])\d\d:\d\d(?::\d\d(?:\.\d+)?)?(Z|[+-]\d\d(?::?\d\d)?)?)?$`)
)

// timeText describes the values of a text column, as far as they have been read.
type timeText struct {
	withClock, withZone bool
	missing             bool   // a value is text such as "N/A"
	other               bool   // a value is any other text
	offset              bool   // a value's zone is not UTC
	separators          string // the distinct characters between date and time
}

func (t *timeText) add(value []byte) {
	parts := wholeTime.FindSubmatch(value)
	if parts == nil {
		isMissing := decode.MeansMissing(value)
		t.missing = t.missing || isMissing
		t.other = t.other || !isMissing
		return
	}

	separator, zone := string(parts[1]), string(parts[2])
	t.withClock = t.withClock || separator != ""
	t.withZone = t.withZone || zone != ""
	t.offset = t.offset || strings.Trim(zone, "Z+-:0") != ""
	if !strings.Contains(t.separators, separator) {
		t.separators += separator
	}
}

// timeSurvey finds the text columns that hold times. The manifests' bounds select the candidates. They are too short to
// show a zone, or to tell a time from a log line that begins with one, so rows decide.
type timeSurvey struct {
	columns []typedcolumns.Column
	texts   []timeText // by the index in columns
	seen    []bool     // likewise: a row has had a value
}

func newTimeSurvey(t *table) *timeSurvey {
	var bounds []map[int][]byte
	for _, f := range t.spread(boundedFiles) {
		bounds = append(bounds, f.Entry.LowerBoundValues(), f.Entry.UpperBoundValues())
	}

	s := &timeSurvey{}
	for _, c := range t.columns {
		if !mayHoldTimes(c) {
			continue
		}
		if areTimes, withClock := timeBounds(bounds, c.ID); areTimes {
			s.columns = append(s.columns, c)
			s.texts = append(s.texts, timeText{withClock: withClock})
		}
	}
	s.seen = make([]bool, len(s.columns))
	return s
}

// mayHoldTimes reports whether a column is text that nobody has looked into. An auto table counts the times in its text.
func mayHoldTimes(c typedcolumns.Column) bool {
	return c.Kind == datafile.String && !c.Declared() && !c.Auto()
}

// timeBounds reports whether a column has bounds that begin like times, and no others besides text such as "N/A".
func timeBounds(bounds []map[int][]byte, id int) (areTimes, withClock bool) {
	for _, byColumn := range bounds {
		bound, known := byColumn[id]
		if !known || decode.MeansMissing(bound) {
			continue
		}

		parts := timeBound.FindSubmatch(bound)
		if parts == nil {
			return false, false
		}
		areTimes = true
		withClock = withClock || len(parts[1]) > 0
	}
	return areTimes, withClock
}

// add takes a row that has the cells of the survey's columns.
func (s *timeSurvey) add(row *datafile.Row) {
	for i, cell := range row.Cells {
		if cell.Valid {
			s.texts[i].add(cell.Bytes)
			s.seen[i] = true
		}
	}
}

func (s *timeSurvey) result() map[int]timeText {
	found := map[int]timeText{}
	for i, text := range s.texts {
		// The type for times with a zone also takes those without, so it suits a column whose rows were all null.
		text.withZone = text.withZone || !s.seen[i]
		if !text.other {
			found[s.columns[i].ID] = text
		}
	}
	return found
}

func (t timeText) notice(of *table, c typedcolumns.Column) notices.Notice {
	n := notices.Notice{Reason: notices.TimesAsText, Column: c.Name, Warning: true}
	n.Message = fmt.Sprintf("the column %s holds times as text, so they compare as text", c.Name)
	declared, cast := "timestamp", "TIMESTAMPTZ"
	switch {
	case !t.withClock:
		n.Reason = notices.DatesAsText
		n.Message = fmt.Sprintf("the column %s holds dates as text, so they compare as text", c.Name)
		declared, cast = "date", "DATE"
	case !t.withZone:
		declared, cast = "timestamp_ntz", "TIMESTAMP"
	}
	if t.offset || len(t.separators) > 1 {
		n.Reason = notices.UnsortedTimes
		n.Message = fmt.Sprintf("the column %s holds times as text, so they compare and sort as text", c.Name)
	}

	cures := []string{fmt.Sprintf("write %s::%s", sqltext.Name(c.Name), cast)}
	if t.missing {
		cures[0] = fmt.Sprintf("write TRY_CAST(%s AS %s)", sqltext.Name(c.Name), cast)
	}
	if !c.FromSchema() {
		cures = append(cures, fmt.Sprintf("let the table type its times with 'korvet tables convert %s'", of.topic))
	}
	if notices.Declarable(c) {
		cures = append(cures, "declare the type with: "+notices.DeclareCommand(of.topic, c.Field+":"+declared))
	}
	n.Fix = strings.Join(cures, ", or ")
	return n
}
