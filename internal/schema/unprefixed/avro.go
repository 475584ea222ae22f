package unprefixed

import (
	"cmp"
	"slices"

	"github.com/korvet-io/korvet/internal/schema"
)

// avroComparison walks two Avro types in step, as readers of the same bytes would.
type avroComparison struct {
	seen         map[avroPair]bool
	otherLayout  bool // the readers may get out of step
	otherMeaning bool
	otherUnit    bool
	otherLength  bool // one has more fields at the end of the data
}

type avroPair struct {
	earlier, later *schema.AvroType
	last           bool // nothing follows them in the data
}

func compareAvro(earlier, later *schema.AvroType) comparison {
	c := avroComparison{seen: map[avroPair]bool{}}
	c.types(earlier, later, true)

	result := comparison{otherUnit: c.otherUnit}
	switch {
	case c.otherLayout, c.otherMeaning && c.otherLength:
		result.difference = mayDiffer
	case c.otherMeaning:
		result.difference = conflicts
	}
	return result
}

// encodedAs maps the kinds whose values are encoded like those of a wider kind.
func encodedAs(kind schema.AvroKind) schema.AvroKind {
	switch kind {
	case schema.AvroInt:
		return schema.AvroLong
	case schema.AvroString:
		return schema.AvroBytes
	}
	return kind
}

// meaning names the logical type of a primitive type, which may be one of Kafka Connect's.
func meaning(t *schema.AvroType) string {
	if t.Kind == schema.AvroRecord {
		return ""
	}
	connectName, _ := t.Props["connect.name"].(string)
	return cmp.Or(t.Logical, connectName)
}

func (c *avroComparison) types(a, b *schema.AvroType, last bool) {
	pair := avroPair{a, b, last}
	if c.seen[pair] {
		return
	}
	c.seen[pair] = true

	if encodedAs(a.Kind) != encodedAs(b.Kind) || a.Size != b.Size {
		c.otherLayout = true
		return
	}
	symbols := min(len(a.Symbols), len(b.Symbols))
	sameSymbols := slices.Equal(a.Symbols[:symbols], b.Symbols[:symbols])
	c.otherUnit = c.otherUnit || meaning(a) != meaning(b)
	if c.otherUnit || a.Scale != b.Scale || !sameSymbols {
		c.otherMeaning = true
	}

	switch a.Kind {
	case schema.AvroArray, schema.AvroMap:
		c.types(a.Element, b.Element, false)
	case schema.AvroUnion:
		c.branches(a.Branches, b.Branches, last)
	case schema.AvroRecord:
		c.fields(a.Fields, b.Fields, last)
	}
}

func (c *avroComparison) branches(a, b []*schema.AvroType, last bool) {
	for i := range min(len(a), len(b)) {
		if a[i].Name != b[i].Name && !slices.Contains(b[i].Aliases, a[i].Name) {
			c.otherMeaning = true
		}
		c.types(a[i], b[i], last)
	}
}

// fields allows further fields at the end of the data: where one reader has read all bytes, the other has not.
func (c *avroComparison) fields(a, b []schema.AvroField, last bool) {
	if len(a) != len(b) {
		c.otherLength = true
		c.otherLayout = c.otherLayout || !last
	}

	for i := range min(len(a), len(b)) {
		keepsOldName := slices.ContainsFunc(b, func(f schema.AvroField) bool { return f.Name == a[i].Name })
		renamed := slices.Contains(b[i].Aliases, a[i].Name) && !keepsOldName
		if a[i].Name != b[i].Name && !renamed {
			c.otherMeaning = true
		}
		c.types(a[i].Type, b[i].Type, last && i == max(len(a), len(b))-1)
	}
}
