package postgres

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/korvet-io/korvet/internal/postgres/command"
	"github.com/korvet-io/korvet/internal/postgres/copyout"
	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// copyOut runs COPY TO STDOUT. It sends all rows, whatever limit the message has.
func (c *session) copyOut(p *portal) error {
	if p.state != ready {
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "the portal cannot be run again")
	}
	p.state = finished

	query := p.statement.command
	query.Kind, query.Tag = command.Query, "SELECT"
	source := &portal{statement: &statement{command: query}}
	if query.Copy.Format == copyout.Binary {
		source.resultFormats = formats{pgtype.BinaryFormatCode}
	}
	defer source.stop()

	err := c.interruptible(func(ctx context.Context) error { return c.copyRows(ctx, source, query.Copy) })
	if err != nil && query.IsQueryMadeUp {
		withoutPosition := *sqlstate.From(err)
		withoutPosition.Position = 0
		return &withoutPosition
	}
	return err
}

func (c *session) copyRows(ctx context.Context, source *portal, options *copyout.Options) error {
	values, err := c.beginResult(ctx, source, source, false)
	if err != nil {
		return err
	}
	defer source.follow(ctx)()
	encoder, err := newCopyEncoder(values, options)
	if err != nil {
		return err
	}

	format := uint16(pgtype.TextFormatCode)
	if options.Format == copyout.Binary {
		format = pgtype.BinaryFormatCode
	}
	c.send(&pgproto3.CopyOutResponse{OverallFormat: byte(format), ColumnFormatCodes: slices.Repeat([]uint16{format}, len(values.columns))})
	c.sendCopyData(encoder.writer.Header())

	rows, err := c.sendRows(source, encoder, 0)
	if err != nil {
		return err
	}

	c.sendCopyData(encoder.writer.Trailer())
	c.send(&pgproto3.CopyDone{})
	c.complete(fmt.Sprint("COPY ", rows))
	return nil
}

func (c *session) sendCopyData(data []byte) {
	if data != nil {
		c.send(&pgproto3.CopyData{Data: data})
	}
}

// copyEncoder writes a message CopyData for each row.
type copyEncoder struct {
	values *rowEncoder
	writer *copyout.Writer

	buffer []byte // has the current row's values
	row    [][]byte
}

func newCopyEncoder(values *rowEncoder, options *copyout.Options) (*copyEncoder, error) {
	// PostgreSQL's binary forms have the client's encoding, whatever the option says.
	if options.Encoding != nil && options.Format != copyout.Binary {
		values.encoding = options.Encoding
	}

	names := make([]string, len(values.columns))
	for i, column := range values.columns {
		names[i] = column.name
	}
	writer, err := options.NewWriter(names, values.encoding)

	// The buffer must not be nil, or an empty text would be NULL.
	return &copyEncoder{values: values, writer: writer, buffer: []byte{}, row: make([][]byte, len(names))}, err
}

func (e *copyEncoder) appendRow(dst []byte, cells [][]byte) (_ []byte, err error) {
	e.buffer = e.buffer[:0]
	clear(e.row)
	for i, cell := range cells {
		if cell == nil {
			continue
		}

		start := len(e.buffer)
		e.buffer, err = e.values.appendValue(e.buffer, i, cell)
		if err != nil {
			return nil, err
		}
		e.row[i] = e.buffer[start:]
	}

	lengthStart := len(dst) + 1
	dst = e.writer.AppendRow(append(dst, 'd', 0, 0, 0, 0), e.row)
	binary.BigEndian.PutUint32(dst[lengthStart:], uint32(len(dst)-lengthStart))
	return dst, nil
}
