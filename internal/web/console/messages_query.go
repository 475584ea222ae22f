package console

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/korvet-io/korvet/internal/admin/filter"
	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/config/units"
	"github.com/korvet-io/korvet/internal/metadata"
)

// The bounds of one read, besides requestTimeout.
const (
	maxScanned      = 200_000
	maxScannedBytes = 128 << 20
	maxFields       = 16
)

func messageParams() []param {
	return []param{
		{"from", "string", "newest (the default), beginning, end, offset, time or cursor. " +
			"Records are sent oldest first."},
		{"at", "string", "The offset; the time, as ISO 8601, Unix milliseconds or an age like 15m; " +
			"or the `cursor` of an earlier read, and with newest its `older`."},
		{"partition", "integer", "By default, all."},
		{"limit", "integer", "Matching records: 50 by default, at most 500."},
		{"key", "string", "Text that the key, or its decoded form, must contain."},
		{"value", "string", "Text that the value, or its decoded form, must contain."},
		{"header", "string", "Text that a header, written as name=value, must contain."},
		{"ignore_case", "boolean", "Lets key, value and header ignore upper and lower case."},
		{"filter", "string", "A condition on fields, such as `value.total > 100`; see 'korvet docs reference/filters'."},
		{"fields", "string", "Up to 16 fields to add to each record, such as `value.total, headers.source`."},
		{"filter_fields", "boolean", "Also adds the fields that the filter names, up to 16 in all."},
		{"follow", "boolean", "Waits for new records for 20 seconds. The default of from is then end."},
		{"uncommitted", "boolean", "Includes open and aborted transactions."},
		{"truncate", "integer", "Cuts each record to about this many bytes: 2 MiB by default and at most."},
	}
}

type messageQuery struct {
	messages.Query
	backward bool
	time     *int64 // where the read starts, if that is a time
	truncate int
	fields   []filter.Field
}

func parseMessageQuery(q *request, t *metadata.Topic) (m messageQuery, err error) {
	get := q.query.Get
	limit, limitErr := q.integer("limit", defaultPageSize, 1, maxPageSize)
	partition, partitionErr := q.integer("partition", -1, 0, int64(t.Partitions)-1)
	truncate, truncateErr := q.integer("truncate", maxMessageBytes, 1, maxMessageBytes)
	follow, followErr := strconv.ParseBool(cmp.Or(get("follow"), "false"))
	uncommitted, uncommittedErr := strconv.ParseBool(cmp.Or(get("uncommitted"), "false"))
	selection, filterErr := parseFilter(q)
	if err := cmp.Or(limitErr, partitionErr, truncateErr, filterErr); err != nil {
		return m, err
	} else if followErr != nil || uncommittedErr != nil {
		return m, invalid("follow and uncommitted must be true or false")
	}
	m = messageQuery{truncate: int(truncate), Query: messages.Query{
		Topic: t.Name, Follow: follow, Uncommitted: uncommitted, Limit: limit, MaxScanned: maxScanned,
		MaxBytes: maxScannedBytes, Filter: selection,
	}}
	m.fields, err = parseFields(q, selection.Expression)
	if err != nil {
		return m, err
	}
	if partition >= 0 {
		m.Partitions = []int32{int32(partition)}
	}
	from := cmp.Or(get("from"), "end")
	switch {
	case follow:
	case from == "newest" && get("at") != "":
		from, m.backward = "cursor", true
	case from == "newest" || get("from") == "":
		from, m.backward = "end", true
	}
	if from != "time" {
		m.From, err = parsePosition(from, get("at"), t.Partitions)
		return m, err
	}

	ms, err := units.ParseTime(get("at"), time.Now())
	if err != nil {
		return m, invalid("the time %v", err)
	}
	m.From = messages.AtTime(ms)
	m.time = &ms
	return m, nil
}

func parseFilter(q *request) (f messages.Filter, err error) {
	get := q.query.Get
	f = messages.Filter{Key: get("key"), Value: get("value"), Header: get("header")}
	f.IgnoreCase, err = strconv.ParseBool(cmp.Or(get("ignore_case"), "false"))
	if err != nil {
		return f, invalid("ignore_case must be true or false")
	}
	f.Expression, err = messages.CompileExpression(get("filter"))
	if err != nil {
		return f, invalid("the filter is not valid: %v", err)
	}
	return f, nil
}

func parseFields(q *request, condition *filter.Expression) ([]filter.Field, error) {
	fields, err := filter.ParseFields(q.query.Get("fields"))
	if err != nil {
		return nil, invalid("the fields are not valid: %v", err)
	} else if len(fields) > maxFields {
		return nil, invalid("at most %d fields can be shown", maxFields)
	}
	named, err := strconv.ParseBool(cmp.Or(q.query.Get("filter_fields"), "false"))
	if err != nil {
		return nil, invalid("filter_fields must be true or false")
	} else if named {
		fields = filter.Join(fields, condition.Fields()...)
	}
	return fields[:min(len(fields), maxFields)], nil
}

func parsePosition(from, at string, partitions int32) (p messages.Position, err error) {
	switch {
	case from == "beginning" && at == "":
		return p, nil
	case from == "end" && at == "":
		return messages.BeforeEnd(0), nil
	case from == "offset":
		offset, err := units.ParseInt(at, 64)
		if err != nil || offset < 0 {
			return p, invalid("the offset must be a whole number, 0 or more")
		}
		return messages.AtOffset(offset), nil
	case from == "cursor" && strings.Count(at, ".") >= int(partitions):
		return p, invalid("the cursor has more partitions than the topic")
	case from == "cursor":
		next, err := parseCursor(at)
		return messages.Resume(next), err
	}
	return p, invalid("from must be beginning, end or, without follow, newest; or with at: offset, time or cursor")
}

// formatCursor lists the offsets by partition in base 36, so that those of 2,000 partitions fit into a URL.
func formatCursor(next map[int32]int64, partitions int32) string {
	parts := make([]string, partitions)
	for p := range partitions {
		parts[p] = strconv.FormatInt(next[p], 36)
	}
	return strings.Join(parts, ".")
}

func parseCursor(cursor string) (map[int32]int64, error) {
	next := map[int32]int64{}
	for p, text := range strings.Split(cursor, ".") {
		offset, err := strconv.ParseUint(text, 36, 63)
		if err != nil {
			return nil, invalid("the cursor must come from the last line of an earlier read")
		}
		next[int32(p)] = int64(offset)
	}
	return next, nil
}
