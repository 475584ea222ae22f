package autotype

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// Problem says why a value does not suit its place in a column.
type Problem uint8

// The problems. The cell lacks the value, except with AsText and Widens.
const (
	Outgrown Problem = iota // the column needs a field or a wider type, which Rules.Fit gives it within the limits
	Odd                     // the value is of another family
	Blank                   // the value is text that stands for a missing one
	Invalid                 // no column holds the value, as with NaN
	TooLarge                // the value's cells, including the null ones, exceed the arena's budget
	AsText                  // text holds the value, although its family has a type of its own
	Widens                  // an integer column holds a number such as 2.0, but would have been a double had that come first
	Excess                  // a declared type of numbers has too few digits for this one
)

// IsLoss reports whether the cell lacks a value that the record has.
func (p Problem) IsLoss() bool { return p != Blank && p != AsText && p != Widens }

// Remark describes a value that does not suit its place.
type Remark struct {
	Problem Problem
	Family  Family     // of a value that is AsText
	Number  NumberKind // likewise
	Field   int        // the id of the column or the nested field
	JSON    []byte
	Path    Path // from the column to the value, if it is a loss
}

// Plan is a column's type, prepared for reading. It is never modified.
type Plan struct {
	column   *datafile.Column
	fields   []Plan
	leaves   int
	isNested bool
	member   string         // the name under which most objects have the field
	exact    map[string]int // a struct's fields by the names of their members
	folded   map[string]int // and the first field for each name in lower case
	general  *decode.Type   // reads the types that have no rule here
	convert  Conversion     // nil unless the field is declared
}

// NewPlan prepares a column, which must not be modified afterwards. declared returns the conversion of a field that has a
// DeclaredType.
func NewPlan(c *datafile.Column, declared func(*datafile.Column) Conversion) *Plan {
	p := &Plan{column: c, leaves: c.Leaves(), member: MemberNames(c)[0]}
	for i := range c.Fields {
		p.fields = append(p.fields, *NewPlan(&c.Fields[i], declared))
		p.fields[i].isNested = true
	}
	if c.DeclaredType != "" {
		p.convert = declared(c)
	}
	if c.Kind == datafile.Struct {
		p.exact, p.folded = indexFields(c.Fields)
	}
	if !hasOwnRule(c) {
		p.general = decode.ColumnType(c)
	}
	return p
}

// hasOwnRule reports whether this package reads a column's values itself. Package decode reads decimals, and the types
// that only schemas give.
func hasOwnRule(c *datafile.Column) bool {
	switch c.Kind {
	case datafile.Binary, datafile.UUID, datafile.Decimal:
		return false
	case datafile.Map:
		return c.Fields[0].Kind == datafile.String
	}
	return true
}

// MemberNames returns the names under which objects have a struct's field.
func MemberNames(c *datafile.Column) []string {
	if c.Aliases != nil {
		return c.Aliases
	}
	return []string{c.Name}
}

// Fold returns the same text for names that differ only in case.
func Fold(name string) string { return strings.ToLower(name) }

func indexFields(fields []datafile.Column) (exact, folded map[string]int) {
	exact, folded = map[string]int{}, map[string]int{}
	for i := len(fields) - 1; i >= 0; i-- {
		for _, name := range MemberNames(&fields[i]) {
			exact[name] = i
			folded[Fold(name)] = i
		}
	}
	return exact, folded
}

// Reader fills cells from JSON. It is not safe for concurrent use.
type Reader struct {
	Arena *decode.Arena
	// Remarks are those of the last Read. Beyond MaxRemarks, it keeps only one for each problem and field.
	Remarks []Remark
	// Marks collects those of structs and nested fields. The caller empties it.
	Marks []Mark

	json      []byte
	hasLoss   bool
	respelled []member // a stack, since objects are nested
	mayRepeat bool     // some object of the value may have a name twice
	onlyLast  bool     // the objects are read without their superseded members
}

// MaxRemarks bounds the remarks on one value.
const MaxRemarks = 4096

// member is a member of an object whose name no field has in that spelling.
type member struct {
	name    []byte
	at, end int
}

