package codec

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/korvet-io/korvet/internal/schema/pattern"
)

// The library's bits for each kind of token, and for integers.
var (
	typeBits = [...]jsonschema.Types{
		nullToken: typeBit("null"), booleanToken: typeBit("boolean"), numberToken: typeBit("number"),
		stringToken: typeBit("string"), arrayToken: typeBit("array"), objectToken: typeBit("object"),
	}
	integerBit = typeBit("integer")
)

func typeBit(name string) (types jsonschema.Types) {
	types.Add(name)
	return types
}

// exactSteps is charged for each operation on arbitrary-precision numbers.
const exactSteps = 16

// isInteger reports whether a value is a number without a fraction, however it is written.
func (c *jsonChecker) isInteger(v int32) bool {
	if c.kind(v) != numberToken {
		return false
	}
	if c.tokens[v].plain {
		return true
	}
	return c.spend(exactSteps) && c.integer(v) != nil
}

func (c *jsonChecker) anyType(node *jsonschema.Schema, v int32) bool {
	if node.Types != nil && *node.Types&typeBits[c.kind(v)] == 0 {
		if *node.Types&integerBit == 0 || !c.isInteger(v) {
			return c.fail(node, v, "type")
		}
	}
	switch {
	case node.Const != nil && !c.among(v, *node.Const):
		return c.fail(node, v, "const")
	case node.Enum != nil && !c.among(v, node.Enum.Values...):
		return c.fail(node, v, "enum")
	}
	return true
}

func (c *jsonChecker) among(v int32, values ...any) bool {
	if !c.spend(len(values)/8 + len(c.source(v))) {
		return false
	}
	if c.kind(v) == stringToken {
		text := c.scalar(v)
		return slices.ContainsFunc(values, func(value any) bool {
			s, ok := value.(string)
			return ok && s == string(text)
		})
	}
	if c.kind(v) == numberToken && slices.Contains(values, any(json.Number(c.source(v)))) {
		return true
	}
	own := string(appendCanonical(nil, c.decode(v)))
	return slices.ContainsFunc(values, func(value any) bool {
		other := appendCanonical(nil, value)
		return c.spend(len(other)) && string(other) == own
	})
}

// appendCanonical writes values that JSON Schema treats as equal in the same way.
func appendCanonical(dst []byte, value any) []byte {
	switch value := value.(type) {
	case string:
		return strconv.AppendQuote(dst, value)
	case json.Number:
		mantissa, exponent, _ := strings.Cut(strings.ToLower(string(value)), "e")
		whole, fraction, _ := strings.Cut(mantissa, ".")
		shift, _ := strconv.Atoi(exponent) // 0 if there is none
		digits := strings.TrimLeft(whole+fraction, "-0")
		significant := strings.TrimRight(digits, "0")
		if significant == "" {
			return append(dst, '0')
		}
		if whole[0] == '-' {
			dst = append(dst, '-')
		}
		return fmt.Appendf(dst, "%se%d", significant, shift-len(fraction)+len(digits)-len(significant))
	case []any:
		dst = append(dst, '[')
		for _, item := range value {
			dst = append(appendCanonical(dst, item), ',')
		}
		return append(dst, ']')
	case map[string]any:
		dst = append(dst, '{')
		for _, name := range slices.Sorted(maps.Keys(value)) {
			dst = append(appendCanonical(strconv.AppendQuote(dst, name), value[name]), ',')
		}
		return append(dst, '}')
	}
	return fmt.Append(dst, value)
}

// count checks a length against the keywords that are "min" and "max" followed by a suffix.
func (c *jsonChecker) count(node *jsonschema.Schema, v int32, n int, least, most *int, suffix string) bool {
	switch {
	case least != nil && n < *least:
		return c.fail(node, v, "min"+suffix)
	case most != nil && n > *most:
		return c.fail(node, v, "max"+suffix)
	}
	return true
}

func (c *jsonChecker) string(node *jsonschema.Schema, v int32) bool {
	if node.MinLength == nil && node.MaxLength == nil && node.Pattern == nil && node.Format == nil {
		return true
	}
	text := c.scalar(v)
	switch {
	case !c.spend(len(text)) || !c.count(node, v, utf8.RuneCount(text), node.MinLength, node.MaxLength, "Length"):
		return false
	case node.Pattern != nil && !c.matches(node.Pattern, text):
		return c.fail(node, v, "pattern")
	case node.Format != nil && node.Format.Name != "regex" && node.Format.Validate(string(text)) != nil:
		return c.fail(node, v, "format") // compiling a client's regex could take far more memory than its text
	}
	return true
}

// matches copies the budget, so that the checker itself stays on the stack.
func (c *jsonChecker) matches(expression jsonschema.Regexp, text []byte) bool {
	left := c.steps
	matched := expression.(*pattern.Pattern).Match(string(text), left.spend)
	return c.spend(int(c.steps-left)) && matched
}

