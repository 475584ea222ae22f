package builtin

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/korvet-io/korvet/internal/postgres/types"
)

// Entry is a row of the table of operators and functions.
//
// Its signature has the types' names in pg_type, and may begin with a Kind. Unless it begins with "nullable", a call
// with the constant NULL is NULL without Emit. Examples:
//
//	substr(text, int4) text
//	||(anyarray, anyelement) anyarray
//	nullable concat(any...) text
//	extract(text, date) numeric(20,0)
//	set jsonb_each(jsonb) (key text, value jsonb)
//	aggregate sum(int4) int8
type Entry struct {
	Signature string
	Emit      Emitter
}

// Emitter returns the SQL of a call, whose arguments have been cast to the signature's types. That of a set is a list.
type Emitter func(c *Call) (string, error)

// SQL returns the emitter for a template of Expand.
func SQL(template string) Emitter {
	return func(c *Call) (string, error) { return c.Expand(template), nil }
}

// Kind says where a function may stand.
type Kind string

// The kinds of functions.
const (
	Scalar    Kind = "scalar"
	Set       Kind = "set"       // returns rows
	Aggregate Kind = "aggregate" // also works over a window
	Ordered   Kind = "ordered"   // an aggregate whose last argument stands in WITHIN GROUP
	Window    Kind = "window"
)

// Function is an entry with its signature parsed.
type Function struct {
	Entry
	Name       string
	Kind       Kind
	Args       []types.Type
	IsVariadic bool // The last argument may repeat.
	Result     types.Type
	Column     string // the name of a result that is no record, if it has one besides the function's

	isNullable bool
}

// These stand in signatures for several types. The polymorphic arguments of one call are cast to a common type.
var (
	anyType     = types.Type{OID: 2276, Name: "any", SQLName: `"any"`, Category: 'P'}
	anyElement  = types.Type{OID: 2283, Name: "anyelement", SQLName: "anyelement", Category: 'P'}
	anyNonArray = types.Type{OID: 2776, Name: "anynonarray", SQLName: "anynonarray", Category: 'P'}
	anyArray    = types.Type{OID: 2277, Name: "anyarray", SQLName: "anyarray", Category: 'P'}
)

// areas has the parts of the table. They are functions, so that a broker without queries does not build them.
var areas []func() []Entry

// register adds a part to the table. It is called by init, since emitters look up other entries.
func register(area func() []Entry) { areas = append(areas, area) }

var table = sync.OnceValue(func() map[string][]*Function {
	var entries []Entry
	for _, area := range areas {
		entries = append(entries, area()...)
	}
	return Index(entries)
})

// Functions returns the whole table, in the order of its signatures.
func Functions() (all []*Function) {
	for _, overloads := range table() {
		all = append(all, overloads...)
	}
	slices.SortFunc(all, func(a, b *Function) int { return strings.Compare(a.Signature, b.Signature) })
	return all
}

// Index parses entries, and lists them by their names. It panics if a signature is malformed.
func Index(entries []Entry) map[string][]*Function {
	signature := regexp.MustCompile(`^(nullable )?(?:(set|aggregate|ordered|window) )?(\S+?)\((.*?)(\.\.\.)?\) (.+)$`)
	index := map[string][]*Function{}
	for _, entry := range entries {
		match := signature.FindStringSubmatch(entry.Signature)
		if match == nil {
			panic("malformed signature: " + entry.Signature)
		}

		f := &Function{Entry: entry, Name: match[3], Kind: Scalar, IsVariadic: match[5] != "", Result: mustType(match[6])}
		if match[2] != "" {
			f.Kind = Kind(match[2])
		}
		if fields := f.Result.Fields; len(fields) == 1 {
			f.Column = fields[0].Name
			f.Result = fields[0].Type
		}
		f.isNullable = match[1] != "" || (f.Kind != Scalar && f.Kind != Set)
		for arg := range strings.FieldsSeq(strings.ReplaceAll(match[4], ",", " ")) {
			f.Args = append(f.Args, mustType(arg))
		}
		index[f.Name] = append(index[f.Name], f)
	}
	return index
}

func mustType(name string) types.Type {
	if element, isArray := strings.CutSuffix(name, "[]"); isArray {
		return mustType(element).Array()
	}
	if list, isRecord := strings.CutPrefix(name, "("); isRecord {
		var fields []types.Field
		for field := range strings.SplitSeq(strings.TrimSuffix(list, ")"), ", ") {
			fieldName, typeName, _ := strings.Cut(field, " ")
			fields = append(fields, types.Field{Name: fieldName, Type: mustType(typeName)})
		}
		return types.RecordOf(fields...)
	}

	var precision, scale int
	if n, _ := fmt.Sscanf(name, "numeric(%d,%d)", &precision, &scale); n == 2 {
		return types.Fixed(precision, scale)
	}
	for _, t := range []types.Type{anyType, anyElement, anyNonArray, anyArray} {
		if t.Name == name {
			return t
		}
	}

	t, ok := types.ByName(name)
	if !ok {
		panic("unknown type in a signature: " + name)
	}
	return t
}

// forEach repeats entries for several types, with each in the place of T.
func forEach(typeNames string, entries ...Entry) (all []Entry) {
	parameter := regexp.MustCompile(`\bT\b`)
	for name := range strings.FieldsSeq(typeNames) {
		for _, entry := range entries {
			all = append(all, Entry{parameter.ReplaceAllString(entry.Signature, name), entry.Emit})
		}
	}
	return all
}

// strictly returns the emitter for a template that by itself would not be NULL wherever an argument is.
func strictly(template string) Emitter {
	return func(c *Call) (string, error) { return c.Expand(c.unlessNull(template)), nil }
}

// unlessNull returns a template that is NULL if any argument is.
func (c *Call) unlessNull(template string) string {
	var conditions []string
	for i, arg := range c.Args {
		if arg.Constant == nil {
			conditions = append(conditions, fmt.Sprintf("$%d IS NOT NULL", i+1))
		}
	}
	if conditions == nil {
		return template
	}
	return "CASE WHEN " + strings.Join(conditions, " AND ") + " THEN " + template + " END"
}

// optional returns the entries for a signature of which some last arguments may be left out.
func optional(count int, signature string, emit Emitter) (entries []Entry) {
	head, result, _ := strings.Cut(signature, ") ")
	for range count + 1 {
		entries = append(entries, Entry{head + ") " + result, emit})
		head = head[:max(strings.LastIndex(head, ","), strings.Index(head, "(")+1)]
	}
	return entries
}
