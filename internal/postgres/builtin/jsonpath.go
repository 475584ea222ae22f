package builtin

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/types"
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

// The tokens of a path, with the spaces before them.
var (
	// pathAccessor matches .key, ."key", [0], [last] and [*].
	pathAccessor = regexp.MustCompile(`^\s*(?:\.\s*([A-Za-z_]\w*)|\.\s*"([^"\\]*)"|\[\s*(0|[1-9]\d{0,8}|last|\*)\s*\])`)
	// pathComparison matches an operator and a scalar.
	pathComparison = regexp.MustCompile(`^\s*(==|!=|<>|<=|>=|<|>)\s*("[^"\\]*"|-?(?:0|[1-9]\d*)(?:\.\d+)?|true|false|null)`)
)

// pathReader turns a path into SQL for the lax mode, where an array stands for its elements and a scalar for an array.
type pathReader struct {
	call    *Call
	rest    string
	isWrong bool
}

// pathItems lists what a path finds.
func (c *Call) pathItems() (string, error) {
	path, err := c.ConstantArg(1, "path")
	if err != nil {
		return "", err
	}

	r := &pathReader{call: c, rest: path}
	r.skip("lax ")
	r.expect("$")
	items := r.steps(c.Expand("CASE WHEN $1 IS NOT NULL THEN [$1] END"))
	if r.isWrong || strings.Trim(r.rest, types.Spaces) != "" {
		return "", Unsupported("the JSON path %.100q", path).
			WithHint(`A path can have the steps .key, ."key", [0], [last] and [*], and filters such as ? (@.a > 1 && @.b == "x").`)
	}
	return items, nil
}

// skip reports whether a token comes next, and passes it if so.
func (r *pathReader) skip(token string) (found bool) {
	r.rest, found = strings.CutPrefix(strings.Trim(r.rest, types.Spaces), token)
	return found
}

func (r *pathReader) expect(token string) {
	r.isWrong = r.isWrong || !r.skip(token)
}

// match passes what a pattern matches next, and returns its groups. It returns nil if there is no match.
func (r *pathReader) match(token *regexp.Regexp) []string {
	groups := token.FindStringSubmatch(r.rest)
	if groups != nil {
		r.rest = r.rest[len(groups[0]):]
	}
	return groups
}

// flatMap joins the lists that body makes of a list's items.
func flatMap(items string, body func(item string) string) string {
	return "flatten(" + Each(items, body) + ")"
}

// unwrapped lists the elements of an array, or any other value itself.
func unwrapped(item string) string {
	return fmt.Sprintf("CASE WHEN starts_with(%s, '[') THEN %s ELSE [%[1]s] END", item, jsonItems(item))
}

// maxPathBytes bounds the nesting of filters, and the SQL of a path.
const maxPathBytes = 2000

// steps applies the accessors and filters that come next to a list of items.
func (r *pathReader) steps(items string) string {
	r.isWrong = r.isWrong || len(r.rest) > maxPathBytes
	for !r.isWrong {
		switch accessor := r.match(pathAccessor); {
		case accessor != nil:
			items = flatMap(items, func(item string) string { return access(unwrapped(item), accessor[1]+accessor[2], accessor[3]) })
		case r.skip("?"):
			elements := flatMap(items, unwrapped)
			element := ElementOf(elements)
			r.expect("(")
			items = fmt.Sprintf("list_filter(%s, lambda %s: %s)", elements, element, r.condition(element))
			r.expect(")")
		default:
			return items
		}
	}
	return items
}

// access picks from some elements by an index, or takes a member of each if the index is "".
func access(elements, key, index string) string {
	switch index {
	case "*":
		return elements
	case "last":
		return "(" + elements + ")[-1:]"
	case "":
		members := Each(elements, func(element string) string { return lookUp(element, []string{keyStep + key}) })
		return "list_filter(" + members + ", lambda member: member IS NOT NULL)"
	}
	return fmt.Sprintf("(%s)[%s + 1:%[2]s + 1]", elements, index)
}

// condition reads tests that && and || join. As there is no negation, an unknown result may count as false.
func (r *pathReader) condition(current string) string {
	sql := r.test(current)
	for !r.isWrong {
		switch {
		case r.skip("&&"):
			sql += " AND " + r.test(current)
		case r.skip("||"):
			sql += " OR " + r.test(current)
		default:
			return "(" + sql + ")"
		}
	}
	return sql
}

// test reads a condition in parentheses, or a comparison that any item at a path from @ may pass.
func (r *pathReader) test(current string) string {
	if r.skip("(") {
		defer r.expect(")")
		return r.condition(current)
	}

	r.expect("@")
	items := flatMap(r.steps("["+current+"]"), unwrapped)
	comparison := r.match(pathComparison)
	if comparison == nil {
		r.isWrong = true
		return ""
	}

	// A key's first character stands for the type. Only null is unequal to the values of other types.
	template := "CASE WHEN left($1, 1) = left($2, 1) THEN $1 " + comparison[1] + " $2"
	if comparison[1] == "!=" || comparison[1] == "<>" {
		template += " ELSE '0' IN ($1, $2)"
	}
	wanted := sorting.scalar(r.call.keep(r.call.Literal(comparison[2], types.JSONB)).SQL)
	results := Each(items, func(item string) string {
		key := fmt.Sprintf("CASE WHEN %s THEN '4' ELSE %s END", isContainer(item), sorting.scalar(item))
		return Expand(template+" END", key, wanted)
	})
	return "list_contains(" + results + ", true)"
}
