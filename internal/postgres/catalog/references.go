package catalog

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/postgres/builtin"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file converts between the names and the OIDs of objects, for regclass and its kin.

// callerOID is that of the only role.
const callerOID = 10

// directory has the objects of one kind.
type directory struct {
	kind    string        // as an error names it
	missing sqlstate.Code // the error for an unknown name
	names   map[uint32]string
	oids    map[string]uint32 // by each spelling

	namesSQL, oidsSQL func() string // the two maps in DuckDB, to which they travel only if a query needs them
}

func newDirectory(kind string, missing sqlstate.Code) *directory {
	return &directory{kind: kind, missing: missing, names: map[uint32]string{0: "-"}, oids: map[string]uint32{"-": 0}}
}

// add takes the name that is printed for an object, and its other spellings.
func (d *directory) add(oid uint32, printed string, spellings ...string) {
	d.names[oid] = printed
	for _, spelling := range append(spellings, printed) {
		d.oids[spelling] = oid
	}
}

// decoration matches what makes no other name of a spelling: quotes, the system schema, and modifiers or arguments.
const decoration = `^\s*"?pg_catalog"?\.|^\s+|\s+$|"|\s*\([^()]*\)`

var decorationPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(decoration) })

func (d *directory) find(name string) (oid uint32, ok bool) {
	oid, ok = d.oids[name]
	if !ok {
		oid, ok = d.oids[decorationPattern().ReplaceAllString(strings.ToLower(name), "")]
	}
	return oid, ok
}

// directoryOf returns the objects that a type such as regclass refers to.
func (r *Reading) directoryOf(t types.Type) (_ *directory, err error) {
	if known := r.directories[t.OID]; known != nil {
		return known, nil
	}

	r.env.IsVolatile = true
	var d *directory
	switch {
	case t.Is(types.RegClass):
		d, err = r.relationDirectory()
	case t.Is(types.RegType):
		d = typeDirectory()
	case t.Is(types.RegNamespace):
		d = newDirectory("schema", sqlstate.InvalidSchemaName)
		for _, s := range schemas {
			d.add(s.oid, s.name)
		}
	case t.Is(types.RegRole):
		d = newDirectory("role", sqlstate.UndefinedObject)
		d.add(callerOID, builtin.QuoteName(r.session.User), r.session.User)
	default:
		d = functionDirectory()
	}
	if err != nil {
		return nil, err
	}

	d.namesSQL = sync.OnceValue(func() string { return r.mapSQL(d.names, "UINTEGER, VARCHAR") })
	d.oidsSQL = sync.OnceValue(func() string { return r.mapSQL(d.oids, "VARCHAR, UINTEGER") })
	r.directories[t.OID] = d
	return d, nil
}

func (r *Reading) relationDirectory() (*directory, error) {
	tables, err := r.tables()
	if err != nil {
		return nil, err
	}

	d := newDirectory("relation", sqlstate.UndefinedTable)
	current := r.session.Settings.Schema()
	for _, t := range tables {
		qualified := t.schema.name + "." + t.name
		if t.schema.name == current && findSystemRelation("", t.name) == nil {
			d.add(t.oid, builtin.QuoteName(t.name), t.name, qualified, r.session.Database+"."+qualified)
		} else {
			d.add(t.oid, t.schema.name+"."+builtin.QuoteName(t.name), qualified, r.session.Database+"."+qualified)
		}
	}
	for qualified, system := range systemRelations() {
		d.add(system.oid, strings.TrimPrefix(qualified, systemSchema+"."))
	}
	return d, nil
}

func typeDirectory() *directory {
	aliases := map[string][]string{
		"int4": {"int"}, "numeric": {"decimal", "dec"}, "float8": {"float"}, "bpchar": {"char"}, "varchar": {"char varying"},
	}

	d := newDirectory("type", sqlstate.UndefinedObject)
	for _, t := range allTypes() { // An array comes after its element, and char after "char".
		spellings := append([]string{t.name}, aliases[t.name]...)
		d.add(t.oid, t.sqlName, spellings...)
		for _, spelling := range spellings {
			d.oids[spelling+"[]"] = t.array
		}
	}
	return d
}

func functionDirectory() *directory {
	d := newDirectory("function", sqlstate.UndefinedFunction)
	for _, t := range allTypes() {
		for _, f := range t.functions {
			d.add(f.oid, f.name)
		}
	}
	return d
}

