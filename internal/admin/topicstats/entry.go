package topicstats

import (
	"errors"
	"strconv"
	"strings"
)

// Entry is the shape of a record's stream entry. Redis's memory depends on nothing else, so a broker can measure a
// sample without receiving its records.
type Entry []Field

// Field is a field of an Entry.
type Field struct {
	Name string `json:"name"`
	Size int    `json:"size,omitempty"`
	// Number replaces Size for a decimal integer, which Redis stores in fewer bytes.
	Number *int64 `json:"number,omitempty"`
}

// maxFields is the number of fields that Record.entry can return.
const maxFields = 4

// Entries returns the entries that a method stores for the first records: at most 4,000, and 16 MiB.
func Entries(m Method, records []Record) (entries []Entry) {
	size := 0
	for _, r := range records[:min(len(records), scratchRecords)] {
		entry := r.entry(m)
		size += entry.size()
		if size > scratchBytes {
			break
		}
		entries = append(entries, entry)
	}
	return entries
}

var errEntries = errors.New("measure scratch stream: the entries exceed its bounds")

// checkEntries refuses entries that are outside the bounds of Entries. They may come from a client.
func checkEntries(entries []Entry) error {
	size := 0
	for _, entry := range entries {
		for _, f := range entry {
			if f.Size < 0 || f.Size > scratchBytes {
				return errEntries
			}
		}
		if len(entry) == 0 || len(entry) > maxFields {
			return errEntries
		}
		size += entry.size()
	}

	if len(entries) > scratchRecords || size > scratchBytes {
		return errEntries
	}
	return nil
}

// entry returns the record's fields in the order of docs/reference/redis.md.
func (r Record) entry(m Method) (entry Entry) {
	if r.Value != nil {
		entry = append(entry, fieldOf("value", m.Codec.Append(nil, r.Value, m.Dictionary)))
	}
	if r.Key != nil {
		entry = append(entry, fieldOf("key", r.Key))
	}
	if r.Headers != nil {
		entry = append(entry, fieldOf("headers", r.Headers))
	}
	if !r.Stamped {
		entry = append(entry, Field{Name: "timestamp", Number: &r.Timestamp})
	}
	if entry == nil {
		return Entry{{Name: "headers", Size: 1}}
	}
	return entry
}

func fieldOf(name string, content []byte) Field {
	number, err := strconv.ParseInt(string(content), 10, 64)
	if err == nil && strconv.FormatInt(number, 10) == string(content) {
		return Field{Name: name, Number: &number}
	}
	return Field{Name: name, Size: len(content)}
}

func (e Entry) size() (bytes int) {
	for _, f := range e {
		bytes += len(f.Name) + f.Size
	}
	return bytes
}

// fields returns the arguments of XADD.
func (e Entry) fields() (args []string) {
	for _, f := range e {
		if f.Number != nil {
			args = append(args, f.Name, strconv.FormatInt(*f.Number, 10))
		} else {
			args = append(args, f.Name, strings.Repeat("x", f.Size))
		}
	}
	return args
}
