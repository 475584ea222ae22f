package autotype

import "github.com/korvet-io/korvet/internal/iceberg/datafile"

// Count adds a cell that is not null, and those nested in it, to the counts by field id. It omits blank text, which is no
// reason for a field to stay text.
func (p *Plan) Count(cell *datafile.Cell, held []int64, spelled []Spellings) {
	id := p.column.ID
	if p.column.Kind == datafile.String {
		if isBlank(cell.Bytes) {
			return
		}
		spelled[id].count(cell.Bytes)
	}
	held[id]++

	for items := cell.Items; len(p.fields) > 0 && len(items) > 0; items = items[len(p.fields):] {
		for i := range p.fields {
			if items[i].Valid {
				p.fields[i].Count(&items[i], held, spelled)
			}
		}
	}
}
