//go:build !nocatalogs

package extcatalog

import (
	"maps"
	"slices"
	"strings"
	"unicode"
)

// Glue and a Hive metastore keep a listing of each table: a copy of its columns and properties, beside the location of
// its metadata file. They refuse the whole commit if the listing exceeds their limits. Iceberg's readers use only the
// metadata file, so this file shortens the listing until it fits.

const (
	// maxNameBytes and maxCommentBytes are Glue's limits. A metastore's are slightly higher.
	maxNameBytes    = 255
	maxCommentBytes = 255

	// Glue limits the size of a request without documenting how, and is reported to refuse 3,600 columns. These budgets
	// hold about a third of that.
	columnsBudget    = 192 << 10
	parametersBudget = 32 << 10
	// columnOverhead is about what a column takes in a request to Glue besides its name, type and comment.
	columnOverhead = 150
)

// requiredParameters identify an Iceberg table and its metadata file. They are never left out.
var requiredParameters = []string{
	"table_type", "metadata_location", "previous_metadata_location", "EXTERNAL", "storage_handler",
}

// limits are those in which the catalogs differ. Lengths are in bytes, which no catalog's count of characters exceeds.
type limits struct {
	maxTypeBytes  int
	maxValueBytes int             // of a parameter
	inLine        func(rune) bool // whether a name, a type or a comment may have this character
	inValue       func(rune) bool // whether a parameter's value may have it
}

// listedColumn is a column in a listing. Its type is in Hive's notation.
type listedColumn struct{ name, typ, comment string }

// columnList collects the columns of one listing.
type columnList struct {
	limits limits
	names  map[string]bool // in lower case, as the catalogs store them
	bytes  int
}

func newColumnList(l limits) *columnList {
	return &columnList{limits: l, names: map[string]bool{}}
}

// add returns the next column as the catalog accepts it, or false if it must be left out. A name is never changed,
// because no query could use the new one.
func (list *columnList) add(c listedColumn) (listedColumn, bool) {
	c.comment = list.limits.shorten(c.comment, maxCommentBytes)
	if !fits(c.typ, list.limits.maxTypeBytes, list.limits.inLine) {
		c.typ = "string"
	}

	name := strings.ToLower(c.name)
	bytes := list.bytes + columnOverhead + len(c.name) + len(c.typ) + len(c.comment)
	if !list.limits.allowsName(c.name) || list.names[name] || bytes > columnsBudget {
		return listedColumn{}, false
	}

	list.names[name] = true
	list.bytes = bytes
	return c, true
}

// parameters returns those of a table's parameters that the catalog accepts. korvet's own properties are left out,
// because there are several for each partition, and only korvet reads them.
func (l limits) parameters(all map[string]string) map[string]string {
	kept := map[string]string{}
	bytes := 0
	for _, name := range slices.Sorted(maps.Keys(all)) {
		value := all[name]
		size := len(name) + len(value)
		allowed := l.allowsName(name) && fits(value, l.maxValueBytes, l.inValue)

		switch {
		case slices.Contains(requiredParameters, name):
			kept[name] = value
		case allowed && !isOwnProperty(name) && bytes+size <= parametersBudget:
			kept[name] = value
			bytes += size
		}
	}
	return kept
}

func isOwnProperty(name string) bool { return strings.HasPrefix(name, "korvet.") }

// allowsName refuses spaces around a name, because a metastore would take "a " for a second "a".
func (l limits) allowsName(name string) bool {
	return name != "" && name == strings.TrimSpace(name) && fits(name, maxNameBytes, l.inLine)
}

// shorten returns as much of a text as fits in one line of maxBytes. It replaces the characters that are not allowed.
func (l limits) shorten(text string, maxBytes int) string {
	line := strings.Map(func(r rune) rune {
		switch {
		case l.inLine(r):
			return r
		case unicode.IsSpace(r):
			return ' '
		}
		return '?'
	}, text)
	if len(line) <= maxBytes {
		return line
	}

	const mark = "..."
	return strings.ToValidUTF8(line[:maxBytes-len(mark)], "") + mark
}

func fits(text string, maxBytes int, allowed func(rune) bool) bool {
	return len(text) <= maxBytes && !strings.ContainsFunc(text, func(r rune) bool { return !allowed(r) })
}
