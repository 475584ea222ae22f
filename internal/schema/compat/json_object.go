package compat

import (
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/korvet-io/korvet/internal/schema/pattern"
)

// object has the schemas that apply to an object's properties.
type object struct {
	schema     *jsonschema.Schema
	properties map[string]*jsonschema.Schema
	patterns   map[string]*jsonschema.Schema
	rest       *jsonschema.Schema // for the other properties; nil allows any
}

func (c *jsonChecker) object(s *jsonschema.Schema) object {
	o := object{s, s.Properties, map[string]*jsonschema.Schema{}, c.additional(s.AdditionalProperties)}
	for pattern, value := range s.PatternProperties {
		o.patterns[pattern.String()] = value
	}
	if o.rest == nil && s.UnevaluatedProperties != nil {
		o.properties, o.rest = c.evaluatedProperties(s), s.UnevaluatedProperties
	}
	c.spend(len(o.properties) + len(o.patterns))
	return o
}

// evaluatedProperties returns the properties that a schema declares itself or through $ref, allOf, anyOf and oneOf.
func (c *jsonChecker) evaluatedProperties(s *jsonschema.Schema) map[string]*jsonschema.Schema {
	properties := map[string]*jsonschema.Schema{}
	seen := map[term]bool{}
	for queue := []term{c.whole(s)}; len(queue) > 0 && c.spend(1); queue = queue[1:] {
		t := queue[0]
		if seen[t] {
			continue
		}
		seen[t] = true
		switch t.kind {
		case allTerms:
			queue = append(queue, c.terms(t)...)
		case ownKeywords:
			c.spend(len(t.schema.Properties))
			for name, value := range t.schema.Properties {
				if properties[name] == nil {
					properties[name] = value
				}
			}
		default:
			for _, branch := range t.branches() {
				queue = append(queue, c.whole(branch))
			}
		}
	}
	return properties
}

// schemasOf returns the schemas that a property must all satisfy, of which there is at least one.
func (c *jsonChecker) schemasOf(o object, name string) []*jsonschema.Schema {
	var schemas []*jsonschema.Schema
	if declared := o.properties[name]; declared != nil {
		schemas = append(schemas, declared)
	}
	var matching []string
	for expression := range o.schema.PatternProperties {
		if c.spend(1+len(name)) && expression.(*pattern.Pattern).Match(name, c.spend) {
			matching = append(matching, expression.String())
		}
	}
	slices.Sort(matching)
	for _, pattern := range matching {
		schemas = append(schemas, o.patterns[pattern])
	}
	if len(schemas) == 0 {
		schemas = append(schemas, o.rest)
	}
	return schemas
}

func (c *jsonChecker) checkObject(found *faults, r, w *jsonschema.Schema) {
	checkCounts(found, "Properties", r.MinProperties, w.MinProperties, r.MaxProperties, w.MaxProperties)
	c.spend(len(r.Required) + len(w.Required))
	for _, name := range missing(r.Required, w.Required) {
		if !hasDefault(r.Properties[name]) {
			found.add(refuse("the reader requires the property and the writer does not").at("." + name))
		}
	}
	reader, writer := c.object(r), c.object(w)
	for _, name := range sortedKeys(reader.properties, writer.properties) {
		if c.exceeded {
			return
		}
		found.add(c.checkProperty(reader, writer, name).at("." + name))
	}
	c.checkPatterns(found, reader, writer)
	found.add(c.checkRest(reader, writer))
	if r.PropertyNames != nil {
		found.add(c.compare(c.whole(r.PropertyNames), c.whole(w.PropertyNames), stringType).at("(propertyNames)"))
	}
	c.checkDependencies(found, r, w)
}

// hasDefault reports whether a property has a default of its own or behind a $ref.
func hasDefault(s *jsonschema.Schema) bool {
	if s == nil {
		return false
	}
	inherited := s.Ref != nil && s.Ref.Default != nil
	return s.Default != nil || inherited
}

