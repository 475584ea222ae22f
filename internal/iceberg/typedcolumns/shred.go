package typedcolumns

import (
	"context"
	"slices"

	"github.com/korvet-io/korvet/internal/iceberg/autotype"
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/record"
	"github.com/korvet-io/korvet/internal/schema"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// maxBindings bounds the writers' types that a Shredder remembers.
const maxBindings = 256

// Shredder splits records into the columns of one data file. It is not safe for concurrent use.
type Shredder struct {
	// Partition is that of the next records. The set needs it to say which record has changed a column.
	Partition int32

	columns []Column
	objects [sources]map[string]*fieldColumns // by the name of a JSON member; nil if a source takes no plain JSON
	starts  [sources]fieldColumns             // their next is the member that began the previous object
	unnamed fieldColumns                      // stands for a member whose name is not UTF-8, which is skipped
	lastID  int                               // the highest id in the columns
	rules   []coercion                        // by column: how it reads JSON, unless it is Auto

	set     *Set // learns from the records; nil if the columns are fixed
	version int  // of the set when it had these columns
	format  Format
	// follows says, for each source, whether the columns adapt to its plain JSON and to its decoded values. They do if
	// the format adds columns for that form, or if columns of that form exist already.
	follows [sources]struct{ plain, decoded bool }

	reader, ahead reader // for Split and for Learn
	bindings      [sources]map[writerType]*rootBinding
	converter     converter
	auto          autoShredder
	leftovers     leftovers
	cells         []datafile.Cell
	carrier       *carrier // nil until a row without a value comes

	// These describe the last record.
	at         Position
	unfit      int
	reasons    [sources]Reason
	misfits    []MisfitValue
	overflowed map[Misfit]bool // the kinds of the misfits beyond maxMisfits
	keyForm    uint32
}

// writerType is a type together with its writer, which may be nil. Two messages of one schema can share a type.
type writerType struct {
	typ    *decode.Type
	writer *decode.Writer
}

// NewShredder returns a shredder for the columns of a file, omitting those that are not Written.
func NewShredder(all []Column) *Shredder {
	columns := Written(all)
	s := &Shredder{
		columns: columns, cells: make([]datafile.Cell, len(columns)), rules: make([]coercion, len(columns)),
	}
	s.auto.plans = make([]*autotype.Plan, len(columns))
	s.objects[Value] = map[string]*fieldColumns{}
	s.follows[Value].plain = true
	if len(columns) > 0 {
		s.reader.use(columns[0].decoding.orZero())
	}

	for i := range columns {
		walkFields(&columns[i].Column, func(f *datafile.Column) { s.lastID = max(s.lastID, f.ID) })
		s.reader.wants(columns[i].Source, columns[i].input != plainJSON)
		s.rules[i] = columns[i].coercion()
		if columns[i].input != schemaOnly || columns[i].Auto() {
			s.index(i)
		}
	}
	s.indexAuto(all)

	s.leftovers.position = slices.IndexFunc(columns, Column.HoldsLeftovers)
	if s.leftovers.position != none { // Even without Expect, the fields that have no column must be noted.
		s.format = Format{Debezium: s.reader.unwraps, KeySchema: s.reader.decodesKeys}
	}
	return s
}

// Shredder returns a shredder for the set's current columns. The set learns each schema that the shredder meets.
func (s *Set) Shredder() *Shredder {
	s.mu.RLock()
	defer s.mu.RUnlock()
	sh := NewShredder(s.list)
	sh.auto.isFull = s.freeColumns() <= 0
	sh.auto.hasRoom = s.freeColumns() > s.empties()
	sh.set, sh.version = s, s.version
	sh.reader.use(s.decoding.orZero())
	sh.Expect(s.format)
	return sh
}

// Expect says which parts of records should have columns, and are counted if they do not. Call it before Split.
func (s *Shredder) Expect(f Format) {
	s.format = f
	for source := range sources {
		plain, decoded := f.adds(source)
		s.follows[source].plain, s.follows[source].decoded = plain, decoded
		if plain || decoded {
			s.reader.wants(source, decoded)
		}
		if plain && s.objects[source] == nil {
			s.objects[source] = map[string]*fieldColumns{}
		}
	}

	for i := range s.columns {
		if c := &s.columns[i]; c.FromSchema() {
			s.follows[c.Source].decoded = true
		} else {
			s.follows[c.Source].plain = true
		}
	}
	s.ahead = s.reader
}

// Stale reports whether the set has changed since the shredder was created.
func (s *Shredder) Stale() bool { return s.set != nil && s.set.Version() != s.version }

// Typed lists the columns in the form that data files use.
func (s *Shredder) Typed() []datafile.Column { return DataColumns(s.columns) }

// FileOptions returns the options of a data file with the shredder's columns.
func (s *Shredder) FileOptions(o datafile.Options) datafile.Options {
	o.Typed = s.Typed()
	if len(s.columns) > 0 {
		o.Names = s.columns[0].fixed
	}
	return o
}

// Split splits a record into cells, which alias it and are valid until the next call. What cannot be decoded gives
// nulls. If fits is false, another Shredder may hold more of the record after Learn. Split fails only if the record
// names a schema and the registry cannot be read.
func (s *Shredder) Split(
	ctx context.Context, schemas schema.Source, r *record.Record,
) (cells []datafile.Cell, fits bool, err error) {
	if err := s.reader.read(ctx, schemas, r); err != nil {
		return nil, false, err
	}

	s.begin(len(r.Key) + len(r.Value))
	s.at = Position{s.Partition, r.Offset}
	fits = true
	for source := range sources {
		p := &s.reader.parts[source]
		p.at = s.at
		var b *rootBinding
		if p.Type != nil {
			b, err = s.binding(ctx, schemas, source, p)
			if err != nil {
				return nil, false, err
			}
		}
		if p.present || p.Type != nil {
			fits = s.putPart(source, p, b) && fits
		}
	}

	s.checkEvent(r)
	return s.cells, s.putLeftovers() && fits, nil
}

// Cells is Split for a value of plain JSON.
func (s *Shredder) Cells(value []byte) (cells []datafile.Cell, fits bool) {
	s.begin(len(value))
	p := &s.reader.parts[Value]
	*p = part{object: payload(value)}
	fits = len(value) == 0 || s.putPart(Value, p, nil)
	return s.cells, s.putLeftovers() && fits
}

func (s *Shredder) begin(size int) {
	clear(s.cells)
	s.converter.reset(size)
	s.unfit = 0
	s.reasons = [sources]Reason{}
	s.forgetMisfits(0)
	s.auto.reader.Marks = s.auto.reader.Marks[:0]
	s.keyForm = 0
	s.leftovers.found = false
	s.leftovers.paths = s.leftovers.paths[:0]
}

// Unfit is how many values of the last record no column holds, not counting nulls. A key or value that cannot be
// decoded counts as one.
func (s *Shredder) Unfit() int { return s.unfit }

// putPart fills the cells of one source. It counts the values that they lack if the columns follow that source, and
// notes the reason if the format wants columns for the part and it has filled none. b is the binding of the part's
// type, or nil if it has none. fits is as in Split.
func (s *Shredder) putPart(source Source, p *part, b *rootBinding) (fits bool) {
	plain, decoded := s.format.adds(source)
	plain = plain && !s.format.prefersSchema(p)
	follows := s.follows[source]
	fits = true
	var hasColumns, counted bool

	if p.isPlain() && s.objects[source] != nil {
		noted := len(s.misfits)
		n, objectFits, valid := s.putObject(source, p.object, plain)
		hasColumns = valid && (plain || len(s.objects[source]) > 0)
		fits = objectFits
		counted = valid && follows.plain
		if counted {
			s.unfit += n
		} else {
			s.forgetMisfits(noted)
		}
	}

	if p.Type != nil {
		n, ok := s.putDecoded(source, p.Value, b)
		hasColumns = hasColumns || ok
		if follows.decoded {
			fits = fits && (n == 0 || !s.Stale())
			s.unfit += n
			counted = true
		}
	}

	if !plain && !decoded {
		return fits
	}

	if !counted {
		s.unfit++
	}
	lacksRow := source == Row && s.reader.lacksRow()
	if !hasColumns || lacksRow {
		s.reasons[source] = s.whyUnfilled(source, p)
	}
	return fits
}

// putDecoded fills the cells of a value that has a schema, and returns how many of its values they lack. It
// returns false if the value as a whole is lost.
func (s *Shredder) putDecoded(source Source, value decode.Value, r *rootBinding) (unfit int, ok bool) {
	v := &s.converter
	if !value.Cell.Valid {
		whole := source == Key || value.Type.Kind != datafile.Struct // Such a value has one column, like a field.
		return lostCount(value.Cell), whole || !value.Cell.Lost
	}

	v.lost = 0
	_, adds := s.format.adds(source)
	for i := range r.unheld {
		place := &r.unheld[i]
		cell := place.in(value.Cell)
		if !cell.Valid && !cell.Lost {
			continue
		}

		v.lost++
		if adds {
			s.noteWholeField(Misfit{Cause: NoColumn}, []byte(place.name), v.json(place.typ, cell))
		}
	}

	for i := range r.columns {
		b, before := &r.columns[i], v.lost
		v.unheld, v.unheldValues = v.unheld[:0], 0
		if from := b.source.in(value.Cell); b.coerced && from.Valid {
			s.coerce(b, from)
		} else {
			v.convert(&b.binding, from, &s.cells[b.position])
		}
		if v.overflowed != 0 {
			s.learnOverflow(&s.columns[b.position])
		}
		if !b.target {
			v.lost = before
		}
		if v.lost > before {
			s.noteLost(b, b.source.in(value.Cell), v.lost-before)
		}
	}

	v.putFallbacks(r.fallbacks, value.Cell, s.cells)
	s.putPathDefaults(r.paths)
	if v.exceeded() {
		s.clear(source)
		return 1, false
	}
	return v.lost, true
}

// learnOverflow has the set widen a column in which a decimal has just overflowed.
func (s *Shredder) learnOverflow(c *Column) {
	if s.set != nil {
		s.set.overflow(c.key(), s.converter.overflowed, s.at)
	}
	s.converter.overflowed = 0
}

func lostCount(c *datafile.Cell) int {
	if c.Lost {
		return 1
	}
	return 0
}

// coerce fills a declared column from the JSON text of a decoded field.
func (s *Shredder) coerce(b *columnBinding, from *datafile.Cell) {
	raw := s.converter.jsonToCoerce(s.columns[b.position].kind, b.from, from)
	if raw == nil {
		s.converter.lost++
		return
	}

	if b.path != "" {
		raw = jsonscan.Find(raw, b.path)
	}
	if !s.putCoerced(b.position, raw) {
		s.converter.lost++
	}
}

// binding returns how a writer's type fills the columns. The first time, the set learns the type.
func (s *Shredder) binding(ctx context.Context, schemas schema.Source, source Source, p *part) (*rootBinding, error) {
	key := writerType{p.Type, p.writer}
	if r := s.bindings[source][key]; r != nil {
		return r, nil
	}

	if s.follows[source].decoded && s.set != nil {
		if err := s.set.learnType(ctx, schemas, source, p); err != nil {
			return nil, err
		}
	}

	columns, writer := s.columns, ""
	if p.writer != nil {
		latest := s.columns
		if s.set != nil {
			latest = s.set.Columns()
		}
		columns, writer = withLatestNames(columns, latest, source), p.writer.String()
	}

	if n := len(s.bindings[source]); n == 0 || n == maxBindings {
		s.bindings[source] = map[writerType]*rootBinding{}
	}
	r := bindRoot(columns, source, p.Type, writer)
	s.bindings[source][key] = r
	return r, nil
}

// clear sets the cells of a source to null.
func (s *Shredder) clear(source Source) {
	for i := range s.columns {
		if s.columns[i].Source == source {
			s.cells[i] = datafile.Cell{}
		}
	}
}