// Read fills a cell from a valid JSON value. The cell aliases the value and the arena. A cell that lacks its value is
// Lost.
//
// If an object repeats a name, the last value wins. The earlier ones must leave no remark either, or their counts would
// turn a field into text and back forever. Finding them takes another scan, so the first reading only looks for signs.
func (r *Reader) Read(p *Plan, raw []byte, cell *datafile.Cell) {
	r.json = raw
	r.mayRepeat = false
	r.onlyLast = false
	done := r.readWhole(p, cell)
	if r.mayRepeat {
		r.onlyLast = true
		done = r.readWhole(p, cell)
		cell.Inexact = true
	}

	if !done {
		r.Remarks = r.Remarks[:0]
		r.lose(TooLarge, p, raw, cell)
	}
}

// readWhole fills a cell from the whole value, and returns false if it exceeds the arena's budget or must be read again.
func (r *Reader) readWhole(p *Plan, cell *datafile.Cell) bool {
	r.Remarks = r.Remarks[:0]
	r.hasLoss = false
	*cell = datafile.Cell{}
	return r.Arena.Try(func() bool {
		r.read(p, 0, cell)
		return r.onlyLast || !r.mayRepeat
	})
}

func (r *Reader) walkObject(at int, member func(name []byte, at int) (end int)) (end int) {
	if r.onlyLast {
		return jsonscan.WalkLast(r.json, at, member)
	}
	return jsonscan.WalkObject(r.json, at, member)
}

func (r *Reader) remark(problem Problem, p *Plan, raw []byte) {
	r.add(Remark{Problem: problem, Field: p.column.ID, JSON: raw})
}

func (r *Reader) add(remark Remark) {
	r.hasLoss = r.hasLoss || remark.Problem.IsLoss()
	isAlike := func(other Remark) bool { return other.Problem == remark.Problem && other.Field == remark.Field }
	if len(r.Remarks) < MaxRemarks || !slices.ContainsFunc(r.Remarks[MaxRemarks:], isAlike) {
		r.Remarks = append(r.Remarks, remark)
	}
}

func (r *Reader) lose(problem Problem, p *Plan, raw []byte, cell *datafile.Cell) {
	*cell = datafile.Cell{Lost: true}
	r.remark(problem, p, raw)
}

// readNested is read for a member or an element.
func (r *Reader) readNested(p *Plan, step Step, at int, cell *datafile.Cell) (end int) {
	earlier := len(r.Remarks)
	end = r.read(p, at, cell)
	if r.hasLoss {
		Enclose(r.Remarks[earlier:], step)
	}
	return end
}

// read fills a cell from the value that begins at a position, and returns the position after it. Null leaves the cell
// as it is.
func (r *Reader) read(p *Plan, at int, cell *datafile.Cell) (end int) {
	first, kind := r.json[at], p.column.Kind
	switch {
	case first == 'n':
		r.mark(p, HasNull)
		return at + len("null")
	case p.convert != nil:
		return r.readDeclared(p, at, cell)
	case first == '{' && kind == datafile.Struct:
		return r.readStruct(p, at, cell)
	case first == '{' && kind == datafile.Map && p.general == nil:
		return r.readMap(p, at, cell)
	case first == '[' && kind == datafile.List:
		return r.readList(p, at, cell)
	}

	_, end, plain := jsonscan.MemberValue(r.json, at)
	raw := r.json[at:end]
	if kind == datafile.Double && p.isNested {
		r.mark(p, marksOfNumber(raw)) // Any other value gets a remark or the mark Altered.
	}

	switch {
	case putCommon(p.column, raw, plain, cell):
	case first == '{' || first == '[':
		r.putNested(p, raw, cell)
	default:
		var v scalar
		v.parse(raw)
		r.putScalar(p, &v, raw, cell)
	}
	return end
}

