package compat

import (
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// A JSON schema is treated as a list of terms that a value must all satisfy: its own keywords, its anyOf, its oneOf,
// and the terms of its $ref and allOf. The reader is compatible if each of its terms follows from one of the writer's.
// That is cautious, so a schema that says the same in another structure may be refused.
type term struct {
	schema *jsonschema.Schema
	kind   termKind
}

type termKind uint8

const (
	allTerms termKind = iota // the whole schema
	ownKeywords
	anyOf
	oneOf
)

func (t term) branches() []*jsonschema.Schema {
	if t.kind == oneOf {
		return t.schema.OneOf
	}
	return t.schema.AnyOf
}

// jsonPair asks whether reader accepts the values of the given types that writer accepts.
type jsonPair struct {
	reader, writer term
	types          jsonTypes
}

type jsonChecker struct {
	*memo[jsonPair]
	lenient bool
	strict  *jsonChecker // for conditions, where leniency would hide a change

	anything, nothing *jsonschema.Schema
	expanded          map[*jsonschema.Schema][]term
	enums             map[*jsonschema.Schema]*jsonEnum
}

func checkJSON(b *budget, reader, writer *jsonschema.Schema, lenient bool) *fault {
	c := &jsonChecker{
		memo: newMemo[jsonPair](b), anything: &jsonschema.Schema{}, nothing: &jsonschema.Schema{Bool: new(bool)},
		expanded: map[*jsonschema.Schema][]term{}, enums: map[*jsonschema.Schema]*jsonEnum{},
	}
	c.strict = c
	top := *c
	if lenient {
		top.memo, top.lenient = newMemo[jsonPair](b), true
	}
	return top.check(reader, writer).at("$")
}

// check compares whole schemas. Nil accepts every value.
func (c *jsonChecker) check(r, w *jsonschema.Schema) *fault {
	return c.compare(c.whole(r), c.whole(w), anyType)
}

func (c *jsonChecker) whole(s *jsonschema.Schema) term {
	if s == nil {
		s = c.anything
	}
	return term{s, allTerms}
}

func (c *jsonChecker) compare(r, w term, types jsonTypes) *fault {
	readers, writers := c.terms(r), c.terms(w)
	if len(readers) == 1 && len(writers) == 1 {
		r, w = readers[0], writers[0] // so that a $ref and its target share one result
	}
	return c.once(jsonPair{r, w, types}, func() *fault {
		types &= c.types(writers)
		if types == 0 {
			return nil
		}
		var found faults
		for i, reader := range readers {
			if !c.spend(len(writers)) {
				break
			}
			if reader.kind == ownKeywords {
				found.add(c.followsFromAny(reader, c.candidates(reader, writers, i), types))
			} else {
				found.add(c.checkUnion(reader, w, types))
			}
		}
		return found.join()
	})
}

// candidates returns the writer's terms that a reader's own keywords may follow from, the likeliest first.
func (c *jsonChecker) candidates(reader term, writers []term, index int) []term {
	if len(writers) == 1 {
		return writers
	}
	// Otherwise a changed property would count as a new one in a term that never had it.
	related := slices.DeleteFunc(slices.Clone(writers), func(w term) bool {
		return w.kind != ownKeywords || !c.shareProperty(reader.schema, w.schema)
	})
	if c.lenient && len(related) > 0 {
		return related
	}
	return append(append(related, writers[min(index, len(writers)-1)]), writers...)
}

func (c *jsonChecker) shareProperty(a, b *jsonschema.Schema) bool {
	c.spend(len(a.Properties))
	for name := range a.Properties {
		if b.Properties[name] != nil {
			return true
		}
	}
	return false
}

// followsFromAny returns the fault against the first of the writer's terms, unless reader follows from one of them.
func (c *jsonChecker) followsFromAny(reader term, writers []term, types jsonTypes) *fault {
	var first *fault
	for _, writer := range writers {
		var result *fault
		if writer.kind == ownKeywords {
			result = c.checkKeywords(reader.schema, writer.schema, types)
		} else {
			result = c.checkEachBranch(reader, writer, types)
		}
		if result == nil || c.exceeded {
			return nil
		}
		if first == nil {
			first = result
		}
	}
	return first
}

func (c *jsonChecker) checkEachBranch(r, w term, types jsonTypes) *fault {
	if r.kind == oneOf && w.kind == anyOf && c.overlap(r.branches()) {
		return refuse("the reader has oneOf where the writer has anyOf")
	}
	var found faults
	for i, branch := range w.branches() {
		// A branch usually keeps its place, so this saves trying every pair.
		if r.kind != ownKeywords && i < len(r.branches()) &&
			c.compare(c.whole(r.branches()[i]), c.whole(branch), types) == nil {
			continue
		}
		found.add(c.compare(r, c.whole(branch), types))
	}
	return found.join()
}

// checkUnion assumes that the branches of a reader's oneOf exclude each other, so that a branch may be added.
func (c *jsonChecker) checkUnion(r, w term, types jsonTypes) *fault {
	unions := slices.DeleteFunc(slices.Clone(c.terms(w)), func(t term) bool { return t.kind == ownKeywords })
	var byBranch *fault
	if len(unions) > 0 {
		byBranch = c.followsFromAny(r, unions, types)
		if byBranch == nil {
			return nil
		}
	}
	var found faults
	for _, group := range typeGroups {
		if types&group != 0 {
			found.add(c.findBranch(r, w, types&group))
		}
	}
	if len(found) > 0 && byBranch != nil {
		return byBranch
	}
	return found.join()
}

// findBranch looks for a branch of r that accepts the writer's values of one type.
func (c *jsonChecker) findBranch(r, w term, types jsonTypes) *fault {
	var closest *fault
	for _, branch := range r.branches() {
		if c.types(c.terms(c.whole(branch)))&types == 0 {
			continue
		}
		result := c.compare(c.whole(branch), w, types)
		if result == nil {
			return nil
		}
		if closest == nil || len(result.firstCauses()) < len(closest.firstCauses()) {
			closest = result
		}
	}
	if closest == nil {
		return refuse("no alternative of the reader accepts the writer's type %s", types)
	}
	return closest
}

// firstCauses returns the faults at the first place that has several.
func (f *fault) firstCauses() []*fault {
	for len(f.causes) == 1 {
		f = f.causes[0]
	}
	return f.causes
}

// overlap reports whether two of the schemas accept the same type.
func (c *jsonChecker) overlap(schemas []*jsonschema.Schema) bool {
	var seen jsonTypes
	for _, s := range schemas {
		types := c.types(c.terms(c.whole(s)))
		if seen&types != 0 {
			return true
		}
		seen |= types
	}
	return false
}

// terms expands a whole schema to at least one term. Dynamic references count as their static targets.
func (c *jsonChecker) terms(t term) []term {
	if t.kind != allTerms {
		return []term{t}
	}
	if terms, ok := c.expanded[t.schema]; ok {
		return terms
	}
	var terms []term
	seen := map[*jsonschema.Schema]bool{nil: true}
	for queue := []*jsonschema.Schema{t.schema}; len(queue) > 0 && c.spend(1); queue = queue[1:] {
		s := queue[0]
		if seen[s] {
			continue
		}
		seen[s] = true
		queue = append(queue, s.Ref)
		if s.Ref != nil && s.DraftVersion < 2019 { // these drafts ignore the keywords beside $ref
			continue
		}
		queue = append(append(queue, s.RecursiveRef), s.AllOf...)
		if s.DynamicRef != nil {
			queue = append(queue, s.DynamicRef.Ref)
		}
		if hasOwnKeywords(s) {
			terms = append(terms, term{s, ownKeywords})
		}
		for _, union := range []term{{s, anyOf}, {s, oneOf}} {
			if len(union.branches()) > 0 {
				terms = append(terms, union)
			}
		}
	}
	if len(terms) == 0 {
		terms = []term{{c.anything, ownKeywords}}
	}
	c.expanded[t.schema] = terms
	return terms
}

func hasOwnKeywords(s *jsonschema.Schema) bool {
	isFalse := s.Bool != nil && !*s.Bool
	general := isFalse || s.Types != nil || s.Enum != nil || s.Const != nil || s.Not != nil || s.If != nil
	object := s.MinProperties != nil || s.MaxProperties != nil || s.PropertyNames != nil ||
		s.AdditionalProperties != nil || s.UnevaluatedProperties != nil ||
		len(s.Required)+len(s.Properties)+len(s.PatternProperties) > 0 ||
		len(s.Dependencies)+len(s.DependentRequired)+len(s.DependentSchemas) > 0
	array := s.MinItems != nil || s.MaxItems != nil || s.UniqueItems || s.Contains != nil || s.Items != nil ||
		len(s.PrefixItems) > 0 || s.Items2020 != nil || s.UnevaluatedItems != nil
	text := s.MinLength != nil || s.MaxLength != nil || s.Pattern != nil
	number := s.Minimum != nil || s.Maximum != nil || s.ExclusiveMinimum != nil || s.ExclusiveMaximum != nil ||
		s.MultipleOf != nil
	return general || object || array || text || number
}
