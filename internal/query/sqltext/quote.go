package sqltext

import (
	"encoding/hex"
	"regexp"
	"strings"
)

var plainName = regexp.MustCompile(`^[A-Za-z_]\w*$`)

// Literal returns text as a string constant.
func Literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// Data returns an expression for a text, which it holds only as hex digits. DuckDB's shell reads commands from its
// input, so users' text must never appear there as it is.
func Data(text string) string {
	return "system.decode(system.unhex('" + hex.EncodeToString([]byte(text)) + "'))"
}

// Identifier returns a name in double quotes.
func Identifier(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Name returns a name as a person would write it, with double quotes only if it needs them.
func Name(name string) string {
	const beginExpressions = "all any case false not null select some true and or distinct"
	lower := strings.ToLower(name)
	if !plainName.MatchString(name) || hasWord(reservedWords, lower) || hasWord(beginExpressions, lower) {
		return Identifier(name)
	}
	return name
}

// CatalogAlias returns the name under which DuckDB attaches the catalog of a cluster. It differs from the cluster's
// namespace, or k.events would be ambiguous.
func CatalogAlias(namespace string) string {
	if strings.EqualFold(namespace, "k") {
		return "korvet"
	}
	return "k"
}

// UTF8InHex matches the hex digits of valid UTF-8 (RFC 3629, section 4). DuckDB 1.5 has no other safe test: 1.5.0 cannot
// bind try(decode(b)) within a list comprehension, and decode(b, 'replace') overwrites b.
const UTF8InHex = `([0-7].|(C[2-9A-F]|D.|E0[AB].|ED[89].|(E[1-9A-CEF]|F0[9AB].|F[1-3][89AB].|F48.)[89AB].)[89AB].)*`