func (c *jsonChecker) number(node *jsonschema.Schema, v int32) bool {
	switch {
	case node.Minimum != nil && c.compare(v, node.Minimum) < 0:
		return c.fail(node, v, "minimum")
	case node.Maximum != nil && c.compare(v, node.Maximum) > 0:
		return c.fail(node, v, "maximum")
	case node.ExclusiveMinimum != nil && c.compare(v, node.ExclusiveMinimum) <= 0:
		return c.fail(node, v, "exclusiveMinimum")
	case node.ExclusiveMaximum != nil && c.compare(v, node.ExclusiveMaximum) >= 0:
		return c.fail(node, v, "exclusiveMaximum")
	case node.MultipleOf != nil && c.spend(exactSteps) && !new(big.Rat).Quo(c.rational(v), node.MultipleOf).IsInt():
		return c.fail(node, v, "multipleOf")
	}
	return true
}

// compare is exact. Rounding to floating point keeps an order, so only a tie needs arbitrary precision.
func (c *jsonChecker) compare(v int32, bound *big.Rat) int {
	if bound.IsInt() && bound.Num().IsInt64() {
		f, _ := strconv.ParseFloat(string(c.source(v)), 64) // an overflow gives an infinity
		order := cmp.Compare(f, float64(bound.Num().Int64()))
		exactAsFloat := c.tokens[v].plain && len(c.source(v)) < 16
		if order != 0 || exactAsFloat {
			return order
		}
	}
	c.spend(exactSteps)
	return c.rational(v).Cmp(bound)
}

func (c *jsonChecker) object(node *jsonschema.Schema, v int32) bool {
	n := 0
	for name, member := range c.members(v) {
		n++
		if !c.property(node, name, member) {
			return false
		}
	}
	if !c.spend(n) || !c.count(node, v, n, node.MinProperties, node.MaxProperties, "Properties") ||
		!c.require(v, node.Required) {
		return false
	}
	if len(node.Dependencies)+len(node.DependentRequired)+len(node.DependentSchemas) == 0 {
		return true
	}
	for name := range c.members(v) {
		names, _ := node.Dependencies[string(name)].([]string)
		dependent, _ := node.Dependencies[string(name)].(*jsonschema.Schema)
		if !c.require(v, names) || !c.require(v, node.DependentRequired[string(name)]) ||
			!c.check(dependent, v) || !c.check(node.DependentSchemas[string(name)], v) {
			return false
		}
	}
	return true
}

func (c *jsonChecker) property(node *jsonschema.Schema, name []byte, member int32) bool {
	if !c.spend(len(name) * (1 + len(node.PatternProperties)) / 8) {
		return false
	}
	rule, matched := node.Properties[string(name)]
	if matched && !c.child(rule, member) {
		return false
	}
	if !c.check(node.PropertyNames, member-1) {
		return false
	}
	if len(node.PatternProperties) > 0 {
		for expression, rule := range node.PatternProperties {
			if !c.matches(expression, name) {
				continue
			}
			matched = true
			if expression.(*pattern.Pattern).Checked() && !c.child(rule, member) {
				return false
			}
		}
	}
	return matched || node.AdditionalProperties == nil || c.child(node.AdditionalProperties, member)
}

// require continues each search where the last one ended, since objects tend to follow their schema's order.
func (c *jsonChecker) require(v int32, names []string) bool {
	first, end := v+1, c.tokens[v].next
	at := first
	for _, name := range names {
		found := false
		for start := at; !found && first < end && c.spend(1); {
			found = string(c.scalar(at)) == name
			at = c.tokens[at+1].next
			if at == end {
				at = first
			}
			if at == start {
				break
			}
		}
		if !found {
			c.failure = failure{value: v, keyword: "required", name: name}
			return false
		}
	}
	return true
}

func (c *jsonChecker) array(node *jsonschema.Schema, v int32) bool {
	prefix, rest := node.PrefixItems, node.Items
	if tuple, ok := node.Items.([]*jsonschema.Schema); ok {
		prefix, rest = tuple, node.AdditionalItems
	} else if node.Items2020 != nil {
		rest = node.Items2020
	}
	n := 0
	for i, item := range c.items(v) {
		rule := rest
		if i < len(prefix) {
			rule = prefix[i]
		}
		n++
		if rule != nil && !c.child(rule, item) {
			return false
		}
	}
	return c.spend(n) && c.count(node, v, n, node.MinItems, node.MaxItems, "Items") &&
		(node.Contains == nil || c.contains(node, v)) && (!node.UniqueItems || c.unique(node, v))
}

func (c *jsonChecker) contains(node *jsonschema.Schema, v int32) bool {
	n, evaluated := 0, len(c.evaluated)
	for _, item := range c.items(v) {
		if c.child(node.Contains, item) {
			n++
		}
	}
	if node.DraftVersion < 2020 { // only later drafts count these items as evaluated
		c.evaluated = c.evaluated[:evaluated]
	}
	if n == 0 && node.MinContains == nil {
		return c.fail(node, v, "contains")
	}
	return c.count(node, v, n, node.MinContains, node.MaxContains, "Contains")
}

func (c *jsonChecker) unique(node *jsonschema.Schema, v int32) bool {
	seen := map[string]bool{}
	for _, item := range c.items(v) {
		key := string(appendCanonical(nil, c.decode(item)))
		if !c.spend(exactSteps*len(key)) || seen[key] {
			return c.fail(node, v, "uniqueItems")
		}
		seen[key] = true
	}
	return true
}
