package unprefixed

import (
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/korvet-io/korvet/internal/schema"
)

// difference is what two schemas alone say about the data that both read exactly. The values ascend in severity.
type difference uint8

const (
	agrees        difference = iota // it has the same values in both, if there is any such data
	dropsDefaults                   // the same, but the later one lacks the default of an absent Protobuf field
	mayDiffer                       // the layouts differ, so both read the same bytes only by chance
	conflicts                       // the same layout has another meaning
)

type comparison struct {
	difference difference
	otherUnit  bool                           // an Avro field has another logical type, which the JSON of its values may not show
	noDefault  []protoreflect.FieldDescriptor // the earlier one's fields whose defaults the later one lacks
}

func compare(earlier, later *candidate) comparison {
	switch {
	case earlier.schema.Format() != later.schema.Format():
		return comparison{difference: mayDiffer}
	case earlier.message != nil:
		return compareProtobuf(earlier.message, later.message)
	}
	return compareAvro(earlier.schema.Avro(), later.schema.Avro())
}

// Extends reports whether all data that the first versions decoded is certain to keep its values with the reader's
// further ones. ids are the schemas of those first versions.
func (r *Reader) Extends(ids []int32) bool {
	known := slices.IndexFunc(r.candidates, func(c candidate) bool { return !slices.Contains(ids, c.id.Number) })
	differs := func(c comparison) bool { return c.difference != agrees }
	for i := range known {
		if slices.ContainsFunc(r.comparisonsAfter(i)[known-i-1:], differs) {
			return false
		}
	}
	return true
}

// Conflict returns the id of a version whose ordinary records another version would make ambiguous.
func (r *Reader) Conflict(next *schema.Schema) (_ schema.ID, found bool) {
	for _, added := range r.candidatesOf(schema.ID{}, next) {
		for _, c := range r.candidates {
			if compare(&c, &added).difference == conflicts && !r.hasBoth(&c, &added) {
				return c.id, true
			}
		}
	}
	return schema.ID{}, false
}

// hasBoth reports whether two candidates are different messages that the subject has already, so that the new version
// is not what makes them conflict.
func (r *Reader) hasBoth(known, added *candidate) bool {
	likeAdded := func(c candidate) bool {
		return c.message != nil && c.message.FullName() == added.message.FullName()
	}
	return added.message != nil && !likeAdded(*known) && slices.ContainsFunc(r.candidates, likeAdded)
}
