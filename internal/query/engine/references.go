package engine

import (
	"slices"
	"strings"
)

// Reference is a table's name in a query. Schema is empty if the query gives none.
type Reference struct{ Schema, Name string }

// referencesIn walks a part of DuckDB's parse tree. defined has the names of the WITH clauses that are visible there, in
// lower case. A name may be in the result several times.
func referencesIn(tree any, defined []string) (found []Reference) {
	switch part := tree.(type) {
	case []any:
		for _, item := range part {
			found = append(found, referencesIn(item, defined)...)
		}
	case map[string]any:
		return referencesInNode(part, defined)
	}
	return found
}

func referencesInNode(node map[string]any, defined []string) (found []Reference) {
	text := func(key string) string {
		value, _ := node[key].(string)
		return value
	}
	define := func(name string) { defined = append(slices.Clip(defined), strings.ToLower(name)) }

	if text("type") == "BASE_TABLE" {
		isDefined := text("schema_name") == "" && slices.Contains(defined, strings.ToLower(text("table_name")))
		if !isDefined {
			found = append(found, Reference{Schema: text("schema_name"), Name: text("table_name")})
		}
	}

	// Each entry of a WITH clause sees those before it.
	clause, _ := node["cte_map"].(map[string]any)
	entries, _ := clause["map"].([]any)
	for _, item := range entries {
		entry, _ := item.(map[string]any)
		found = append(found, referencesIn(entry["value"], defined)...)
		name, _ := entry["key"].(string)
		define(name)
	}

	// Only the second half of a recursive entry sees the entry itself.
	found = append(found, referencesIn(node["left"], defined)...)
	if text("type") == "RECURSIVE_CTE_NODE" {
		define(text("cte_name"))
	}
	for key, child := range node {
		if key != "cte_map" && key != "left" {
			found = append(found, referencesIn(child, defined)...)
		}
	}
	return found
}
