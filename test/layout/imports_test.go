package layout

import (
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/korvet-io/korvet/"

// packageRule is a row of the package table in docs/internals/architecture.md.
type packageRule struct {
	imports []string // as the table has them, below internal/
	all     bool
}

// packageRules reads the table: it is the rule, this test only enforces it.
func packageRules(t *testing.T) map[string]packageRule {
	t.Helper()
	table := map[string]packageRule{}
	row := regexp.MustCompile("^\\| `([^`]+)` \\|.*\\|([^|]*)\\|$")
	name := regexp.MustCompile("`([^`]+)`")
	walk(t, func(path, content string) {
		if path != "docs/internals/architecture.md" {
			return
		}
		for line := range strings.Lines(content) {
			cells := row.FindStringSubmatch(strings.TrimSpace(line))
			if cells == nil {
				continue
			}
			r := packageRule{all: strings.HasPrefix(strings.TrimSpace(cells[2]), "all")}
			for _, found := range name.FindAllStringSubmatch(cells[2], -1) {
				r.imports = append(r.imports, "internal/"+found[1])
			}
			table[cells[1]] = r
		}
	})
	if len(table) == 0 {
		t.Fatal("docs/internals/architecture.md has no package table")
	}
	return table
}

// listedPackage returns dir, or its nearest parent, that has a row in the table.
func listedPackage(table map[string]packageRule, dir string) (string, bool) {
	for ; dir != "."; dir = path.Dir(dir) {
		if _, ok := table[dir]; ok {
			return dir, true
		}
	}
	return "", false
}

// Test files are free: an integration test may start what it needs.
func TestNothingImportsUpwards(t *testing.T) {
	table := packageRules(t)
	walk(t, func(file, content string) {
		inProgram := strings.HasPrefix(file, "cmd/") || strings.HasPrefix(file, "internal/")
		if !inProgram || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return
		}
		from, ok := listedPackage(table, path.Dir(file))
		if !ok {
			t.Errorf("%s: docs/internals/architecture.md does not list its package", file)
			return
		}
		for _, imported := range importsOf(t, file, content) {
			to, ok := listedPackage(table, imported)
			if !ok {
				t.Errorf("%s imports %s: docs/internals/architecture.md does not list its package", file, imported)
				continue
			}
			if to != from && !table[from].all && !slices.Contains(table[from].imports, to) {
				t.Errorf("%s (package %s) must not import %s", file, from, to)
			}
		}
	})
}

// The table itself must not have a cycle, or "upwards" would mean nothing.
func TestImportRulesHaveNoCycle(t *testing.T) {
	table := packageRules(t)
	var visit func(name string, above []string)
	visit = func(name string, above []string) {
		if slices.Contains(above, name) {
			t.Fatalf("a cycle: %s", strings.Join(append(above, name), " -> "))
		}
		r, ok := table[name]
		if !ok {
			t.Errorf("the table allows an import of %s, which is not in it", name)
		}
		for _, next := range r.imports {
			visit(next, append(slices.Clone(above), name))
		}
	}
	for name := range table {
		visit(name, nil)
	}
}

// Only internal/cli and internal/app know everything: nobody else may import them.
func TestNobodyImportsTheWiring(t *testing.T) {
	for name, r := range packageRules(t) {
		if r.all && name != "internal/cli" && name != "internal/app" {
			t.Errorf("%s may import all: only internal/cli and internal/app may", name)
		}
		for _, imported := range r.imports {
			if imported == "internal/app" || imported == "internal/cli" && name != "cmd/korvet" {
				t.Errorf("%s must not be allowed to import %s", name, imported)
			}
		}
	}
}

// importsOf lists the module's own packages that a file imports.
func importsOf(t *testing.T, file, content string) []string {
	t.Helper()
	parsed, err := parser.ParseFile(token.NewFileSet(), file, content, parser.ImportsOnly)
	if err != nil {
		t.Fatalf("parse imports: %v", err)
	}
	var own []string
	for _, spec := range parsed.Imports {
		name, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatalf("unquote import of %s: %v", file, err)
		}
		if dir, ok := strings.CutPrefix(name, module); ok {
			own = append(own, dir)
		}
	}
	return own
}
