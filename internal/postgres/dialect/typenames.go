package dialect

import (
	"cmp"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// typeNameEnd returns the index after a type's name and its parameters.
func (s syntax) typeNameEnd(i int) int {
	end := s.lastPart(i) + 1
	if s.At(i).Is("double character char bit") && s.At(end).Is("precision varying") {
		end++
	}

	end = s.skipParentheses(end)
	if s.At(end).Is("with without") && s.At(end+1).Is("time") && s.At(end+2).Is("zone") {
		end += 3
	}
	return end
}

// typeEnd returns the index after a type, which may be that of an array.
func (s syntax) typeEnd(i int) int {
	end := s.typeNameEnd(i)
	if s.At(i).Is("interval") {
		end = s.skipIntervalFields(end)
	}
	for s.At(end).Is("[") {
		end = s.partners[end] + 1
	}
	return end
}

func (s syntax) skipIntervalFields(i int) int {
	for s.At(i).Is("year month day hour minute second to") {
		i++
	}
	return i
}

// internalTypeNames are the names in PostgreSQL's catalog of the types that the SQL standard names otherwise.
var internalTypeNames = map[string]string{
	"smallint": "int2", "int": "int4", "integer": "int4", "bigint": "int8", "real": "float4", "float": "float8",
	"double": "float8", "decimal": "numeric", "dec": "numeric", "boolean": "bool", "char": "bpchar", "character": "bpchar",
}

// typeName returns the internal name of the type that begins at an index, or of its elements.
func (s syntax) typeName(i int) string {
	last := s.At(s.lastPart(i))
	end := s.typeNameEnd(i)
	switch {
	case last.Class != sqltext.Word:
		return cmp.Or(last.Name(), unnamed)
	case last.Is("char character") && s.At(i+1).Is("varying"):
		return "varchar"
	case last.Is("time timestamp") && end > i+3 && s.At(end-3).Is("with"):
		return last.Name() + "tz"
	}
	return cmp.Or(internalTypeNames[last.Name()], last.Name())
}
