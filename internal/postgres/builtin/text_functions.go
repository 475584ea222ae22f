package builtin

import (
	"fmt"
	"slices"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
)

func init() { register(textFunctions) }

// joined returns the texts of a list, without its nulls, with a constant between them. It is empty for NULL too.
func joined(list, separator string) string {
	return fmt.Sprintf("coalesce(list_aggregate(%s, 'string_agg', %s), '')", list, separator)
}

// upper keeps the sharp s, for which DuckDB has a capital.
func upper(text string) string {
	pieces := joined("list_transform(string_split($1, 'ß'), lambda piece: upper(piece))", "'ß'")
	return Expand("CASE WHEN contains($1, 'ß') THEN "+pieces+" ELSE upper($1) END", text)
}

func initcap(c *Call) (string, error) {
	const capitalized = `CASE WHEN word ^@ 'ß' THEN 'ß' ELSE upper(word[1]) END || lower(word[2:])`
	words := "regexp_extract_all($1, " + c.Quote("["+wordCharacters+"]+|(?s:.)") + ")"
	return strictly(joined("list_transform("+words+", lambda word: "+capitalized+")", "''"))(c)
}

func textFunctions() []Entry {
	position := SQL("CAST(strpos($1, $2) AS INTEGER)")
	return slices.Concat(
		forEach("length char_length character_length",
			Entry{"T(text) int4", exactly("length($1)")},
			Entry{"T(bpchar) int4", exactly("length(" + unpadded + ")")}),
		forEach("text bpchar", Entry{"octet_length(T) int4", exactly("strlen($1)")}),
		forEach("substr substring", Entry{"T(text, int4) text", substring}, Entry{"T(text, int4, int4) text", substring}),
		forEach("lpad rpad", Entry{"T(text, int4) text", pad}, Entry{"T(text, int4, text) text", pad}),
		[]Entry{
			{"||(text, text) text", concatenate},
			{"||(text, anynonarray) text", concatenate},
			{"||(anynonarray, text) text", concatenate},
			{"bit_length(text) int4", exactly("8 * strlen($1)")},
			{"lower(text) text", SQL("lower($1)")},
			{"upper(text) text", func(c *Call) (string, error) { return upper(c.Args[0].SQL), nil }},
			{"initcap(text) text", initcap},

			{"btrim(text) text", SQL("trim($1, ' ')")},
			{"ltrim(text) text", SQL("ltrim($1, ' ')")},
			{"rtrim(text) text", SQL("rtrim($1, ' ')")},
			{"btrim(text, text) text", SQL("trim($1, $2)")},
			{"ltrim(text, text) text", SQL("ltrim($1, $2)")},
			{"rtrim(text, text) text", SQL("rtrim($1, $2)")},
			{"left(text, int4) text", SQL("left($1, $2)")},
			{"right(text, int4) text", SQL("CASE WHEN $2 = -2147483648 THEN $1 ELSE right($1, $2) END")},
			{"overlay(text, text, int4) text", overlay},
			{"overlay(text, text, int4, int4) text", overlay},

			{"position(text, text) int4", position},
			{"strpos(text, text) int4", position},
			{"starts_with(text, text) bool", SQL("starts_with($1, $2)")},
			{"^@(text, text) bool", SQL("starts_with($1, $2)")},
			{"replace(text, text, text) text", SQL("replace($1, $2, $3)")},
			{"translate(text, text, text) text", SQL("translate($1, $2, $3)")},
			{"repeat(text, int4) text", SQL(checkLength("strlen($1) * $2", "repeat($1, $2)"))},
			{"reverse(text) text", SQL("CASE WHEN strlen($1) > length($1) THEN " + joined("list_reverse(string_split($1, ''))", "''") +
				" ELSE reverse($1) END")},

			{"ascii(text) int4", SQL("ascii($1)")},
			{"chr(int4) text", SQL(Check("$1 <= 0 OR $1 > 1114111 OR $1 BETWEEN 55296 AND 57343", sqlstate.ProgramLimitExceeded,
				"requested character not valid for encoding", "chr($1)"))},
			{"to_hex(int4) text", SQL("lower(to_hex(CAST($1 AS BIGINT) & 4294967295))")},
			{"to_hex(int8) text", SQL("lower(to_hex($1))")},
			{"md5(text) text", SQL("md5($1)")},
			{"gen_random_uuid() uuid", SQL("gen_random_uuid()")},
			{"normalize(text) text", SQL("nfc_normalize($1)")},

			{"split_part(text, text, int4) text", strictly(Check("$3 = 0", sqlstate.InvalidParameterValue, "field position must not be zero",
				"CASE WHEN $2 <> '' THEN split_part($1, $2, $3) WHEN $3 IN (1, -1) THEN $1 ELSE '' END"))},
			{"nullable string_to_array(text, text) text[]", splitText},
			{"nullable string_to_array(text, text, text) text[]", splitText},
			{"nullable set string_to_table(text, text) text", splitText},
			{"nullable set string_to_table(text, text, text) text", splitText},
		})
}

