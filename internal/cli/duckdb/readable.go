package duckdb

import "github.com/korvet-io/korvet/internal/query/sqltext"

// textMacros defines korvet_text, which decodes a BLOB or the values of headers, and returns other types as they are.
// A BLOB keeps DuckDB's \xNN notation unless it is UTF-8 that is harmless in a terminal.
const textMacros = `CREATE OR REPLACE TEMP MACRO korvet_blob_text(b) AS ` +
	`CASE WHEN NOT regexp_full_match(hex(b), '` + sqltext.UTF8InHex + `') THEN b::VARCHAR WHEN NOT regexp_matches(decode(b), ` +
	`'[^\P{Cc}\t\r\n]|\r([^\n]|$)|[\x{61c}\x{200e}\x{200f}\x{2028}-\x{202e}\x{2066}-\x{2069}]') ` +
	`THEN decode(b) ELSE b::VARCHAR END; ` +
	`CREATE OR REPLACE TEMP MACRO korvet_text(x BLOB) AS korvet_blob_text(x), ` +
	`(x STRUCT(key VARCHAR, value BLOB)[]) AS ` +
	`[CASE WHEN h IS NOT NULL THEN {key: h['key'], value: korvet_blob_text(h['value'])} END FOR h IN x], ` +
	// DuckDB prefers an implicit cast to the overload without a type. It would cast VARIANT and NULL to BLOB. INTEGER
	// takes NULL, and would also take the smaller integers.
	`(x VARIANT) AS x, (x INTEGER) AS x, (x SMALLINT) AS x, (x USMALLINT) AS x, (x TINYINT) AS x, (x UTINYINT) AS x, ` +
	`(x) AS x; `

// promptAdvice is for a person who types into DuckDB, where korvet can neither change statements nor explain errors.
const promptAdvice = `To see keys and values as text: SELECT korvet_text(COLUMNS(*)) FROM "my-topic";
Names that are keywords, or have a hyphen or a dot, need double quotes.
To search keys and values, or to read them as JSON, write decode(key) and decode(value).
Live tables have no time travel: use AT only on the copied tables.
`

// viewsAdvice follows promptAdvice if the broker can store views.
const viewsAdvice = `To store, change or list views, give the statement as an argument: korvet sql 'CREATE VIEW ...'
`

// showsText reports whether BLOBs in results are decoded. The other outputs are read by programs, and must not change.
func (s *Session) showsText() bool {
	return s.Format == Spreadsheet || (s.Format == "" && s.OutIsTerminal)
}

const textStart, textEnd = "SELECT korvet_text(COLUMNS(*)) FROM (\n", "\n/* end of the query */ )"

// withTextResults applies korvet_text to the results of a script's queries. The additions have their own lines, because
// DuckDB quotes the line that has an error.
func (s *Session) withTextResults(source string) string {
	script := sqltext.Read(source)

	// What COPY writes would overtake other results, which wait in the shell's buffer.
	if s.Format == Spreadsheet && script.PrintsOnlyQueries() {
		return script.WrapQueries(copyStart+textStart, textEnd+copyEnd)
	}
	return script.WrapQueries(textStart, textEnd)
}