// putCommon is a shortcut for the usual values of a column, and returns false for all others. plain means that the value
// is a string of ASCII without escapes.
func putCommon(c *datafile.Column, raw []byte, plain bool, cell *datafile.Cell) bool {
	if !plain {
		return (c.Kind == datafile.Long || c.Kind == datafile.Double) && decode.PutShortNumber(cell, c.Kind, raw)
	}

	text := raw[1 : len(raw)-1]
	if c.Kind != datafile.String || c.Undecided || MayBeTime(text) {
		return PutTime(cell, c.Kind, text)
	}
	cell.Valid = true
	cell.Bytes = text
	return true
}

// putNested fills a cell from an object or an array, where the column is neither of its kinds.
func (r *Reader) putNested(p *Plan, raw []byte, cell *datafile.Cell) {
	family := Objects
	if raw[0] == '[' {
		family = Arrays
	}

	switch {
	case p.general != nil:
		r.putGeneral(p, raw, cell)
	case p.column.Kind != datafile.String:
		r.lose(Odd, p, raw, cell)
	case p.column.Undecided:
		r.lose(Outgrown, p, raw, cell)
	case !utf8.Valid(raw):
		r.lose(Invalid, p, raw, cell)
	default:
		*cell = datafile.Cell{Valid: true, Bytes: raw}
		r.add(Remark{Problem: AsText, Family: family, Field: p.column.ID, JSON: raw})
	}
}

func (r *Reader) putGeneral(p *Plan, raw []byte, cell *datafile.Cell) {
	r.Arena.ReadJSON(p.general, raw, cell)
	if !cell.Valid {
		r.lose(Odd, p, raw, cell)
	}
}

func (r *Reader) putScalar(p *Plan, v *scalar, raw []byte, cell *datafile.Cell) {
	c := p.column
	if c.Kind != datafile.String && !v.invalid {
		if spelled, ok := v.unquoted(); ok && spelled.family == familyOf(c.Kind) {
			r.mark(p, Altered)
			r.putRelated(p, &spelled, raw, cell)
			return
		}
	}

	switch {
	case IsNaN(raw):
		r.lose(Blank, p, raw, cell)
	case v.invalid:
		r.lose(Invalid, p, raw, cell)
	case c.Kind == datafile.String:
		r.putText(p, v, raw, cell)
	case v.family == familyOf(c.Kind):
		r.putRelated(p, v, raw, cell)
	case v.blank():
		r.lose(Blank, p, raw, cell)
	case p.general != nil && !isWideInteger(c): // A schema's type also takes its values in quotes.
		r.putGeneral(p, raw, cell)
	default:
		r.lose(Odd, p, raw, cell)
	}
}

func (r *Reader) putText(p *Plan, v *scalar, raw []byte, cell *datafile.Cell) {
	if p.column.Undecided && !v.blank() {
		r.lose(Outgrown, p, raw, cell)
		return
	}

	*cell = datafile.Cell{Valid: true, Bytes: v.text}
	if v.family != Texts {
		r.add(Remark{Problem: AsText, Family: v.family, Number: v.numberKind(), Field: p.column.ID, JSON: raw})
	}
}

// putRelated fills a cell from a value of the column's family.
func (r *Reader) putRelated(p *Plan, v *scalar, raw []byte, cell *datafile.Cell) {
	n := v.needs()
	if v.isLong && n&needsDouble != 0 && p.column.Kind == datafile.Long {
		// Files of version 0.8.0 have this cell, so it stays until the column is replaced.
		*cell = datafile.Cell{Valid: true, Int: v.int}
		r.mark(p, Altered)
		r.remark(Widens, p, raw)
		return
	}
	if n != 0 && n.widens(p.column) {
		r.lose(Outgrown, p, raw, cell)
		return
	}

	switch kind := p.column.Kind; {
	case p.general != nil:
		r.putGeneral(p, raw, cell)
	case kind == datafile.Double && !v.isDouble:
		r.lose(Odd, p, raw, cell)
	case HoldsTimes(kind):
		v.putTime(cell, kind)
	default:
		*cell = datafile.Cell{Valid: true, Int: v.int, Float: v.float}
	}
}

