package layout

import (
	"go/scanner"
	"go/token"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/internal/manual"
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

// A message or a help text must give a page's full name, which a new page cannot make ambiguous.
func TestPagesNamedInCommandsExist(t *testing.T) {
	m, err := manual.Builtin()
	if err != nil {
		t.Fatal(err)
	}

	// The command is quoted, or begins a line. In other places, the words that follow it are prose.
	command := regexp.MustCompile("(?m)(?:['`\"]|^ *)korvet docs (?:--open )?([a-z][\\w/.-]*\\w)(?:#([\\w.-]*\\w))?")
	walk(t, func(file, content string) {
		if strings.HasSuffix(file, "_test.go") || !strings.Contains(content, "korvet docs ") {
			return
		}
		for _, found := range command.FindAllStringSubmatch(content, -1) {
			name, anchor := found[1], found[2]
			page := m.Find(name)
			if page == nil {
				t.Errorf("%s has 'korvet docs %s', which finds no page", file, name)
				continue
			}
			if _, ok := page.Section(anchor); !ok {
				t.Errorf("%s names the section #%s, which %s does not have", file, anchor, page.File)
			}
			if page.Name != name && !strings.HasSuffix(file, ".md") {
				t.Errorf("%s has 'korvet docs %s': write the full name %s", file, name, page.Name)
			}
		}
	})
}

// Someone who has only the binary or the image has no docs/ folder.
func TestMessagesNameTheCommandRatherThanAFile(t *testing.T) {
	page := regexp.MustCompile(`docs/[\w/-]+\.md`)
	walk(t, func(file, content string) {
		var texts []string
		switch {
		case isProgramSource(file):
			texts = stringLiterals(content)
		case strings.HasSuffix(file, ".md"), strings.HasSuffix(file, ".service"): // systemd takes only a URL
		case strings.HasPrefix(file, "deploy/"), strings.HasSuffix(file, ".html"), strings.HasSuffix(file, "openapi.yaml"):
			texts = []string{content}
		}

		for _, text := range texts {
			if name := page.FindString(text); name != "" {
				t.Errorf("%s names %s: write 'korvet docs NAME#SECTION'", file, name)
			}
		}
	})
}

func stringLiterals(source string) (literals []string) {
	var s scanner.Scanner
	s.Init(token.NewFileSet().AddFile("", -1, len(source)), []byte(source), nil, 0)
	for {
		switch _, kind, text := s.Scan(); kind {
		case token.EOF:
			return literals
		case token.STRING:
			literals = append(literals, text)
		}
	}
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