// concatenate joins constants in the broker, so that a pattern can be made of a parameter.
func concatenate(c *Call) (string, error) {
	a := c.As(c.Args[0], types.Text)
	b := c.As(c.Args[1], types.Text)
	if a.Constant != nil && b.Constant != nil && len(*a.Constant)+len(*b.Constant) <= maxQuotedBytes {
		return c.returnText(*a.Constant + *b.Constant)
	}
	return a.SQL + " || " + b.SQL, nil
}

func checkLength(bytes, body string) string {
	return Check(bytes+" > 268435000", sqlstate.ProgramLimitExceeded, "requested length too large", body)
}

func checkSubstring(isNegative, body string) string {
	return Check(isNegative, sqlstate.SubstringError, "negative substring length not allowed", body)
}

// substring keeps its bounds from DuckDB where that would count from the end, or backwards.
func substring(c *Call) (string, error) {
	if len(c.Args) == 2 {
		return c.Expand("substr($1, CASE WHEN $2 < 1 THEN 1 ELSE $2 END)"), nil
	}

	start, _ := c.Args[1].Int()
	if length, _ := c.Args[2].Int(); start > 0 && length > 0 {
		return c.Expand("substr($1, $2, $3)"), nil
	}
	return c.Expand(c.unlessNull(checkSubstring("$3 < 0",
		"substr($1, greatest($2, 1), greatest(CAST($2 AS BIGINT) + $3 - greatest($2, 1), 0))"))), nil
}

func pad(c *Call) (string, error) {
	length := checkLength("$2", "CASE WHEN $2 < 0 THEN 0 ELSE $2 END")
	if len(c.Args) == 2 {
		return c.Expand(c.Function.Name + "($1, " + length + ", ' ')"), nil
	}
	return c.Expand("CASE WHEN $3 = '' THEN left($1, " + length + ") ELSE " + c.Function.Name + "($1, " + length + ", $3) END"), nil
}

func overlay(c *Call) (string, error) {
	end := "$3 + CAST(length($2) AS INTEGER)"
	if len(c.Args) > 3 {
		end = "$3 + $4"
	}
	return c.Expand(c.unlessNull(checkSubstring("$3 < 1", "left($1, $3 - 1) || $2 || substr($1, greatest("+end+", 1))"))), nil
}

func splitText(c *Call) (string, error) {
	pieces := "CASE WHEN $1 = '' THEN [] WHEN $2 = '' AND $1 IS NOT NULL THEN [$1] ELSE string_split($1, coalesce($2, '')) END"
	if len(c.Args) > 2 {
		pieces = "list_transform(" + pieces + ", lambda piece: nullif(piece, $3))"
	}
	return c.Expand(pieces), nil
}
