package postgres

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/korvet-io/korvet/internal/postgres/charset"
	"github.com/korvet-io/korvet/internal/postgres/settings"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

type column struct {
	name string
	typ  types.Type
}

func columnsOf(described []types.Field) ([]column, error) {
	if len(described) > math.MaxInt16 {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "a result can have at most %d columns", math.MaxInt16)
	}

	columns := make([]column, len(described))
	for i, d := range described {
		columns[i] = column{sqlstate.Clean(d.Name), d.Type}
	}
	return columns, nil
}

func sizeOf(columns []column) (bytes int) {
	for _, column := range columns {
		bytes += columnBytes + len(column.name)
	}
	return bytes
}

// sendDescription tells the client a portal's columns, or that it has no result.
func (c *session) sendDescription(p *portal) error {
	if p.columns == nil {
		c.send(&pgproto3.NoData{})
		return nil
	}
	if err := c.remember(p.statement, p.columns); err != nil {
		return err
	}

	encoding := c.settings.Encoding()
	fields := make([]pgproto3.FieldDescription, len(p.columns))
	for i, column := range p.columns {
		name, err := encoding.Encode(nil, []byte(column.name))
		if err != nil {
			return err
		}
		fields[i] = pgproto3.FieldDescription{
			Name: name, DataTypeOID: column.typ.ShownOID(), DataTypeSize: column.typ.Size, TypeModifier: column.typ.Modifier,
		}
		if p.resultFormats.isBinary(i) {
			fields[i].Format = pgtype.BinaryFormatCode
		}
	}
	c.send(&pgproto3.RowDescription{Fields: fields})
	return nil
}

// errChangedColumns is PostgreSQL's error after a table has changed. Drivers prepare the statement again.
var errChangedColumns = &sqlstate.Error{
	Code: sqlstate.FeatureNotSupported, Message: "cached plan must not change result type", Routine: "RevalidateCachedQuery",
}

// sendResult sends rows from the query of source, in the formats that p asks for. They differ for FETCH. If the source
// fails, it stays broken, so that it never seems to have reached its end.
func (c *session) sendResult(p, source *portal, maxRows int64, describes bool) (rows int64, err error) {
	if source.state == broken {
		return 0, sqlstate.New(sqlstate.NotInPrerequisiteState, "the portal cannot be run, because its query has failed")
	}

	err = c.interruptible(func(ctx context.Context) error {
		encoder, err := c.beginResult(ctx, p, source, describes)
		if err != nil || source.state == finished {
			return err
		}
		defer source.follow(ctx)()
		rows, err = c.sendRows(source, encoder, maxRows)
		return err
	})

	if err != nil {
		source.state = broken
	}
	if source.state != running {
		source.stop()
	}
	return rows, cmp.Or(err, c.recount(source), c.recount(p))
}

func (c *session) beginResult(ctx context.Context, p, source *portal, describes bool) (*rowEncoder, error) {
	expected := p.columns
	if expected == nil {
		expected = p.statement.columns
	}

	if source.state == ready {
		if err := c.start(ctx, source); err != nil {
			return nil, err
		}
		source.state = running
	}
	actual := source.columns

	if describes || expected == nil {
		expected = actual
	}
	if !slices.EqualFunc(expected, actual, func(a, b column) bool { return a.typ.Is(b.typ) }) {
		return nil, errChangedColumns
	}
	if err := p.resultFormats.check(len(actual), "columns"); err != nil {
		return nil, err
	}

	encoder := newRowEncoder(actual, p.resultFormats, c.settings)
	if !describes {
		return encoder, nil
	}
	p.columns = actual
	return encoder, c.sendDescription(p)
}

// rowAppender appends the message for a row.
type rowAppender interface {
	appendRow(dst []byte, cells [][]byte) ([]byte, error)
}

func (c *session) sendRows(source *portal, encoder rowAppender, maxRows int64) (rows int64, _ error) {
	for ; maxRows == 0 || rows < maxRows; rows++ {
		cells, err := source.cursor.Next()
		if errors.Is(err, io.EOF) {
			source.state = finished
			break
		}
		if err != nil {
			return rows, c.queryError(source, err)
		}

		output, err := encoder.appendRow(c.output, cells[:len(source.columns)]) // A result without columns has a spare cell.
		if err != nil {
			return rows, err
		}
		c.output = output
		if len(c.output) >= flushBytes {
			c.flush()
		}
	}
	return rows, nil
}

// rowEncoder writes the messages DataRow. pgproto3 would need each value in a buffer of its own.
type rowEncoder struct {
	columns  []column
	formats  formats
	zone     *time.Location
	encoding *charset.Encoding
}

func newRowEncoder(columns []column, f formats, s settings.Settings) *rowEncoder {
	e := &rowEncoder{columns: slices.Clone(columns), formats: f, zone: s.Zone(), encoding: s.Encoding()}
	style := s.IntervalStyle()
	for i, column := range columns {
		e.columns[i].typ = column.typ.InIntervalStyle(style)
	}
	return e
}

func (e *rowEncoder) appendRow(dst []byte, cells [][]byte) (_ []byte, err error) {
	const nullLength = math.MaxUint32
	rowStart := len(dst) + 1
	dst = binary.BigEndian.AppendUint16(append(dst, 'D', 0, 0, 0, 0), uint16(len(cells)))
	for i, cell := range cells {
		dst = binary.BigEndian.AppendUint32(dst, nullLength)
		if cell == nil {
			continue
		}

		start := len(dst)
		dst, err = e.appendValue(dst, i, cell)
		if err != nil {
			return nil, err
		}
		binary.BigEndian.PutUint32(dst[start-4:], uint32(len(dst)-start))
	}

	binary.BigEndian.PutUint32(dst[rowStart:], uint32(len(dst)-rowStart))
	return dst, nil
}

// appendValue appends a cell that is not NULL, in its column's format and the client's encoding.
func (e *rowEncoder) appendValue(dst []byte, i int, cell []byte) (_ []byte, err error) {
	column := &e.columns[i]
	isBinary := e.formats.isBinary(i)
	start := len(dst)
	switch {
	case isBinary:
		dst, err = column.typ.AppendBinary(dst, cell)
	default:
		dst, err = column.typ.AppendText(dst, cell, e.zone)
	}

	switch {
	case err != nil:
		return nil, sqlstate.New(sqlstate.DataException, "cannot send a value of the column %q as %s: %.200v",
			column.name, column.typ.SQLName, err)
	case !e.encoding.Converts():
		return dst, nil
	case isBinary:
		return column.typ.ConvertBinary(dst[:start], dst[start:], e.encoding.Encode)
	}
	return e.encoding.Encode(dst[:start], dst[start:])
}