// checkRest compares the schemas of additional properties. The lenient policy lets them become stricter, but a map's
// values cannot get another type.
func (c *jsonChecker) checkRest(r, w object) *fault {
	result := c.check(r.rest, w.rest)
	switch {
	case result == nil, c.lenient && (c.isClosed(r.rest) || c.strict.check(w.rest, r.rest) == nil):
		return nil
	case c.isClosed(r.rest):
		return refuse("the reader forbids additional properties and the writer allows them")
	}
	return result.at(".*")
}

func (c *jsonChecker) isClosed(rest *jsonschema.Schema) bool {
	return c.types(c.terms(c.whole(rest))) == 0
}

func (c *jsonChecker) checkProperty(r, w object, name string) *fault {
	writers := c.schemasOf(w, name)
	for _, reader := range c.schemasOf(r, name) {
		if slices.ContainsFunc(writers, func(s *jsonschema.Schema) bool { return c.check(reader, s) == nil }) {
			continue
		}
		added := w.properties[name] == nil && c.strict.check(writers[0], nil) == nil
		removed := r.properties[name] == nil && reader == r.rest && c.isClosed(reader)
		switch {
		case c.lenient && (w.properties[name] == nil || r.properties[name] == nil):
		case added:
			return refuse("the reader adds the property to an open object, where the writer allows any value: " +
				"set additionalProperties to false from the first version, or compatibilityPolicy to LENIENT")
		case removed:
			return refuse("the reader lacks the writer's property and forbids additional properties")
		default:
			return c.check(reader, writers[0])
		}
	}
	return nil
}

// checkPatterns compares patterns by their text, and assumes that any two different ones can match the same name.
func (c *jsonChecker) checkPatterns(found *faults, r, w object) {
	for _, pattern := range sortedKeys(r.patterns, w.patterns) {
		reader, writer := r.patterns[pattern], w.patterns[pattern]
		step := "./" + pattern + "/"
		switch {
		case c.exceeded:
			return
		case reader == nil:
			found.add(c.check(r.rest, writer).at(step))
		case writer != nil:
			found.add(c.check(reader, writer).at(step))
		default:
			found.add(c.check(reader, w.rest).at(step))
			for _, other := range slices.Sorted(maps.Keys(w.patterns)) {
				found.add(c.check(reader, w.patterns[other]).at(step))
			}
		}
	}
}

func (c *jsonChecker) checkDependencies(found *faults, r, w *jsonschema.Schema) {
	readerNames, readerSchemas := c.dependencies(r)
	writerNames, writerSchemas := c.dependencies(w)
	for _, name := range slices.Sorted(maps.Keys(readerNames)) {
		if !c.spend(len(readerNames[name]) + len(writerNames[name]) + len(w.Required)) {
			return
		}
		if lacking := missing(readerNames[name], slices.Concat(writerNames[name], w.Required)); len(lacking) > 0 {
			found.add(refuse("with this property the reader requires %s, and the writer does not", lacking).
				at("." + name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(readerSchemas)) {
		result := c.compare(c.whole(readerSchemas[name]), c.whole(writerSchemas[name]), objectType)
		found.add(result.at("(with " + name + ")"))
	}
}

// dependencies merges the keyword of the old drafts with the two that replaced it.
func (c *jsonChecker) dependencies(s *jsonschema.Schema) (map[string][]string, map[string]*jsonschema.Schema) {
	c.spend(len(s.Dependencies) + len(s.DependentRequired) + len(s.DependentSchemas))
	names, schemas := map[string][]string{}, map[string]*jsonschema.Schema{}
	maps.Copy(names, s.DependentRequired)
	maps.Copy(schemas, s.DependentSchemas)
	for name, dependency := range s.Dependencies {
		switch value := dependency.(type) {
		case []string:
			names[name] = slices.Concat(names[name], value)
		case *jsonschema.Schema:
			schemas[name] = value
		}
	}
	return names, schemas
}
