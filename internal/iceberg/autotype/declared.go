package autotype

import (
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// A nested field with a DeclaredType follows its declaration and none of this package's rules. It keeps its type, and
// so do the structs, lists and maps around it, since it would vanish with them.

// Conversion fills the cell of a declared field from a JSON value. It returns false if the value does not convert.
type Conversion func(arena *decode.Arena, raw []byte, cell *datafile.Cell) bool

func (r *Reader) readDeclared(p *Plan, at int, cell *datafile.Cell) (end int) {
	end = r.skip(at)
	if raw := r.json[at:end]; !p.convert(r.Arena, raw, cell) {
		r.lose(WhyUnconverted(p.column.Kind, raw), p, raw, cell)
	}
	return end
}

// WhyUnconverted returns the problem of a JSON value that does not convert to a declared kind of column.
func WhyUnconverted(k datafile.Kind, raw []byte) Problem {
	if jsonscan.IsNull(raw) || raw[0] == '{' || raw[0] == '[' {
		return Invalid
	}

	var v scalar
	v.parse(raw)
	if spelled, isQuoted := v.unquoted(); isQuoted {
		v = spelled
	}
	switch {
	case v.invalid:
	case v.blank():
		return Blank
	case v.family == Numbers && familyOf(k) == Numbers:
		return Excess
	}
	return Invalid
}
