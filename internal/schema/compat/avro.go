package compat

import (
	"slices"
	"strings"

	"github.com/korvet-io/korvet/internal/schema"
)

// avroChecker ignores logical types, as Java does.
type avroChecker struct {
	*memo[[2]*schema.AvroType]
}

func checkAvro(b *budget, reader, writer *schema.AvroType) *fault {
	c := avroChecker{newMemo[[2]*schema.AvroType](b)}
	return c.check(reader, writer).at(shortName(reader.TypeName()))
}

func (c avroChecker) check(r, w *schema.AvroType) *fault {
	return c.once([2]*schema.AvroType{r, w}, func() *fault {
		switch {
		case w.Kind == schema.AvroUnion:
			var found faults
			for _, branch := range w.Branches {
				found.add(c.check(r, branch))
			}
			return found.join()
		case r.Kind == schema.AvroUnion:
			return c.checkBranches(r, w)
		case !c.matches(r, w):
			if r.Kind == w.Kind {
				return refuse("the reader's %s %s has no alias for the writer's name %s", r.Kind, r.Name, w.Name)
			}
			return refuse("the reader's type %s cannot read the writer's type %s", r.TypeName(), w.TypeName())
		case r.Kind == schema.AvroRecord:
			return c.checkRecord(r, w)
		case r.Kind == schema.AvroEnum:
			return c.checkEnum(r, w)
		case r.Kind == schema.AvroArray:
			return c.check(r.Element, w.Element).at("[]")
		case r.Kind == schema.AvroMap:
			return c.check(r.Element, w.Element).at(".*")
		case r.Kind == schema.AvroFixed && r.Size != w.Size:
			return refuse("the reader's fixed %s has %s bytes and the writer's has %s", r.Name, r.Size, w.Size)
		}
		return nil
	})
}

// matches compares kinds and names, but not contents. Names are compared without their namespace, aliases with it.
func (c avroChecker) matches(r, w *schema.AvroType) bool {
	if !c.spend(1 + len(r.Aliases)) {
		return false
	}
	switch r.Kind {
	case w.Kind:
		return shortName(r.Name) == shortName(w.Name) || slices.Contains(r.Aliases, w.Name)
	case schema.AvroLong, schema.AvroFloat, schema.AvroDouble:
		return schema.AvroInt <= w.Kind && w.Kind < r.Kind
	case schema.AvroBytes, schema.AvroString:
		return w.Kind == schema.AvroBytes || w.Kind == schema.AvroString
	}
	return false
}

// checkBranches looks for a branch of the union r that reads w.
func (c avroChecker) checkBranches(r, w *schema.AvroType) *fault {
	var closest *fault
	for _, branch := range r.Branches {
		if c.exceeded {
			return nil
		}
		if !c.matches(branch, w) {
			continue
		}
		found := c.check(branch, w)
		if found == nil {
			return nil
		}
		if closest == nil || branch.Name == w.Name {
			closest = found
		}
	}
	if closest == nil {
		return refuse("the reader's union has no branch for the writer's type %s", w.TypeName())
	}
	return closest
}

func (c avroChecker) checkRecord(r, w *schema.AvroType) *fault {
	c.spend(len(w.Fields))
	written := make(map[string]*schema.AvroType, len(w.Fields))
	for _, field := range w.Fields {
		written[field.Name] = field.Type
	}
	var found faults
	for _, field := range r.Fields {
		if !c.spend(1 + len(field.Aliases)) {
			break
		}
		names := append(slices.Compact(slices.Sorted(slices.Values(field.Aliases))), field.Name)
		names = slices.DeleteFunc(names, func(name string) bool { return written[name] == nil })
		var result *fault
		switch {
		case len(names) == 1:
			result = c.check(field.Type, written[names[0]])
		case len(names) > 1:
			result = refuse("the reader's aliases match both of the writer's fields %s and %s", names[0], names[1])
		case !field.HasDefault:
			result = refuse("the reader's field has no default, and the writer lacks the field")
		}
		found.add(result.at("." + field.Name))
	}
	return found.join()
}

func (c avroChecker) checkEnum(r, w *schema.AvroType) *fault {
	if r.Default != "" {
		return nil
	}
	c.spend(len(r.Symbols) + len(w.Symbols))
	if lacking := missing(w.Symbols, r.Symbols); len(lacking) > 0 {
		return refuse("the reader's enum %s has no default and lacks the writer's symbols %s", r.Name, lacking)
	}
	return nil
}

// missing returns the wanted items that are not present.
func missing(wanted, present []string) []string {
	set := make(map[string]bool, len(present))
	for _, item := range present {
		set[item] = true
	}
	return slices.DeleteFunc(slices.Clone(wanted), func(item string) bool { return set[item] })
}

func shortName(name string) string { return name[strings.LastIndexByte(name, '.')+1:] }
