package autotype

import (
	"github.com/korvet-io/korvet/internal/iceberg/datafile"
	"github.com/korvet-io/korvet/internal/iceberg/decode"
	"github.com/korvet-io/korvet/internal/util/jsonscan"
)

// maxShapes bounds the memory of a sample. It is far above the fields that a table can have.
const maxShapes = 1 << 14

// Shape sums up the values at one place of some records, such as the field address.city.
type Shape struct {
	counts [Families]int64
	quoted [Families]int64 // those of the Texts that spell a value of another family
	needs  needs
	blank  bool // some value is text for a missing one; such values are not counted

	elements *Shape    // of the arrays
	members  []*Member // of the objects
	byName   map[string]*Member
	byFold   map[string]*Member // the first for each name in lower case
	entries  *Shape             // the objects' other values, once they have had too many names for a struct
	objects  int                // how many have been added
}

// Member is the values that some objects have under one name.
type Member struct {
	Name string
	Shape
	// Twin is set if one object has had values both under this name and under another that differs only in case.
	Twin bool

	first *Member // of those whose names differ only in case
	// Of the first member: which spelling has had a value last, and in which object.
	lastSpelling *Member
	lastObject   int
}

// IsNull reports whether the shape has had no value that a column can hold.
func (s *Shape) IsNull() bool { return !s.blank && s.total() == 0 }

// Decides reports whether the shape has had a value that says something about its type. s may be nil.
func (s *Shape) Decides() bool { return s != nil && s.total() > 0 }

func (s *Shape) total() (n int64) {
	for _, count := range s.counts {
		n += count
	}
	return n
}

// Sample sums up the JSON objects of some records. It does not retain them.
type Sample struct {
	root   Shape
	shapes int
	json   []byte
}

// Members lists the objects' members in the order in which they first came, including those that were always null.
func (s *Sample) Members() []*Member { return s.root.members }

// Has reports whether a member has a name, in any case.
func (s *Sample) Has(name string) bool { return s.root.byFold[Fold(name)] != nil }

// Add includes the members of a JSON object that are wanted. It ignores any other text.
func (s *Sample) Add(object []byte, wanted func(name []byte) bool) {
	s.json = jsonscan.Value(object)
	if s.json == nil || s.json[0] != '{' {
		return
	}

	s.root.objects++
	jsonscan.WalkLast(s.json, 0, func(name []byte, at int) int {
		if name == nil || (s.root.byName[string(name)] == nil && !wanted(name)) {
			return s.skip(at)
		}
		return s.addMember(&s.root, name, at, 0)
	})
}

func (s *Sample) skip(at int) (end int) {
	_, end, _ = jsonscan.MemberValue(s.json, at)
	return end
}

// add includes the value at a position in a shape, and returns the position after it. depth counts the nested columns
// around the value.
func (s *Sample) add(shape *Shape, at, depth int) (end int) {
	first := s.json[at]
	switch {
	case first == 'n':
		return at + len("null")
	case (first == '{' || first == '[') && depth >= decode.MaxNesting:
		shape.counts[Texts]++
		return s.skip(at)
	case first == '{':
		return s.addObject(shape, at, depth)
	case first == '[':
		shape.counts[Arrays]++
		if shape.elements == nil {
			shape.elements = s.newShape()
		}
		return jsonscan.WalkArray(s.json, at, func(at int) int { return s.add(shape.elements, at, depth+1) })
	}

	end = s.skip(at)
	var v scalar
	v.parse(s.json[at:end])
	switch {
	case v.invalid:
	case v.blank():
		shape.blank = true
	default:
		shape.counts[v.family]++
		shape.needs |= v.needs()
	}

	if spelled, ok := v.unquoted(); ok {
		shape.quoted[spelled.family]++
		shape.needs |= spelled.needs()
	}
	return end
}

func (s *Sample) newShape() *Shape {
	s.shapes++
	return &Shape{}
}

func (s *Sample) addObject(shape *Shape, at, depth int) (end int) {
	shape.counts[Objects]++
	shape.objects++
	return jsonscan.WalkLast(s.json, at, func(name []byte, at int) int {
		if name == nil {
			return s.skip(at)
		}

		tooMany := len(shape.members) > maxFields && shape.byName[string(name)] == nil
		if !tooMany {
			return s.addMember(shape, name, at, depth+1)
		}
		if shape.entries == nil {
			shape.entries = s.newShape()
		}
		return s.add(shape.entries, at, depth+1)
	})
}

func (s *Sample) addMember(shape *Shape, name []byte, at, depth int) (end int) {
	m := shape.byName[string(name)]
	if m == nil {
		if s.shapes >= maxShapes {
			return s.skip(at)
		}
		s.shapes++
		m = shape.member(string(name))
	}
	if s.json[at] == 'n' {
		return at + len("null")
	}

	first := m.first
	if first.lastObject == shape.objects {
		m.Twin = true
		first.lastSpelling.Twin = true
	}
	first.lastSpelling, first.lastObject = m, shape.objects
	return s.add(&m.Shape, at, depth)
}

// member returns the member with a name, which it adds if necessary.
func (s *Shape) member(name string) *Member {
	if m := s.byName[name]; m != nil {
		return m
	}
	if s.byName == nil {
		s.byName, s.byFold = map[string]*Member{}, map[string]*Member{}
	}

	m := &Member{Name: name}
	s.members = append(s.members, m)
	s.byName[name] = m
	if s.byFold[Fold(name)] == nil {
		s.byFold[Fold(name)] = m
	}
	m.first = s.byFold[Fold(name)]
	return m
}

// Merge adds the values of another shape, which it leaves as it is.
func (s *Shape) Merge(other *Shape) {
	for f, count := range other.counts {
		s.counts[f] += count
		s.quoted[f] += other.quoted[f]
	}
	s.needs |= other.needs
	s.blank = s.blank || other.blank

	mergeInto(&s.elements, other.elements)
	mergeInto(&s.entries, other.entries)
	for _, m := range other.members {
		own := s.member(m.Name)
		own.Merge(&m.Shape)
		own.Twin = own.Twin || m.Twin
	}
}

func mergeInto(to **Shape, from *Shape) {
	if from == nil {
		return
	}
	if *to == nil {
		*to = &Shape{}
	}
	(*to).Merge(from)
}

// values returns the values of the objects, whatever their names.
func (s *Shape) values() *Shape {
	all := &Shape{}
	mergeInto(&all, s.entries)
	for _, m := range s.members {
		all.Merge(&m.Shape)
	}
	return all
}

// shapeOf returns a shape from which Rules.Create would choose a column's type. Its counts outweigh those of a sample,
// since the column stands for all earlier records.
func shapeOf(c *datafile.Column) *Shape {
	const weight = 1 << 32
	s := &Shape{blank: c.Undecided}
	if !c.Undecided {
		s.counts[familyOf(c.Kind)] = weight
	}

	switch c.Kind {
	case datafile.LocalTimestamp:
		s.needs = needsClock
	case datafile.Float, datafile.Double:
		s.needs = needsDouble
	case datafile.Decimal:
		s.needs = needsDigits
	case datafile.List:
		s.elements = shapeOf(&c.Fields[0])
	case datafile.Map:
		if !c.Fields[1].Undecided {
			s.entries = shapeOf(&c.Fields[1])
		}
	case datafile.Struct:
		for i := range c.Fields {
			s.member(MemberNames(&c.Fields[i])[0]).Merge(shapeOf(&c.Fields[i]))
		}
	}
	return s
}
