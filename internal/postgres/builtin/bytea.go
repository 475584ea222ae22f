package builtin

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/korvet-io/korvet/internal/postgres/sqlstate"
	"github.com/korvet-io/korvet/internal/postgres/types"
	"github.com/korvet-io/korvet/internal/query/engine"
)

func init() {
	register(byteFunctions)
	registerTypes(
		func() map[string]behavior {
			return map[string]behavior{"bytea": {read: readBytea, parse: parseBytea, print: SQL(`'\x' || lower(hex($1))`)}}
		},
		func() []CastEntry { return nil })
}

// spacedPair matches two digits of a bytea's text, and the spaces that may come before them.
var spacedPair = regexp.MustCompile(`(?s)[ \t\n\r]*([^ \t\n\r].)`)

func readBytea(e *Env, text string) (string, error) {
	plain := text
	if strings.HasPrefix(text, `\x`) {
		plain = spacedPair.ReplaceAllString(text[2:], "$1")
		plain = `\x` + strings.TrimRight(plain, " \t\n\r")
	}
	blob, err := decodeBytea([]byte(plain), false)
	if err != nil {
		return "", invalidText(types.Bytea, text)
	}
	return "CAST(" + e.Quote(blob) + " AS BLOB)", nil
}

func parseBytea(c *Call) (string, error) {
	return c.Expand(`CASE WHEN $1 ^@ '\x' THEN ` + Expand(fromHex, "substr($1, 3)") + ` ELSE ` + fromEscapes + ` END`), nil
}

func checkEncoded(form, pattern, body string) string {
	return Check("NOT regexp_full_match($1, '"+pattern+"')", sqlstate.InvalidParameterValue, "invalid input for the encoding "+form, body)
}

const withoutSpaces = `regexp_replace($1, '[ \t\n\r]', '', 'g')`

var (
	fromHex    = checkEncoded("hex", `([ \t\n\r]|[[:xdigit:]]{2})*`, "unhex("+withoutSpaces+")")
	fromBase64 = Expand(checkEncoded("base64", `([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}(==|[A-Za-z0-9+/]=))?`, "from_base64($1)"), withoutSpaces)

	fromEscapes = `CASE WHEN contains($1, '\') THEN ` + checkEncoded("escape", `([^\\]|\\\\|\\[0-3][0-7][0-7])*`,
		"unhex("+joined(`list_transform(regexp_extract_all($1, '[^\\]+|\\\\|\\...'), lambda piece: CASE WHEN piece = '\\' THEN '5c'
			WHEN piece ^@ '\' THEN printf('%02x', 64 * ascii(piece[2]) + 8 * ascii(piece[3]) + ascii(piece[4]) - 73 * 48)
			ELSE hex(piece) END)`, "''")+")") + ` ELSE encode($1) END`
	toEscapes = joined(`list_transform(list_transform(regexp_extract_all(hex($1), '..'), lambda digits: CAST('0x' || digits AS INTEGER)),
		lambda code: CASE WHEN code = 92 THEN '\\' WHEN code BETWEEN 1 AND 127 THEN chr(code) ELSE printf('\%03o', code) END)`, "''")
)

func byteFunctions() []Entry {
	return slices.Concat(
		forEach("length octet_length", Entry{"T(bytea) int4", exactly("octet_length($1)")}),
		forEach("substr substring", Entry{"T(bytea, int4) bytea", subbytes}, Entry{"T(bytea, int4, int4) bytea", subbytes}),
		[]Entry{
			{"||(bytea, bytea) bytea", SQL("$1 || $2")},
			{"bit_length(bytea) int4", exactly("8 * octet_length($1)")},
			{"md5(bytea) text", SQL("md5($1)")},
			{"sha256(bytea) bytea", SQL("unhex(sha256($1))")},
			{"get_byte(bytea, int4) int4", strictly(Check("$2 < 0 OR $2 >= octet_length($1)", sqlstate.DataException, "index out of valid range",
				"CAST('0x' || substr(hex($1), 2 * $2 + 1, 2) AS INTEGER)"))},
			{"position(bytea, bytea) int4",
				exactly(`(strpos(regexp_replace(hex($1), '..', ' \0', 'g'), regexp_replace(hex($2), '..', ' \0', 'g')) + 2) // 3`)},

			{"encode(bytea, text) text", byEncoding(map[string]string{
				"hex": "lower(hex($1))", "base64": `regexp_replace(base64($1), '.{76}', '\0' || chr(10), 'g')`, "escape": toEscapes,
			})},
			{"decode(text, text) bytea", byEncoding(map[string]string{"hex": fromHex, "base64": fromBase64, "escape": fromEscapes})},
			{"convert_to(text, name) bytea", inUTF8("encode($1)")},
			{"convert_from(bytea, name) text", inUTF8(Check("contains(decode($1), chr(0))", sqlstate.CharacterNotInRepertoire,
				`invalid byte sequence for encoding "UTF8": 0x00`, "decode($1)"))},
		})
}

func subbytes(c *Call) (string, error) {
	const start = "2 * CAST(greatest($2, 1) AS BIGINT) - 1"
	template := "unhex(substr(hex($1), least(" + start + ", 2147483647)))"
	if len(c.Args) > 2 {
		template = checkSubstring("$3 < 0", fmt.Sprintf("unhex(substr(hex($1), least(%s, 2147483647), %s))", start,
			"least(2 * greatest(CAST($2 AS BIGINT) + $3 - greatest($2, 1), 0), 2147483647)"))
	}
	return c.Expand(c.unlessNull(template)), nil
}

func byEncoding(templates map[string]string) Emitter {
	return func(c *Call) (string, error) {
		name, err := c.ConstantArg(1, "format")
		if err != nil {
			return "", err
		}

		template, ok := templates[strings.ToLower(name)]
		if !ok {
			return "", sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized encoding: %.200q", name)
		}
		return c.Expand(c.unlessNull(template)), nil
	}
}

func inUTF8(template string) Emitter {
	return func(c *Call) (string, error) {
		isOther := "lower($2) NOT IN ('utf8', 'utf-8', 'unicode') AND $1 IS NOT NULL"
		return strictly(Check(isOther, sqlstate.FeatureNotSupported, "korvet does not support encodings other than UTF8", template))(c)
	}
}

// byteaEscape matches the escapes of bytea's older text form, and any other backslash.
var byteaEscape = regexp.MustCompile(`\\(\\|[0-3][0-7][0-7])?`)

// decodeBytea returns the text that DuckDB casts to the BLOB with the value of a bytea.
func decodeBytea(data []byte, isBinary bool) (_ string, err error) {
	digits, isHex := strings.CutPrefix(string(data), `\x`)
	switch {
	case isBinary:
	case isHex:
		data, err = hex.DecodeString(digits)
	default:
		data = byteaEscape.ReplaceAllFunc(data, func(escape []byte) []byte {
			value, _, _, invalid := strconv.UnquoteChar(string(escape), 0)
			err = cmp.Or(err, invalid)
			return []byte{byte(value)}
		})
	}
	return engine.BlobText(data), err
}