// Cast implements builtin.Extension.
func (r *Reading) Cast(_ *builtin.Env, v builtin.Value, to types.Type) (_ builtin.Value, isHandled bool, err error) {
	switch {
	case v.Type.IsReference() && to.Is(types.Text):
		sql, err := r.nameSQL(v.Type, v.SQL, "CAST($1 AS VARCHAR)")
		return builtin.Value{SQL: sql, Type: to}, true, err
	case to.IsReference() && (v.Type.Category == 'S' || v.Type.Is(types.Unknown)):
		v, err = r.readReference(v, to)
		return v, true, err
	}
	return v, false, nil
}

// nameSQL returns the SQL for the name of an OID. otherwise is a template for an OID that no object has.
func (r *Reading) nameSQL(t types.Type, oid, otherwise string) (string, error) {
	d, err := r.directoryOf(t)
	if err != nil {
		return "", err
	}
	return builtin.Expand("coalesce("+d.namesSQL()+"[$1], "+otherwise+")", oid), nil
}

// readReference takes a name, or an OID in digits.
func (r *Reading) readReference(text builtin.Value, t types.Type) (builtin.Value, error) {
	if text.Constant != nil {
		oid, err := r.readConstant(*text.Constant, t)
		return builtin.Value{SQL: fmt.Sprintf("CAST(%d AS UINTEGER)", oid), Type: t, Constant: new(fmt.Sprint(oid))}, err
	}

	d, err := r.directoryOf(t)
	if err != nil {
		return text, err
	}
	sql := builtin.Let(func(name ...string) string {
		oid := "coalesce(" + d.findSQL(name[0]) + ", TRY_CAST(" + name[0] + " AS UINTEGER))"
		return builtin.Expand(builtin.CheckWith("$1 IS NULL", d.missing, `'`+d.kind+` "' || $2 || '" does not exist'`, "$1"), oid, name[0])
	}, text.SQL)
	return builtin.Value{SQL: sql, Type: t}, nil
}

func (r *Reading) readConstant(text string, t types.Type) (uint32, error) {
	if oid, err := strconv.ParseUint(text, 10, 32); err == nil {
		return uint32(oid), nil
	}
	// Clients name a catalog when they look for comments, which needs no list of the tables.
	if system := findSystemRelation("", strings.TrimPrefix(text, systemSchema+".")); system != nil && t.Is(types.RegClass) {
		return system.oid, nil
	}

	d, err := r.directoryOf(t)
	if err != nil {
		return 0, err
	}
	oid, ok := d.find(text)
	if !ok {
		return 0, sqlstate.New(d.missing, "%s %.300q does not exist", d.kind, text)
	}
	return oid, nil
}

// findSQL is find in DuckDB. It gives NULL for an unknown name.
func (d *directory) findSQL(name string) string {
	oids := d.oidsSQL()
	return builtin.Expand("coalesce("+oids+"[$1], "+oids+"[regexp_replace(lower($1), '"+decoration+"', '', 'g')])", name)
}

// mapSQL returns the SQL for a map, given DuckDB's types for its keys and values.
func (r *Reading) mapSQL(entries any, keyAndValue string) string {
	return fmt.Sprintf(`from_json(%s, '"MAP(%s)"')`, r.jsonVariable(entries), keyAndValue)
}

// toReference emits to_regclass and its kin.
func toReference(r *Reading, c *builtin.Call) (string, error) {
	d, err := r.directoryOf(c.Result)
	if err != nil {
		return "", err
	}
	return d.findSQL(c.Args[0].SQL), nil
}

// formatType puts the modifier of a numeric, a text or a time after the first words of its type's name.
func formatType(r *Reading, c *builtin.Call) (string, error) {
	name, err := r.nameSQL(types.RegType, c.Args[0].SQL, "CASE WHEN $1 IS NOT NULL THEN '???' END")
	const modified = `regexp_replace($1, '^(numeric|character varying|character|timestamp|time)\b', '\1' ||
		CASE WHEN coalesce($2, -1) < 0 THEN '' WHEN $1 ^@ 'numeric' THEN printf('(%d,%d)', ($2 - 4) >> 16, ($2 - 4) & 65535)
		WHEN $1 ^@ 'time' THEN printf('(%d)', $2) ELSE printf('(%d)', $2 - 4) END)`
	return builtin.Expand(modified, name, c.Args[1].SQL), err
}
