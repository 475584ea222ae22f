package compat

import (
	"maps"
	"math/big"
	"slices"
	"strconv"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// checkKeywords compares the keywords that apply to the types that the writer can have.
func (c *jsonChecker) checkKeywords(r, w *jsonschema.Schema, types jsonTypes) *fault {
	c.spend(1)
	accepted := declaredTypes(r)
	if accepted == 0 {
		return refuse("the reader allows no value, and the writer does")
	}
	if types&^accepted != 0 {
		return refuse("the reader's type %s cannot read the writer's type %s", accepted, types)
	}
	var found faults
	found.add(c.checkEnum(r, w, types))
	if types&numberType != 0 {
		checkNumber(&found, r, w)
	}
	if types&stringType != 0 {
		checkString(&found, r, w)
	}
	if types&arrayType != 0 {
		c.checkArray(&found, r, w)
	}
	if types&objectType != 0 {
		c.checkObject(&found, r, w)
	}
	c.checkConditions(&found, r, w, types)
	return found.join()
}

func (c *jsonChecker) checkEnum(r, w *jsonschema.Schema, types jsonTypes) *fault {
	reader, writer := c.enum(r), c.enum(w)
	if reader == nil {
		return nil
	}
	written := map[string]jsonTypes{"null": nullType, "true": booleanType, "false": booleanType}
	if writer != nil {
		written = writer.values
	} else if types&^(nullType|booleanType) != 0 {
		return refuse("the reader allows only the values of its enum or const, and the writer allows others")
	}
	c.spend(len(written))
	var lacking []string
	for value, valueType := range written {
		if valueType&types != 0 && reader.values[value] == 0 {
			lacking = append(lacking, value)
		}
	}
	if len(lacking) > 0 {
		slices.Sort(lacking)
		return refuse("the reader does not allow the writer's values %s", lacking)
	}
	return nil
}

func stricter(keyword string, reader any) *fault {
	return refuse("the reader's %s of %s is new or stricter than the writer's", keyword, reader)
}

func checkNumber(found *faults, r, w *jsonschema.Schema) {
	// sign is 1 for a lower bound and -1 for an upper one. margin is 1 if an equal inclusive bound is too wide.
	bound := func(keyword string, limit, inclusive, exclusive *big.Rat, sign, margin int) {
		if limit != nil && (inclusive == nil || inclusive.Cmp(limit)*sign < margin) &&
			(exclusive == nil || exclusive.Cmp(limit)*sign < 0) {
			found.add(stricter(keyword, decimal{limit}))
		}
	}
	bound("minimum", r.Minimum, w.Minimum, w.ExclusiveMinimum, 1, 0)
	bound("exclusiveMinimum", r.ExclusiveMinimum, w.Minimum, w.ExclusiveMinimum, 1, 1)
	bound("maximum", r.Maximum, w.Maximum, w.ExclusiveMaximum, -1, 0)
	bound("exclusiveMaximum", r.ExclusiveMaximum, w.Maximum, w.ExclusiveMaximum, -1, 1)
	if r.MultipleOf != nil && r.MultipleOf.Sign() != 0 &&
		(w.MultipleOf == nil || !new(big.Rat).Quo(w.MultipleOf, r.MultipleOf).IsInt()) {
		found.add(stricter("multipleOf", decimal{r.MultipleOf}))
	}
}

// checkCounts compares a pair of keywords such as minLength and maxLength.
func checkCounts(found *faults, name string, readerMin, writerMin, readerMax, writerMax *int) {
	if readerMin != nil && *readerMin > 0 && (writerMin == nil || *writerMin < *readerMin) {
		found.add(stricter("min"+name, *readerMin))
	}
	if readerMax != nil && (writerMax == nil || *writerMax > *readerMax) {
		found.add(stricter("max"+name, *readerMax))
	}
}

// checkString ignores the format, which Confluent takes for an annotation.
func checkString(found *faults, r, w *jsonschema.Schema) {
	checkCounts(found, "Length", r.MinLength, w.MinLength, r.MaxLength, w.MaxLength)
	if r.Pattern != nil && (w.Pattern == nil || w.Pattern.String() != r.Pattern.String()) {
		found.add(refuse("the reader's pattern %q is not the writer's", r.Pattern.String()))
	}
}

func (c *jsonChecker) checkArray(found *faults, r, w *jsonschema.Schema) {
	checkCounts(found, "Items", r.MinItems, w.MinItems, r.MaxItems, w.MaxItems)
	if r.UniqueItems && !w.UniqueItems {
		found.add(refuse("the reader requires unique items and the writer does not"))
	}
	readers, writers := c.items(r), c.items(w)
	count := max(len(readers), len(writers))
	for i := 0; i < count && (w.MaxItems == nil || i < *w.MaxItems) && !c.exceeded; i++ {
		step := "[]"
		if i < count-1 {
			step = "[" + strconv.Itoa(i) + "]"
		}
		found.add(c.check(readers[min(i, len(readers)-1)], writers[min(i, len(writers)-1)]).at(step))
	}
	if r.Contains == nil {
		return
	}
	follows := w.Contains != nil && c.strict.check(r.Contains, w.Contains) == nil
	if follows && r.MaxContains != nil { // the reader must not count more items than the writer either
		follows = c.strict.check(w.Contains, r.Contains) == nil
	}
	if !follows {
		found.add(refuse("the reader's contains is new or stricter than the writer's"))
		return
	}
	checkCounts(found, "Contains", minContains(r), minContains(w), r.MaxContains, w.MaxContains)
}

func minContains(s *jsonschema.Schema) *int {
	count := 1
	if s.MinContains != nil {
		count = *s.MinContains
	}
	return &count
}

// items returns the schemas of an array's items by position. The last one is for all further items.
func (c *jsonChecker) items(s *jsonschema.Schema) []*jsonschema.Schema {
	prefix, rest := s.PrefixItems, s.Items2020
	switch items := s.Items.(type) {
	case *jsonschema.Schema:
		rest = items
	case []*jsonschema.Schema:
		prefix, rest = items, c.additional(s.AdditionalItems)
	}
	if rest == nil {
		rest = s.UnevaluatedItems
	}
	c.spend(len(prefix))
	return append(slices.Clip(prefix), rest)
}

// additional converts the value of additionalItems or additionalProperties. It is nil if the keyword is absent.
func (c *jsonChecker) additional(keyword any) *jsonschema.Schema {
	switch value := keyword.(type) {
	case *jsonschema.Schema:
		return value
	case bool:
		if value {
			return c.anything
		}
		return c.nothing
	}
	return nil
}

func (c *jsonChecker) checkConditions(found *faults, r, w *jsonschema.Schema, types jsonTypes) {
	if r.Not != nil && (w.Not == nil || c.strict.compare(c.whole(w.Not), c.whole(r.Not), types) != nil) {
		found.add(refuse(`the reader's "not" excludes values that the writer allows`))
	}
	hasBranch := r.Then != nil || r.Else != nil
	if r.If == nil || !hasBranch {
		return
	}
	if w.If == nil || c.strict.check(r.If, w.If) != nil || c.strict.check(w.If, r.If) != nil {
		found.add(refuse(`the reader's "if" is not the writer's`))
		return
	}
	found.add(c.compare(c.whole(r.Then), c.whole(w.Then), types).at("(then)"))
	found.add(c.compare(c.whole(r.Else), c.whole(w.Else), types).at("(else)"))
}

// sortedKeys returns the keys of both maps, so that reasons come in a stable order.
func sortedKeys[V any](a, b map[string]V) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(keys)
	return slices.Compact(keys)
}
