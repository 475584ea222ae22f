package console

import (
	"io/fs"
	"path"
	"regexp"
	"testing"
)

// belowPrefix covers the templates. Scripts must use urlOf, goTo and pagePath of api.js, and styles relative addresses.
func TestScriptsAndStylesHaveNoAbsoluteAddresses(t *testing.T) {
	absolute := regexp.MustCompile(`location\.(assign|origin|pathname|href =).*|url\(["']?/.*|` +
		`(from |import |(import|fetch|open|location\.replace)\(|(href|src|action)("?[:,]| =) )["` + "`]/.*")
	names, err := fs.Glob(files, "static/*")
	if err != nil || len(names) == 0 {
		t.Fatalf("found %v: %v", names, err)
	}

	for _, name := range names {
		content, err := files.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if found := absolute.Find(content); found != nil && path.Base(name) != "api.js" {
			t.Errorf("%s would leave a proxy's path: %.100s", name, found)
		}
	}
}