func (r *Reader) readStruct(p *Plan, at int, cell *datafile.Cell) (end int) {
	items, ok := r.Arena.Take(len(p.fields))
	if !ok {
		return r.skip(at)
	}
	*cell = datafile.Cell{Valid: true, Items: items}

	outer := len(r.respelled)
	next := 0 // Most objects repeat the order of the fields, which saves looking their names up.
	end = r.walkObject(at, func(name []byte, at int) int {
		if next == len(p.fields) || p.fields[next].member != string(name) {
			i, known := p.exact[string(name)]
			if !known {
				end := r.skip(at)
				r.respelled = append(r.respelled, member{name, at, end})
				return end
			}
			next = i
		}

		field, item := &p.fields[next], &items[next]
		next++
		r.mayRepeat = r.mayRepeat || item.Valid || item.Lost
		return r.readNested(field, Step{Name: name}, at, item)
	})

	for i := outer; i < len(r.respelled); i++ {
		m := r.respelled[i]
		isFollowed := i+1 < len(r.respelled)
		r.mayRepeat = r.mayRepeat || (isFollowed && r.json[m.at] != 'n')
		r.putRespelled(p, m, items)
	}
	r.respelled = r.respelled[:outer]

	for i := range items {
		r.chargeEmpty(&p.fields[i], &items[i])
	}
	return end
}

// putRespelled fills the field that has a member's name in another case. If the object has filled that field already,
// the member needs one of its own.
func (r *Reader) putRespelled(p *Plan, m member, items []datafile.Cell) {
	raw := r.json[m.at:m.end]
	i, known := p.folded[Fold(string(m.name))]
	switch {
	case jsonscan.IsNull(raw):
		r.mark(p, HasOtherNull)
	case m.name == nil:
		r.remark(Invalid, p, raw)
	case !known || items[i].Valid || items[i].Lost:
		r.mark(p, Altered)
		r.add(Remark{Problem: Outgrown, Field: p.column.ID, JSON: raw, Path: Path{{Name: m.name}}})
	default:
		r.mark(p, Altered)
		r.readNested(&p.fields[i], Step{Name: m.name}, m.at, &items[i])
	}
}

func (r *Reader) readList(p *Plan, at int, cell *datafile.Cell) (end int) {
	*cell = datafile.Cell{Valid: true}
	return jsonscan.WalkArray(r.json, at, func(at int) int {
		entry, ok := r.Arena.Extend(cell, 1)
		if !ok {
			return r.skip(at)
		}
		end := r.readNested(&p.fields[0], Step{InArray: true, Index: len(cell.Items) - 1}, at, &entry[0])
		r.chargeEmpty(&p.fields[0], &entry[0])
		return end
	})
}

func (r *Reader) readMap(p *Plan, at int, cell *datafile.Cell) (end int) {
	*cell = datafile.Cell{Valid: true}
	end = r.walkObject(at, func(name []byte, at int) int {
		if name == nil {
			r.remark(Invalid, p, nil)
			return r.skip(at)
		}

		entry, ok := r.Arena.Extend(cell, 2)
		if !ok {
			return r.skip(at)
		}
		entry[0] = datafile.Cell{Valid: true, Bytes: name}
		end := r.readNested(&p.fields[1], Step{Name: name}, at, &entry[1])
		r.chargeEmpty(&p.fields[1], &entry[1])
		if p.fields[1].column.Undecided && entry[1].Valid { // Even blank text tells a struct from a map.
			r.add(Remark{Problem: Outgrown, Field: p.column.ID, JSON: r.json[at:end], Path: Path{{Name: name}}})
		}
		return end
	})

	decode.UniqueKeys(cell)
	r.mayRepeat = r.mayRepeat || cell.Inexact
	return end
}

// chargeEmpty charges the arena for a nested cell without items. In a data file, that takes up a value in each of its
// primitive fields.
func (r *Reader) chargeEmpty(p *Plan, cell *datafile.Cell) {
	if p.leaves > 1 && len(cell.Items) == 0 {
		r.Arena.Spend(p.leaves - 1)
	}
}

func (r *Reader) skip(at int) (end int) {
	_, end, _ = jsonscan.MemberValue(r.json, at)
	return end
}
