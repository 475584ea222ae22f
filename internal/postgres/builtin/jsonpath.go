package builtin

import (
	"fmt"
	"regexp"
	"strings"
)

func init() { register(jsonPaths) }

func jsonPaths() []Entry {
	over := func(template string) Emitter {
		return func(c *Call) (string, error) {
			found, err := c.pathItems()
			return Expand(template, found), err
		}
	}
	return []Entry{
		{"set jsonb_path_query(jsonb, jsonpath) jsonb", over("$1")},
		{"jsonb_path_query_first(jsonb, jsonpath) jsonb", over("$1[1]")},
		{"jsonb_path_query_array(jsonb, jsonpath) jsonb", over("'[' || array_to_string($1, ',') || ']'")},
		{"jsonb_path_exists(jsonb, jsonpath) bool", over("len($1) > 0")},
		{"@?(jsonb, jsonpath) bool", over("len($1) > 0")},
	}
}

// pathAccessor matches .key, ."key", [0], [last] and [*].
var pathAccessor = regexp.MustCompile(`^\s*(?:\.\s*([A-Za-z_]\w*)|\.\s*"([^"\\]*)"|\[\s*(0|[1-9]\d{0,8}|last|\*)\s*\])`)

// pathItems lists what a path finds in the lax mode, where an array stands for its elements and a scalar for an array.
func (c *Call) pathItems() (string, error) {
	path, err := c.ConstantArg(1, "path")
	if err != nil {
		return "", err
	}
	errPath := Unsupported("the JSON path %.100q", path).WithHint(`A path can have the steps .key, ."key", [0], [last] and [*].`)
	rest, hasRoot := strings.CutPrefix(strings.TrimPrefix(strings.TrimSpace(path), "lax "), "$")
	if !hasRoot {
		return "", errPath
	}

	items := c.Expand("CASE WHEN $1 IS NOT NULL THEN [$1] END")
	for rest != "" {
		match := pathAccessor.FindStringSubmatch(rest)
		if match == nil {
			return "", errPath
		}
		rest = rest[len(match[0]):]

		items = "flatten(" + Each(items, func(item string) string {
			elements := fmt.Sprintf("CASE WHEN starts_with(%s, '[') THEN %s ELSE [%[1]s] END", item, jsonItems(item))
			switch match[3] {
			case "*":
				return elements
			case "last":
				return "(" + elements + ")[-1:]"
			case "":
				members := Each(elements, func(element string) string { return lookUp(element, []string{keyStep + match[1] + match[2]}) })
				return "list_filter(" + members + ", lambda member: member IS NOT NULL)"
			}
			return fmt.Sprintf("(%s)[%s + 1:%[2]s + 1]", elements, match[3])
		}) + ")"
	}
	return items, nil
}
