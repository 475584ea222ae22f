package layout

import (
	"go/parser"
	"go/token"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/korvet-io/korvet/"

// everyPackage is the key of the line that lists what all packages may import.
const everyPackage = "internal/*"

// packageRule is a line of imports.txt.
type packageRule struct {
	imports []string
	all     bool
}

// packageRules reads imports.txt, with paths relative to the module.
func packageRules(t *testing.T) map[string]packageRule {
	t.Helper()
	content, err := os.ReadFile("imports.txt")
	if err != nil {
		t.Fatal(err)
	}
	table := map[string]packageRule{}
	for line := range strings.Lines(string(content)) {
		name, allowed, ok := strings.Cut(line, ":")
		if !ok || strings.HasPrefix(line, "#") {
			continue
		}
		var r packageRule
		for imported := range strings.FieldsSeq(allowed) {
			if r.all = imported == "*"; !r.all {
				r.imports = append(r.imports, modulePath(imported))
			}
		}
		table[modulePath(name)] = r
	}
	return table
}

// modulePath returns the path within the module for a name in imports.txt.
func modulePath(name string) string {
	if name == "docs" || strings.HasPrefix(name, "cmd/") {
		return name
	}
	return "internal/" + name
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

// Test files are exempt: an integration test may import what it needs.
func TestNothingImportsUpwards(t *testing.T) {
	table := packageRules(t)
	walk(t, func(file, content string) {
		if !isProgramSource(file) {
			return
		}
		from, ok := listedPackage(table, path.Dir(file))
		if !ok {
			t.Errorf("%s: test/layout/imports.txt does not list its package", file)
			return
		}
		for _, imported := range importsOf(t, file, content) {
			to, ok := listedPackage(table, imported)
			if !ok {
				t.Errorf("%s imports %s: test/layout/imports.txt does not list its package", file, imported)
				continue
			}
			listed := slices.Contains(table[from].imports, to) || slices.Contains(table[everyPackage].imports, to)
			allowed := to == from || table[from].all || listed
			appImportsCLI := from == "internal/app" && strings.HasPrefix(to, "internal/cli")
			if !allowed || appImportsCLI {
				t.Errorf("%s (package %s) must not import %s", file, from, to)
			}
		}
	})
}

// The table itself must not have a cycle, or "upwards" would mean nothing.
func TestImportRulesHaveNoCycle(t *testing.T) {
	table := packageRules(t)
	checked := map[string]bool{} // the packages below which there is no cycle
	var visit func(name string, above []string)
	visit = func(name string, above []string) {
		if slices.Contains(above, name) {
			t.Fatalf("a cycle: %s", strings.Join(append(above, name), " -> "))
		}
		if checked[name] {
			return
		}

		r, ok := table[name]
		if !ok {
			t.Errorf("the table allows an import of %s, which is not in it", name)
		}
		for _, next := range r.imports {
			visit(next, append(slices.Clone(above), name))
		}
		checked[name] = true
	}
	for name := range table {
		visit(name, nil)
	}
}

func TestFoldersImportOnlyThoseBelowThemInTheArchitecture(t *testing.T) {
	page, err := os.ReadFile(path.Join(root, "docs/internals/architecture.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## Folders\n")
	section, _, _ = strings.Cut(section, "\n#")
	var order []string
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\|").FindAllStringSubmatch(section, -1) {
		order = append(order, row[1])
	}
	rank := func(dir string) int { return slices.Index(order, strings.Split(dir, "/")[1]) }

	for name, rule := range packageRules(t) {
		if name == everyPackage || !strings.HasPrefix(name, "internal/") {
			continue
		}
		if rank(name) < 0 {
			t.Errorf("the architecture's table of folders lacks that of %s", name)
		}
		for _, imported := range rule.imports {
			if strings.HasPrefix(imported, "internal/") && rank(imported) < rank(name) {
				t.Errorf("%s may import %s, whose folder is above its own", name, imported)
			}
		}
	}
}

// Only internal/app may import everything, and only the packages that start a broker may import it. Only the root
// command may import a family of commands.
func TestNoPackageImportsTheWiring(t *testing.T) {
	startBrokers := []string{"internal/cli/serve", "internal/cli/demo/launch"}
	for name, r := range packageRules(t) {
		if r.all && name != "internal/app" {
			t.Errorf("%s may import all: only internal/app may", name)
		}

		for _, imported := range r.imports {
			allowed := true
			switch {
			case imported == "internal/app":
				allowed = slices.Contains(startBrokers, name)
			case imported == "internal/cli":
				allowed = name == "cmd/korvet"
			case strings.HasPrefix(imported, "internal/cli/") && strings.HasSuffix(imported, "cmd"):
				allowed = name == "internal/cli"
			}
			if !allowed {
				t.Errorf("%s must not be allowed to import %s", name, imported)
			}
		}
	}
}

// internal/admin holds what the CLI and the console ask for. Whatever a broker runs by itself must live elsewhere.
// The wiring may import only admin/served, which runs a command when a client asks for it.
func TestOnlyCommandsAndTheConsoleImportAdmin(t *testing.T) {
	clients := []string{"internal/admin/", "internal/cli/", "internal/migrate/", "internal/web/console/"}
	walk(t, func(file, content string) {
		isClient := slices.ContainsFunc(clients, func(dir string) bool { return strings.HasPrefix(file, dir) })
		if !isProgramSource(file) || isClient {
			return
		}
		for _, imported := range importsOf(t, file, content) {
			servesCommands := file == "internal/app/commands.go" && imported == "internal/admin/served"
			if strings.HasPrefix(imported, "internal/admin/") && !servesCommands {
				t.Errorf("%s must not import %s: move what a broker needs out of admin", file, imported)
			}
		}
	})
}

// A reader must be able to copy an example into another module.
func TestExamplesImportNothingFromKorvet(t *testing.T) {
	walk(t, func(file, content string) {
		if !strings.HasPrefix(file, "examples/") || !strings.HasSuffix(file, ".go") {
			return
		}
		for _, imported := range importsOf(t, file, content) {
			t.Errorf("%s must not import %s", file, imported)
		}
	})
}

func isProgramSource(file string) bool {
	inProgram := strings.HasPrefix(file, "cmd/") || strings.HasPrefix(file, "internal/")
	return inProgram && strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go")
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
