package catalog

import (
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// neverMatching are columns of catalogs without rows, which clients join with the columns to describe keys.
var neverMatching = []string{"conrelid", "contype", "indrelid", "prrelid"}

// maxPatternBytes bounds the time to match a pattern.
const maxPatternBytes = 512

// comparison understands a column that identifies a table, compared with constants by =, IN, LIKE or ILIKE.
func (c *conditions) comparison(l sqltext.Lexemes) filter {
	at := slices.IndexFunc(l, func(operator sqltext.Lexeme) bool { return operator.Is("= in like ilike") })
	if at < 0 {
		return everyTable
	}
	subject := columnName(l[:at])
	if slices.Contains(neverMatching, subject) || slices.Contains(neverMatching, columnName(l[at+1:])) {
		return noTable
	}

	property := propertyIn(subject)
	values, areConstants := c.constants(l[at+1:])
	switch {
	case property == nil || !areConstants || c.ignoresNames:
		return everyTable
	case l[at].Is("like ilike"):
		return like(property, values)
	}

	// A value may be a qualified name for a cast or a function, or an array. Its parts include all that can match.
	parts := map[string]bool{}
	for _, value := range values {
		// A parameter may be in the binary format, in which an array has NUL bytes.
		switch {
		case len(value) == 4:
			parts[fmt.Sprint(binary.BigEndian.Uint32([]byte(value)))] = true
		case len(value) == 8:
			parts[fmt.Sprint(binary.BigEndian.Uint64([]byte(value)))] = true
		case strings.ContainsRune(value, 0):
			return everyTable
		}
		for part := range strings.FieldsFuncSeq(value, func(r rune) bool { return strings.ContainsRune(`.,{}[]"' `, r) }) {
			parts[strings.ToLower(part)] = true
		}
	}
	if subject == "attrelid" {
		return func(t table) bool { return parts[t.Name] || parts[property(t)] }
	}
	return func(t table) bool { return parts[property(t)] }
}

// columnName returns c for c, t.c and quote_ident(c), and otherwise "".
func columnName(l sqltext.Lexemes) string {
	if l.At(0).Is("quote_ident") && l.At(1).Is("(") && l.At(len(l)-1).Is(")") {
		l = l[2 : len(l)-1]
	}
	for len(l) > 2 && l[0].Name() != "" && l[1].Is(".") {
		l = l[2:]
	}

	if len(l) != 1 {
		return ""
	}
	return l[0].Name()
}

// propertyIn returns what a catalog's column says about a table, or nil.
func propertyIn(column string) func(table) string {
	switch column {
	case "relname", "table_name":
		return func(t table) string { return t.Name }
	case "nspname", "table_schema":
		return func(t table) string { return t.Schema }
	case "attrelid":
		return func(t table) string { return strconv.FormatInt(t.OID, 10) }
	}
	return nil
}

// keepValues are the words and symbols that can surround a constant without making another name of it.
const keepValues = "( ) [ ] , . :: any array cast as pg_catalog text varchar name oid int8 bigint int4 integer " +
	"regclass to_regclass parse_ident"

// constants returns the values in an expression, if it has nothing else. A parameter without a value is left out.
func (c *conditions) constants(expression sqltext.Lexemes) (values []string, ok bool) {
	for i, l := range expression {
		text, isPlain := l.PlainString()
		switch {
		case isPlain:
			values = append(values, text)
		case l.Class == sqltext.Number:
			values = append(values, l.Text)
		case l.Class == sqltext.Parameter:
			n, _ := strconv.Atoi(l.Text[1:]) // Too large a number has no value either.
			if 1 <= n && n <= len(c.parameters) {
				values = append(values, c.parameters[n-1])
			}
		case !l.Is(keepValues):
			return nil, false
		case l.Is("name oid text") && !expression.At(skipQualifierBack(expression, i)-1).Is(":: as"): // It is a column.
			return nil, false
		}
	}

	// A query could repeat one long parameter many times.
	slices.Sort(values)
	return slices.Compact(values), true
}

var likeToRegexp = strings.NewReplacer(`\\_`, "_", "_", ".", "%", ".*")

func like(property func(table) string, patterns []string) filter {
	if len(patterns) == 0 {
		return noTable
	}

	// A table's name needs no escape but that of the underscore.
	hasOtherEscapes := strings.Contains(strings.ReplaceAll(patterns[0], `\_`, ""), `\`)
	if len(patterns) > 1 || len(patterns[0]) > maxPatternBytes || hasOtherEscapes {
		return everyTable
	}

	pattern, err := regexp.Compile("(?i)^" + likeToRegexp.Replace(regexp.QuoteMeta(patterns[0])) + "$")
	if err != nil {
		return everyTable
	}
	return func(t table) bool { return pattern.MatchString(property(t)) }
}
