package catalog

import (
	_ "embed"
	"strconv"
	"strings"
	"sync"
)

// This file has the facts about types that pg_type shows.

//go:embed types.txt
var typesFile string

// typeFacts is a row of pg_type. Its texts are only passed on.
type typeFacts struct {
	oid, element, array uint32
	name, sqlName       string

	size, isByValue, kind, category, isPreferred, alignment, storage, collation string

	// functions are typinput, typoutput, typreceive and typsend. One that a type lacks has the OID 0.
	functions [4]function
}

type function struct {
	oid  uint32
	name string
}

var allTypes = sync.OnceValue(func() (all []*typeFacts) {
	for line := range strings.Lines(typesFile) {
		if strings.HasPrefix(line, "#") {
			continue
		}

		t := parseType(strings.Split(strings.TrimSpace(line), "|"))
		all = append(all, t)
		if t.array != 0 {
			all = append(all, t.arrayFacts())
		}
	}
	return all
})

var typesByOID = sync.OnceValue(func() map[uint32]*typeFacts {
	byOID := map[uint32]*typeFacts{}
	for _, t := range allTypes() {
		byOID[t.oid] = t
	}
	return byOID
})

func parseType(fields []string) *typeFacts {
	t := &typeFacts{
		oid: mustOID(fields[0]), name: fields[1], sqlName: fields[2], size: fields[3], isByValue: fields[4], kind: fields[5],
		category: fields[6], isPreferred: fields[7], element: mustOID(fields[8]), array: mustOID(fields[9]),
		alignment: fields[10], storage: fields[11], collation: fields[12],
	}
	for i, field := range fields[13:] {
		name, oid, _ := strings.Cut(field, ":")
		t.functions[i] = function{mustOID(oid), name}
	}
	return t
}

func (t *typeFacts) arrayFacts() *typeFacts {
	array := &typeFacts{
		oid: t.array, name: "_" + t.name, sqlName: t.sqlName + "[]", size: "-1", isByValue: "f", kind: "b", category: "A",
		isPreferred: "f", element: t.oid, alignment: "i", storage: "x", collation: t.collation,
		functions: [4]function{{750, "array_in"}, {751, "array_out"}, {2400, "array_recv"}, {2401, "array_send"}},
	}
	if t.alignment == "d" {
		array.alignment = "d"
	}
	if t.name == "record" {
		array.kind = "p"
		array.category = "P"
	}
	return array
}

// mustOID reads an OID in one of this package's files.
func mustOID(digits string) uint32 {
	oid, err := strconv.ParseUint(digits, 10, 32)
	if err != nil {
		panic("malformed OID in the catalog: " + digits)
	}
	return uint32(oid)
}
