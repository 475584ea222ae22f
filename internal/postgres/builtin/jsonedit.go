package builtin

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
)

// This file has the functions that change a jsonb at a path.

func init() { register(jsonEditors) }

func jsonEditors() []Entry {
	entries := []Entry{{"#-(jsonb, text[]) jsonb", deleteAtPath}}
	entries = append(entries, optional(1, "jsonb_set(jsonb, text[], jsonb, bool) jsonb", setAtPath)...)
	return append(entries, optional(1, "jsonb_insert(jsonb, text[], jsonb, bool) jsonb", insertAtPath)...)
}

// edit changes the part of a container that the last step of a path names.
type edit struct {
	// member returns the changed object. old is the member's value, or NULL.
	member func(object, key, old string) string
	// element returns the changed elements. The index counts from 0, and may lie outside them on either side.
	element func(elements, index string) string
	// skipsEmpty is the condition under which an empty document is returned without a look at the path.
	skipsEmpty string
}

func deleteAtPath(c *Call) (string, error) {
	return c.editAtPath(edit{
		member:     func(object, key, _ string) string { return withoutKeys(object, "["+c.Quote(key)+"]") },
		element:    func(elements, index string) string { return spliced(elements, index, index+" + 1", "") },
		skipsEmpty: "true",
	}, c.Args[0].SQL)
}

func setAtPath(c *Call) (string, error) {
	return c.withNewValue("true", func(value, creates string) edit {
		return edit{
			member: func(object, key, old string) string {
				return fmt.Sprintf("CASE WHEN %s IS NOT NULL OR %s THEN %s ELSE %s END", old, creates, c.withMember(object, key, value), object)
			},
			element: func(elements, index string) string {
				return fmt.Sprintf("CASE WHEN %s BETWEEN 0 AND len(%s) - 1 OR %s THEN %s ELSE %[2]s END",
					index, elements, creates, spliced(elements, index, index+" + 1", value))
			},
			skipsEmpty: "NOT " + creates,
		}
	})
}

func insertAtPath(c *Call) (string, error) {
	return c.withNewValue("false", func(value, isAfter string) edit {
		return edit{
			member: func(object, key, old string) string {
				return Check(old+" IS NOT NULL", sqlstate.InvalidParameterValue, "cannot replace existing key", c.withMember(object, key, value))
			},
			element: func(elements, index string) string {
				place := index + " + CAST(" + isAfter + " AS INTEGER)"
				return spliced(elements, place, place, value)
			},
			skipsEmpty: "false",
		}
	})
}

// withNewValue applies the edit for a call with a value and an optional flag, whose default it takes.
func (c *Call) withNewValue(flag string, editFor func(value, flag string) edit) (sql string, err error) {
	if len(c.Args) > 3 {
		flag = c.Args[3].SQL
	}
	sql = bind(func(v ...string) string {
		var changed string
		changed, err = c.editAtPath(editFor(v[1], v[2]), v[0])
		return fmt.Sprintf("CASE WHEN %s IS NOT NULL AND %s IS NOT NULL THEN %s END", v[1], v[2], changed)
	}, c.Args[0].SQL, c.Args[2].SQL, flag)
	return sql, err
}

// maxEditedSteps bounds a path, as each step nests the SQL further.
const maxEditedSteps = 8

func (c *Call) editAtPath(e edit, document string) (string, error) {
	path, isConstant := constantTexts(c.Args[1])
	if !isConstant || len(path) > maxEditedSteps {
		return "", Unsupported("%s with a path that is not a constant, or has more than %d steps", c.Function.Name, maxEditedSteps)
	}

	return Once(document, func(root string) string {
		changed := root
		if len(path) > 0 {
			changed = fmt.Sprintf("CASE WHEN %s AND %s IS NULL THEN %s ELSE %s END", e.skipsEmpty, Expand(content, root), root, c.edited(root, path, e))
		}
		return checkContainer(root, changed)
	}), nil
}

// edited returns a value with an edit at a path below it. It stays as it is if the path leads nowhere.
func (c *Call) edited(parent string, path []string, e edit) string {
	part := lookUp(parent, []string{eitherStep + path[0]})
	if len(path) > 1 {
		part = Once(part, func(child string) string { return c.edited(child, path[1:], e) })
	}

	return bind(func(v ...string) string {
		if len(path) > 1 {
			e = c.replacing(v[1])
		}

		array := Check(v[0]+" IS NOT NULL", sqlstate.InvalidTextRepresentation, "a path element for an array is not an integer", v[0])
		if index, err := strconv.ParseInt(strings.TrimLeft(path[0], " "), 10, 32); err == nil {
			array = Once(jsonItems(v[0]), func(elements string) string {
				place := fmt.Sprintf("CAST(%d AS BIGINT)", index)
				if index < 0 {
					place = "(len(" + elements + ") + " + place + ")"
				}
				return "'[' || array_to_string(" + e.element(elements, place) + ", ',') || ']'"
			})
		}
		return fmt.Sprintf("CASE left(%s, 1) WHEN '{' THEN %s WHEN '[' THEN %s ELSE %[1]s END", v[0], e.member(v[0], path[0], v[1]), array)
	}, parent, part)
}

// replacing returns the edit that puts a changed part back, unless it is NULL.
func (c *Call) replacing(part string) edit {
	unlessMissing := func(changed, unchanged string) string {
		return fmt.Sprintf("CASE WHEN %s IS NULL THEN %s ELSE %s END", part, unchanged, changed)
	}
	return edit{
		member: func(object, key, _ string) string { return unlessMissing(c.withMember(object, key, part), object) },
		element: func(elements, index string) string {
			return unlessMissing(spliced(elements, index, index+" + 1", part), elements)
		},
	}
}

// withMember appends a member to an object, where it counts for more than an old one with its key.
func (c *Call) withMember(object, key, value string) string {
	return fmt.Sprintf("'{' || concat_ws(',', %s, %s || %s) || '}'", Expand(content, object), c.Quote(quoteKey(key)+":"), value)
}

// spliced replaces the elements from one index up to another with a value, or with none if that is "".
func spliced(elements, from, to, value string) string {
	return fmt.Sprintf("list_concat(list_slice(%s, 1, greatest(%s, 0)), [%s], list_slice(%[1]s, greatest(%[4]s, 0) + 1, len(%[1]s)))",
		elements, from, value, to)
}
