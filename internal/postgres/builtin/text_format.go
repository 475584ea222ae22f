package builtin

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/sqltext"
)

// This file has the functions that make a text of values of any type.

func init() { register(formatters) }

func formatters() []Entry {
	quoteLiteral := func(c *Call) (string, error) { return Expand(quotedLiteral, c.As(c.Args[0], types.Text).SQL), nil }
	quoteNullable := func(c *Call) (string, error) { return Expand(quotedNullable, c.As(c.Args[0], types.Text).SQL), nil }
	return []Entry{
		{"nullable concat(any...) text", func(c *Call) (string, error) { return "concat(" + c.printed(c.Args) + ")", nil }},
		{"nullable concat_ws(text, any...) text", func(c *Call) (string, error) { return "concat_ws(" + c.printed(c.Args) + ")", nil }},
		{"nullable format(text) text", format},
		{"nullable format(text, any...) text", format},
		{"quote_ident(text) text", SQL(quotedName)},
		{"parse_ident(text) text[]", SQL(identifierParts)},
		{"set pg_get_keywords() (word text)", SQL("string_split('" + keywords + "', ' ')")},
		{"quote_literal(text) text", quoteLiteral},
		{"quote_literal(anyelement) text", quoteLiteral},
		{"nullable quote_nullable(text) text", quoteNullable},
		{"nullable quote_nullable(anyelement) text", quoteNullable},
		{"nullable num_nulls(any...) int4", countArgs("IS NULL")},
		{"nullable num_nonnulls(any...) int4", countArgs("IS NOT NULL")},
	}
}

// printed returns the texts of some values, as arguments.
func (c *Call) printed(values []Value) string {
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = c.keep(c.Print(v)).SQL
	}
	return strings.Join(texts, ", ")
}

func countArgs(test string) Emitter {
	return func(c *Call) (string, error) {
		return "CAST(" + strings.Join(sqlOf(c.Args), " "+test+" AS INTEGER) + CAST(") + " " + test + " AS INTEGER)", nil
	}
}

const (
	quotedLiteral  = `CASE WHEN contains($1, '\') THEN 'E''' ELSE '''' END || replace(replace($1, '\', '\\'), '''', '''''') || ''''`
	quotedNullable = `coalesce(` + quotedLiteral + `, 'NULL')`
	quotedName     = `CASE WHEN regexp_full_match($1, '[a-z_][a-z0-9_]*') AND NOT contains(' ` + keywords + ` ', ' ' || $1 || ' ') THEN $1
		ELSE '"' || replace($1, '"', '""') || '"' END`
)

var identifierParts = Check(`NOT regexp_full_match($1, '\s*(?:`+identifier+`)\s*(?:\.\s*(?:`+identifier+`)\s*)*')`,
	sqlstate.InvalidParameterValue, "string is not a valid identifier",
	`list_transform(regexp_extract_all($1, '`+identifier+`'), lambda part: CASE WHEN part ^@ '"' THEN replace(part[2:-2], '""', '"')
		ELSE translate(part, 'ABCDEFGHIJKLMNOPQRSTUVWXYZ', 'abcdefghijklmnopqrstuvwxyz') END)`)

const identifier = `"(?:[^"]|"")+"|(?:[[:alpha:]_]|[^[:ascii:]])(?:[\w$]|[^[:ascii:]])*`

var plainName = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)

// QuoteName is quote_ident in the broker.
func QuoteName(name string) string {
	if plainName.MatchString(name) && !strings.Contains(" "+keywords+" ", " "+name+" ") {
		return name
	}
	return sqltext.Identifier(name)
}

// keywords are the words that need quotes as names.
const keywords = "all analyse analyze and any array as asc asymmetric authorization between bigint binary bit boolean both case cast char " +
	"character check coalesce collate collation column concurrently constraint create cross current_catalog current_date " +
	"current_role current_schema current_time current_timestamp current_user dec decimal default deferrable desc distinct do " +
	"else end except exists extract false fetch float for foreign freeze from full grant greatest group grouping having ilike" +
	" in initially inner inout int integer intersect interval into is isnull join lateral leading least left like limit " +
	"localtime localtimestamp national natural nchar none normalize not notnull null nullif numeric offset on only or order " +
	"out outer overlaps overlay placing position precision primary real references returning right row select session_user " +
	"setof similar smallint some substring symmetric table tablesample then time timestamp to trailing treat trim true union " +
	"unique user using values varchar variadic verbose when where window with xmlattributes xmlconcat xmlelement xmlexists " +
	"xmlforest xmlnamespaces xmlparse xmlpi xmlroot xmlserialize xmltable"

// formatSpecifier matches a text without a percent sign, or a specifier with its position, flag, width and type.
var formatSpecifier = regexp.MustCompile(`[^%]+|%%|%(?:([1-9]\d{0,5})\$)?(-*)([1-9]\d{0,5})?(.?)`)

func format(c *Call) (string, error) {
	if c.Args[0].IsNull {
		return c.Args[0].SQL, nil
	}
	template, err := c.ConstantArg(0, "template")
	if err != nil {
		return "", err
	}

	pieces := []string{"''"}
	position := 0
	for _, match := range formatSpecifier.FindAllStringSubmatch(template, -1) {
		if match[0][0] != '%' || match[0] == "%%" {
			pieces = append(pieces, c.Quote(strings.TrimPrefix(match[0], "%")))
			continue
		}

		position++
		if match[1] != "" {
			position = atoi(match[1])
		}
		piece, err := c.formatArg(position, match[4])
		if err != nil {
			return "", err
		}

		if match[3] != "" {
			side := map[bool]string{false: "lpad", true: "rpad"}[match[2] != ""]
			piece = Expand(fmt.Sprintf("CASE WHEN length($1) < %s THEN %s($1, %[1]s, ' ') ELSE $1 END", match[3], side), piece)
		}
		pieces = append(pieces, piece)
	}
	return "concat(" + strings.Join(pieces, ", ") + ")", nil
}

func (c *Call) formatArg(position int, kind string) (string, error) {
	template, isKind := map[string]string{
		"s": "coalesce($1, '')",
		"L": quotedNullable,
		"I": Check("$1 IS NULL", sqlstate.NullValueNotAllowed, "null values cannot be formatted as an SQL identifier", quotedName),
	}[kind]
	switch {
	case kind == "*":
		return "", Unsupported("a width as an argument of format")
	case !isKind:
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized format() type specifier %q", kind)
	case position >= len(c.Args):
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "too few arguments for format()")
	}
	return Expand(template, c.printed(c.Args[position:position+1])), nil
}
