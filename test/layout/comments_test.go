package layout

import (
	"go/parser"
	"go/token"
	"path"
	"strings"
	"testing"
)

// A comment in a test file counts only under test/, where packages may have no other files.
func TestEveryPackageHasAComment(t *testing.T) {
	documented := map[string]bool{}
	walk(t, func(file, content string) {
		if !strings.HasSuffix(file, ".go") || strings.Contains(file, "/testdata/") {
			return
		}
		parsed, err := parser.ParseFile(token.NewFileSet(), file, content, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatalf("parse package clause: %v", err)
		}
		text, name := parsed.Doc.Text(), parsed.Name.Name
		found := strings.HasPrefix(text, "Package "+name+" ") || name == "main" && text != ""
		dir := path.Dir(file)
		documented[dir] = documented[dir] || found && (strings.HasPrefix(file, "test/") || !strings.HasSuffix(file, "_test.go"))
	})
	if len(documented) == 0 {
		t.Fatal("found no Go packages")
	}
	for dir, found := range documented {
		if !found {
			t.Errorf("%s has no package comment: add one in doc.go", dir)
		}
	}
}
