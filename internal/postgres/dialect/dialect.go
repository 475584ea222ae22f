// Package dialect makes DuckDB answer a query in PostgreSQL's SQL as PostgreSQL would. It has settings and macros for
// DuckDB, and edits that make a query use them. docs/reference/postgres-dialect.md lists what remains different.
package dialect

import (
	"embed"
	"regexp"
	"strings"
	"sync"
)

//go:embed macros/*.sql
var macroFiles embed.FS

// macroPrefix begins the name of a macro that takes the place of a function in a query. The function itself stays as
// it is, for the macros and for the engine's own statements.
const macroPrefix = "postgres_"

// Setup returns the statements that prepare a DuckDB process for rewritten queries. They are on one line, and must run
// before the configuration is locked.
func Setup() string {
	var code []string
	for _, name := range []string{"first", "types", "numbers", "text", "times", "collections", "last"} {
		source, _ := macroFiles.ReadFile("macros/" + name + ".sql") // It is embedded.
		for line := range strings.Lines(string(source)) {
			line = strings.TrimSpace(line)
			if line != "" && !strings.HasPrefix(line, "--") {
				code = append(code, line)
			}
		}
	}
	return strings.Join(code, " ")
}

// replacedFunctions returns the names of the functions that have a macro.
var replacedFunctions = sync.OnceValue(func() map[string]bool {
	names := map[string]bool{}
	for _, match := range regexp.MustCompile(`MACRO `+macroPrefix+`(\w+)`).FindAllStringSubmatch(Setup(), -1) {
		names[match[1]] = true
	}
	return names
})
