package typedcolumns

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/apache/iceberg-go"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// Limits bound the columns that values can add to a table.
type Limits struct {
	Columns   int // maximum number of fields with typed columns
	NameBytes int // fields with longer names get no column
}

// Set is the typed columns of one table, with the changes that the next commit makes. It is safe for concurrent use, so
// that the partitions of a topic agree on what is new.
type Set struct {
	// Unfit is where the writers that share the set add up Shredder.Unfit until their files are committed.
	Unfit atomic.Int64

	limits Limits
	format Format
	schema int
	topic  string
	fixed  datafile.Names
	order  []int // the ids of the schema's columns

	decoding *Decoding // nil for the zero value

	mu       sync.RWMutex
	version  int
	declared map[string]string // the topic's types by path; nil unless nested fields follow them
	nextID   int
	list     []Column               // by id
	fields   map[field][]int        // positions in list, except those of Empty columns
	known    map[field]bool         // the fields that have had any column, with their names in lower case
	names    map[string]bool        // in lower case, because engines ignore case
	ranks    map[field]int          // the order in which the fields were met; see rank
	learned  map[learnedWriter]bool // the writers whose types the columns hold already
}

// NewSet reads the columns of a table's schema. lastID is the highest column id that the table has ever assigned.
func NewSet(schema *iceberg.Schema, lastID int, limits Limits) *Set {
	s := &Set{
		limits: limits, schema: schema.ID, nextID: lastID + 1, fields: map[field][]int{}, names: map[string]bool{},
		fixed: FixedNames(schema), ranks: map[field]int{}, known: map[field]bool{},
	}

	for _, f := range schema.Fields() {
		s.order = append(s.order, f.ID)
	}

	byID := slices.SortedFunc(slices.Values(schema.Fields()), func(a, b iceberg.NestedField) int { return a.ID - b.ID })
	for _, f := range slices.DeleteFunc(byID, isExpected) {
		s.names[strings.ToLower(f.Name)] = true
		c, ok := parseColumn(f)
		if !ok {
			continue
		}

		// Several columns of one field can look primary, because a variant's comment has no mark. The oldest is the
		// primary column, unless a later one was widened or declared.
		duplicate := func(i int) bool { return s.list[i].kind == c.kind && s.list[i].Comment() == f.Doc }
		switch older := s.find(c.key(), Primary); {
		case older == nil || c.Role != Primary:
		case slices.ContainsFunc(s.fields[c.key()], duplicate): // an engine copied the comment
			continue
		case c.origin == inferred:
			c.Role = Variant
		default:
			older.Role = Variant
		}
		s.insert(c)
	}
	return s
}

func (s *Set) insert(c Column) {
	c.Schema = s.schema
	c.decoding = s.decoding
	c.fixed = s.fixed
	if c.Role != Empty {
		s.fields[c.key()] = append(s.fields[c.key()], len(s.list))
	}
	for _, name := range namesOf(&c.Column, c.Field) {
		s.known[field{c.Source, autotype.Fold(name)}] = true
	}
	s.list = append(s.list, c)
}

// SetFormat says which parts of records add columns. Call it before any other method.
func (s *Set) SetFormat(f Format) {
	s.format = f
	s.dropGuesses()
}

// SetTopic names the topic, whose subjects are preferred if several have a schema. Call it before any other method.
func (s *Set) SetTopic(name string) { s.topic = name }

// add creates a column, with new ids.
func (s *Set) add(c Column) {
	c.New, c.firstNewID = true, s.nextID
	c.Column = withIDs(c.Column, &s.nextID, true)
	c.rank = s.rank(c.key())
	s.insert(c)
	s.version++
}

// rank returns a field's place in the order in which the set has met its fields, and gives a new field the next place.
// New columns are added to the table's schema in this order.
func (s *Set) rank(f field) int {
	if s.ranks[f] == 0 {
		s.ranks[f] = len(s.ranks) + 1
	}
	return s.ranks[f]
}

// canAddColumn reports whether the limits allow a column for one more field.
func (s *Set) canAddColumn(nameBytes int) bool {
	return nameBytes > 0 && nameBytes <= s.limits.NameBytes && s.freeColumns() > 0
}

// freeColumns returns how many more fields may get a column.
func (s *Set) freeColumns() int {
	return s.limits.Columns - len(s.fields) + len(s.fields[field{source: Leftovers}])
}

// find returns a field's column with a role, or nil.
func (s *Set) find(f field, r Role) *Column {
	for _, i := range s.fields[f] {
		if s.list[i].Role == r {
			return &s.list[i]
		}
	}
	return nil
}

// target returns the column that must hold every value of a field: its pending column if it has one, and else its
// primary one. It returns nil if the field has neither.
func (s *Set) target(f field) *Column {
	return cmp.Or(s.find(f, Pending), s.find(f, Primary))
}

// Columns lists the columns by id. A nil Set has none.
func (s *Set) Columns() []Column {
	if s == nil {
		return nil
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.list)
}

// Version counts the changes since the set was read from its schema.
func (s *Set) Version() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.version
}

// String lists the columns, for logs.
func (s *Set) String() string {
	var names []string
	for _, c := range s.Columns() {
		names = append(names, fmt.Sprintf("%s %s", c.Name, cmp.Or(kindOf[c.kind].name, TypeName(c.Type()))))
	}
	return strings.Join(names, ", ")
}
