package builtin

import (
	"fmt"
	"hash/fnv"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/query/engine"
)

var (
	// placeholder matches $1 to $99, and the quoted texts in which they mean nothing.
	placeholder = regexp.MustCompile(`'[^']*'|"[^"]*"|\$\d\d?`)

	// unfold puts a template on one line.
	unfold = strings.NewReplacer("\n", " ", "\t", "")

	// rooted has the marks of expressions that must be computed once, or that DuckDB does not allow in a lambda.
	rooted = []string{"SELECT ", " OVER ", "unnest(", aggregateMark}
)

// maxRepeatedBytes is the size up to which an argument is repeated, which is faster than a lambda for cheap ones.
const maxRepeatedBytes = 160

// Expand puts arguments into a template, in which $1 stands for the first. The result is in parentheses.
//
// A template may use an argument many times, and within lambdas. A long argument is then computed once, and passed to
// a lambda, so the SQL of nested calls grows linearly. Nested calls of Expand thus name intermediate results.
func Expand(template string, args ...string) string {
	uses := make([]int, len(args))
	for _, match := range placeholder.FindAllString(template, -1) {
		if match[0] == '$' {
			uses[indexOf(match)]++
		}
	}

	hasLambda := strings.Contains(template, "lambda ")
	isBound := make([]bool, len(args))
	bindsConstant := false
	for i, arg := range args {
		isBound[i] = uses[i] > 1 && !isRepeatable(arg)
		hasLambda = hasLambda || isBound[i]
		bindsConstant = bindsConstant || (isBound[i] && !tableAlias.MatchString(arg))
	}

	bindsColumns := bindsConstant || (hasLambda && mixesTables(args))
	variable := ""
	var fields []string
	operands := make([]string, len(args))
	for i, arg := range args {
		operands[i] = arg
		mustStayOutside := (hasLambda && IsRooted(arg)) || (bindsColumns && tableAlias.MatchString(arg))
		if isBound[i] || (uses[i] > 0 && mustStayOutside) {
			if variable == "" {
				variable = variableFor(args...)
			}
			fields = append(fields, fmt.Sprintf("'a%d': %s", i, arg))
			operands[i] = fmt.Sprintf("%s['a%d']", variable, i)
		}
	}

	body := placeholder.ReplaceAllStringFunc(unfold.Replace(template), func(match string) string {
		if match[0] != '$' {
			return match
		}
		return operands[indexOf(match)]
	})
	if fields == nil {
		return "(" + body + ")"
	}
	return fmt.Sprintf("(list_transform([{%s}], lambda %s: %s)[1])", strings.Join(fields, ", "), variable, body)
}

func isRepeatable(sql string) bool {
	isCostly := strings.Contains(sql, "json_extract(") || strings.Contains(sql, "printf(") || strings.Contains(sql, "regexp_")
	isCostly = isCostly || strings.Count(sql, "timezone(") > strings.Count(sql, "timezone('UTC'") // UTC stands only for infinities.
	return len(sql) <= maxRepeatedBytes && !isCostly && !IsRooted(sql)
}

// tableAlias matches the qualifier of a column.
var tableAlias = regexp.MustCompile(`\bt\d+\.`)

// mixesTables reports whether expressions read several tables. One may be that of an outer query, and DuckDB cannot bind a
// lambda that captures a column from another query than its list's. So they must all reach the lambda in its list.
// The same goes for a column after a constant, which may be the list.
func mixesTables(expressions []string) bool {
	aliases := tableAlias.FindAllString(strings.Join(expressions, " "), -1)
	followsConstant := aliases != nil && !tableAlias.MatchString(expressions[0])
	return followsConstant || slices.ContainsFunc(aliases, func(alias string) bool { return alias != aliases[0] })
}

// ReadsOnly reports whether an expression reads the table with an alias, and no other.
func ReadsOnly(sql, alias string) bool {
	aliases := tableAlias.FindAllString(sql, -1)
	return aliases != nil && !slices.ContainsFunc(aliases, func(other string) bool { return other != alias+"." })
}

func indexOf(placeholder string) int {
	n, _ := strconv.Atoi(placeholder[1:])
	return n - 1
}

// IsVolatile reports whether an expression may have another value each time that it is computed.
func IsVolatile(sql string) bool {
	return strings.Contains(sql, "random(") || strings.Contains(sql, "uuid(")
}

// IsRooted reports whether an expression is volatile, or has a subquery, an aggregate, a window or a set.
func IsRooted(sql string) bool {
	for _, mark := range rooted {
		if strings.Contains(sql, mark) {
			return true
		}
	}
	return IsVolatile(sql)
}

// variableFor names a lambda's parameter after what it stands for. So it hides no other, and equal expressions have
// equal SQL.
func variableFor(sources ...string) string {
	hash := fnv.New32a()
	for _, source := range sources {
		hash.Write([]byte(source))
	}
	return "v" + strconv.FormatUint(uint64(hash.Sum32()), 36) + "_"
}

// Let computes some expressions once. Its body gets SQL for each that it may repeat, also within lambdas.
func Let(body func(names ...string) string, args ...string) string {
	isPlain := true
	for _, arg := range args {
		isPlain = isPlain && isRepeatable(arg)
	}
	if isPlain {
		if sql := body(args...); !strings.Contains(sql, "lambda ") || !mixesTables(args) {
			return "(" + sql + ")"
		}
	}
	return bind(body, args...)
}

// Once is Let for an expression that is short, and yet too costly to repeat.
func Once(arg string, body func(name string) string) string {
	return bind(func(names ...string) string { return body(names[0]) }, arg)
}

func bind(body func(names ...string) string, args ...string) string {
	variable := variableFor(args...)
	names := make([]string, len(args))
	fields := make([]string, len(args))
	for i, arg := range args {
		names[i] = fmt.Sprintf("%s['a%d']", variable, i)
		fields[i] = fmt.Sprintf("'a%d': %s", i, arg)
	}
	return fmt.Sprintf("(list_transform([{%s}], lambda %s: %s)[1])", strings.Join(fields, ", "), variable, body(names...))
}

// Each returns the list of what body makes of a list's elements.
func Each(list string, body func(element string) string) string {
	element := ElementOf(list)
	return fmt.Sprintf("list_transform(%s, lambda %s: %s)", list, element, body(element))
}

// ElementOf returns what Each gives its body for a list.
func ElementOf(list string) string { return variableFor("each", list) }

// Check returns SQL that raises an error where a condition is true, and is body elsewhere. Both may be templates.
//
// It fails by a cast, since DuckDB neither folds nor pushes down an expression with error() in it, and would then read
// every file of a table. sqlstate.From finds the code and the message in the cast's error.
func Check(condition string, code sqlstate.Code, message, body string) string {
	return CheckWith(condition, code, Quote(message), body)
}

// MayRaise reports whether an expression has a Check.
func MayRaise(sql string) bool { return strings.Contains(sql, "'"+engine.RaisedMark) }

// CheckWith is Check with SQL for the message.
func CheckWith(condition string, code sqlstate.Code, message, body string) string {
	return fmt.Sprintf("CASE WHEN CAST(CASE WHEN %s THEN '%s%s ' || %s END AS BOOLEAN) THEN NULL ELSE %s END",
		condition, engine.RaisedMark, code, message, body)
}

// Unsupported returns the error for what PostgreSQL has and korvet lacks.
func Unsupported(format string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "korvet does not support "+format, args...)
}
