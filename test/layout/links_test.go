package layout

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

func TestDocumentLinksResolve(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^)#:]*)(?:#([^)]*))?\)`)
	code := regexp.MustCompile("(?s)```.*?```|`[^`\n]*`")
	walk(t, func(file, content string) {
		if !strings.HasSuffix(file, ".md") {
			return
		}
		for _, found := range link.FindAllStringSubmatch(code.ReplaceAllString(content, ""), -1) {
			target := file
			if found[1] != "" {
				target = path.Join(path.Dir(file), found[1])
			}
			checkLink(t, file, target, found[2])
		}
	})
}

func TestPagesNamedInCodeExist(t *testing.T) {
	page := regexp.MustCompile(`[\s("](docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	walk(t, func(file, content string) {
		for _, found := range page.FindAllStringSubmatch(content, -1) {
			checkLink(t, file, found[1], found[2])
		}
	})
}

// checkLink requires target to exist and, unless anchor is empty, to have a heading with that GitHub anchor. An
// HTML anchor counts too: it keeps links to a renamed heading working.
func checkLink(t *testing.T, from, target, anchor string) {
	t.Helper()
	if _, err := os.Stat(path.Join(root, target)); err != nil {
		t.Errorf("%s links to %s, which does not exist", from, target)
		return
	}
	if anchor == "" {
		return
	}
	content, err := os.ReadFile(path.Join(root, target))
	if err != nil {
		t.Fatal(err)
	}
	if strings.Contains(string(content), `<a id="`+anchor+`">`) {
		return
	}

	punctuation := regexp.MustCompile(`[^\w -]`)
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(string(content), -1) {
		words := punctuation.ReplaceAllString(strings.ToLower(heading[1]), "")
		if strings.ReplaceAll(words, " ", "-") == anchor {
			return
		}
	}
	t.Errorf("%s links to %s, which has no heading #%s", from, target, anchor)
}
