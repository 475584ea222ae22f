package inspect

import (
	"encoding/hex"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/korvet-io/korvet/internal/iceberg/datafile"
)

// maxCellBytes bounds the text of a Cell.
const maxCellBytes = 1024

// Cell is a value of a row, as text.
type Cell struct {
	Text      string `json:"text" doc:"Times are in UTC. In a nested value, text is quoted and bytes follow 0x."`
	Hex       bool   `json:"hex,omitempty" doc:"The value is bytes that are not text, in hexadecimal."`
	Truncated bool   `json:"truncated,omitempty" doc:"This is only the first KiB."`
}

// cellsOf returns a row in the order of Sample.Columns.
func cellsOf(partition int32, row *datafile.Row, typed []datafile.Column) []*Cell {
	fixed := func(kind datafile.Kind, v datafile.Cell) *Cell { return newCell(&datafile.Column{Kind: kind}, &v) }
	cells := []*Cell{
		fixed(datafile.Int, datafile.Cell{Valid: true, Int: int64(partition)}),
		fixed(datafile.Long, datafile.Cell{Valid: true, Int: row.Offset}),
		fixed(datafile.Timestamp, datafile.Cell{Valid: true, Int: datafile.Micros(row.Timestamp)}),
		fixed(datafile.Binary, datafile.Cell{Valid: row.Key != nil, Bytes: row.Key}),
	}
	for i := range typed {
		var cell *Cell
		if row.Cells != nil {
			cell = newCell(&typed[i], &row.Cells[i])
		}
		cells = append(cells, cell)
	}
	return append(cells, fixed(datafile.Binary, datafile.Cell{Valid: row.Value != nil, Bytes: row.Value}))
}

// newCell returns nil for null.
func newCell(c *datafile.Column, v *datafile.Cell) *Cell {
	cell := &Cell{}
	switch {
	case !v.Valid:
		return nil
	case c.Kind != datafile.String && c.Kind != datafile.Binary:
		cell.Text = string(appendValue(nil, c, v))
	case isText(c.Kind, v.Bytes):
		cell.Text = string(head(v.Bytes))
	default:
		cell.Text = hex.EncodeToString(head(v.Bytes))
		cell.Hex = true
	}
	if len(cell.Text) > maxCellBytes {
		cell.Text = strings.ToValidUTF8(strings.Clone(cell.Text[:maxCellBytes]), "")
		cell.Truncated = true
	}
	return cell
}

// head returns enough of some bytes to exceed a cell.
func head(data []byte) []byte { return data[:min(len(data), maxCellBytes+utf8.UTFMax)] }

func isText(kind datafile.Kind, data []byte) bool {
	if !utf8.Valid(data) {
		return false
	}
	isBinary := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }
	return kind == datafile.String || !strings.ContainsFunc(string(head(data)), isBinary)
}

// appendValue stops soon after maxCellBytes.
func appendValue(dst []byte, c *datafile.Column, v *datafile.Cell) []byte {
	const timeLayout = time.DateTime + ".999999"
	if !v.Valid {
		return append(dst, "null"...)
	}
	switch c.Kind {
	case datafile.Bool:
		return strconv.AppendBool(dst, v.Int != 0)
	case datafile.Int, datafile.Long:
		return strconv.AppendInt(dst, v.Int, 10)
	case datafile.Float:
		return appendFloat(dst, v.Float, 32)
	case datafile.Double:
		return appendFloat(dst, v.Float, 64)
	case datafile.Decimal:
		return append(dst, decimalText(v, c.Scale)...)
	case datafile.Date:
		return time.Unix(v.Int*24*60*60, 0).UTC().AppendFormat(dst, time.DateOnly)
	case datafile.Timestamp, datafile.LocalTimestamp:
		return time.UnixMicro(v.Int).UTC().AppendFormat(dst, timeLayout)
	case datafile.String:
		return strconv.AppendQuote(dst, string(head(v.Bytes)))
	case datafile.Struct, datafile.List, datafile.Map:
		return appendNested(dst, c, v)
	case datafile.UUID:
		if id, err := uuid.FromBytes(v.Bytes); err == nil {
			return append(dst, id.String()...)
		}
	}
	return hex.AppendEncode(append(dst, "0x"...), head(v.Bytes))
}

func appendNested(dst []byte, c *datafile.Column, v *datafile.Cell) []byte {
	brackets := "{}"
	if c.Kind == datafile.List {
		brackets = "[]"
	}
	dst = append(dst, brackets[0])
	for i := 0; i < len(v.Items) && len(dst) <= maxCellBytes; i++ {
		field := &c.Fields[i%len(c.Fields)]
		if c.Kind == datafile.Map && i%2 == 1 {
			dst = append(dst, ": "...)
		} else if i > 0 {
			dst = append(dst, ", "...)
		}
		if c.Kind == datafile.Struct {
			dst = append(dst, field.Name+": "...)
		}
		dst = appendValue(dst, field, &v.Items[i])
	}
	return append(dst, brackets[1])
}

// appendFloat writes the shortest text that gives the same number, with an exponent only for extreme ones.
func appendFloat(dst []byte, f float64, bits int) []byte {
	format := byte('f')
	if size := max(f, -f); size >= 1e15 || size != 0 && size < 1e-6 {
		format = 'e'
	}
	return strconv.AppendFloat(dst, f, format, -1, bits)
}

func decimalText(v *datafile.Cell, scale int) string {
	unscaled := new(big.Int).Lsh(big.NewInt(v.High), 64)
	unscaled.Add(unscaled, new(big.Int).SetUint64(uint64(v.Int)))
	divisor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
	return new(big.Rat).SetFrac(unscaled, divisor).FloatString(scale)
}
