package builtin

import (
	"fmt"
	"regexp"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

// This file has the conversions of texts and of uuid.

func init() { registerTypes(textBehaviors, textCasts) }

func textBehaviors() map[string]behavior {
	same := SQL("$1")
	read := func(e *Env, text string) (string, error) { return e.Quote(text), nil }
	return map[string]behavior{
		"text": {read: read, parse: same, print: same},
		"varchar": {read: read, parse: same, print: same, modify: func(c *Call) (string, error) {
			return c.Expand(fmt.Sprintf("left($1, %d)", c.Result.Length())), nil
		}},
		"bpchar": {
			read: read, parse: same, print: same,
			modify: func(c *Call) (string, error) {
				return c.Expand(fmt.Sprintf("rpad($1, %d, ' ')", c.Result.Length())), nil
			},
			key: func(v Value) string { return Expand(unpadded, v.SQL) },
		},
		"name": {read: read, print: same}, // A constant is not cut, since it may be the long name of a topic.
		"char": {read: readChar, print: same},
		"uuid": {read: readUUID, parse: parseUUID, print: SQL("CAST($1 AS VARCHAR)")},
	}
}

const unpadded = "rtrim($1, ' ')"

func textCasts() []CastEntry {
	name := Check("strlen($1) > 63 AND strlen(left($1, 63)) > 63", sqlstate.FeatureNotSupported,
		"korvet does not support cutting a name that is not ASCII", "left($1, 63)")
	char := Check(`regexp_matches($1, '^([^[:ascii:]]|\\[0-7]{3}$)')`, sqlstate.FeatureNotSupported, errWideChar.Message, "left($1, 1)")
	return []CastEntry{
		{"text varchar", "text varchar bpchar", Implicit, SQL("$1")},
		{"bpchar", "text varchar", Implicit, SQL(unpadded)},
		{"text varchar", "name", Implicit, SQL(name)},
		{"bpchar", "name", Implicit, func(c *Call) (string, error) { return Expand(unpadded, c.Expand(name)), nil }},
		{"name char", "text", Implicit, SQL("$1")},
		{"name char", "varchar", Assignment, SQL("$1")},
		{"name", "bpchar", Assignment, SQL("$1")},
		{"char", "bpchar", Assignment, SQL(Check("$1 = ''", sqlstate.FeatureNotSupported, "korvet does not support a NUL as a character", "$1"))},
		{"text varchar bpchar", "char", Assignment, SQL(char)},
		{"char", "int4", Explicit, SQL("ascii($1)")},
		{"int4", "char", Explicit, SQL(Check("$1 NOT BETWEEN 0 AND 127", sqlstate.FeatureNotSupported, errWideChar.Message,
			"CASE WHEN $1 = 0 THEN '' ELSE chr($1) END"))},
	}
}

var (
	errWideChar = Unsupported(`values of "char" that are not ASCII`)
	wideChar    = regexp.MustCompile(`^([^[:ascii:]]|\\[0-7]{3}$)`)
)

func readChar(e *Env, text string) (string, error) {
	if wideChar.MatchString(text) {
		return "", errWideChar
	}
	return e.Quote(text[:min(len(text), 1)]), nil
}

const (
	uuidDigits = `(?:[[:xdigit:]]{4}-?){7}[[:xdigit:]]{4}`
	uuidSyntax = `^(?:` + uuidDigits + `|\{` + uuidDigits + `\})$`
)

var uuidPattern = regexp.MustCompile(uuidSyntax)

func readUUID(_ *Env, text string) (string, error) {
	if !uuidPattern.MatchString(text) {
		return "", invalidText(types.UUID, text)
	}
	return "CAST('" + text + "' AS UUID)", nil
}

func parseUUID(c *Call) (string, error) {
	return c.Expand(CheckWith("NOT regexp_matches($1, '"+uuidSyntax+"')", sqlstate.InvalidTextRepresentation,
		invalidTextSQL(types.UUID, "$1"), "CAST($1 AS UUID)")), nil
}
