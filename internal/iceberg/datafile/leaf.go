package datafile

import "fmt"

// leaf is a primitive column of a file's schema.
type leaf struct {
	id             int64
	column         int // its index in the file; negative if absent
	kind           int64
	length         int64 // bytes of a fixed-length value
	required       bool  // a null is an error
	maxDef, maxRep byte  // the maximum definition and repetition levels
}

// findLeaves finds the requested columns by field ID, regardless of their names and positions.
func findLeaves(schema []element, specs []columnSpec) ([]leaf, error) {
	w := schemaWalk{schema: schema, specs: specs, found: make([]leaf, len(specs))}
	for i := range w.found {
		w.found[i].column = -1
	}
	if err := w.node(leaf{}, 0); err != nil {
		return nil, err
	}
	for i, l := range w.found {
		if l.column < 0 && !specs[i].optional {
			return nil, fmt.Errorf("%w: no column with field id %d", ErrCorrupt, specs[i].id)
		}
	}
	return w.found, nil
}

// allLeaves returns all columns of a file.
func allLeaves(schema []element) ([]leaf, error) {
	w := schemaWalk{schema: schema}
	err := w.node(leaf{}, 0)
	return w.found, err
}

// schemaWalk traverses a schema depth first.
type schemaWalk struct {
	schema []element    // the remaining elements
	specs  []columnSpec // nil means all
	found  []leaf
	leaves int
}

func (w *schemaWalk) node(at leaf, depth int) error {
	if len(w.schema) == 0 || depth > maxDepth {
		return fmt.Errorf("%w: malformed schema", ErrCorrupt)
	}
	e := w.schema[0]
	w.schema = w.schema[1:]
	if depth > 0 && e.repetition != 0 { // the root has no repetition
		at.maxDef++
		if e.repetition == 2 {
			at.maxRep++
		}
	}
	if e.children < 0 || e.children > int64(len(w.schema)) {
		return fmt.Errorf("%w: malformed schema", ErrCorrupt)
	}
	if e.kind >= 0 && e.children == 0 {
		at.column, at.id = w.leaves, e.id
		at.kind, at.length = e.kind, e.length
		w.leaves++
		if w.specs == nil {
			w.found = append(w.found, at)
			return nil
		}
		return w.take(at)
	}
	for range e.children {
		if err := w.node(at, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *schemaWalk) take(l leaf) error {
	for i, spec := range w.specs {
		if spec.id != l.id {
			continue
		}
		l.required = !spec.optional
		if w.found[i].column >= 0 || !spec.accepts(l.kind) || !spec.hasLevels(&l) {
			return fmt.Errorf("%w: column with field id %d has the wrong type or is duplicated", ErrCorrupt, l.id)
		}
		w.found[i] = l
	}
	return nil
}
