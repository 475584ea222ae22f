package layout

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestGuidesStayShort(t *testing.T) {
	const limit = 25_000
	words := 0
	walk(t, func(file, content string) {
		if strings.HasPrefix(file, "docs/guides/") {
			words += len(strings.Fields(content))
		}
	})
	if words == 0 || words > limit {
		t.Errorf("the guides have %d words, at most %d are allowed: move rules and limits to the reference", words, limit)
	}
}

func TestOnlyThePagesOnUpgradesNameEarlierReleases(t *testing.T) {
	changelog, err := os.ReadFile(path.Join(root, "CHANGELOG.md"))
	if err != nil {
		t.Fatal(err)
	}

	var releases []string // the newest first
	for _, heading := range regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+)$`).FindAllSubmatch(changelog, -1) {
		releases = append(releases, regexp.QuoteMeta(string(heading[1])))
	}
	if len(releases) < 2 {
		t.Fatalf("the changelog has only the releases %v", releases)
	}

	// A release is not part of a longer number, such as an IP address.
	earlier := regexp.MustCompile(`(?:^|[^\d.])(` + strings.Join(releases[1:], "|") + `)\.?(?:[^\d.]|$)`)
	onUpgrades := []string{"CHANGELOG.md", "docs/guides/upgrading.md", "docs/reference/upgrade-notes.md"}
	walk(t, func(file, content string) {
		if !strings.HasSuffix(file, ".md") || slices.Contains(onUpgrades, file) {
			return
		}
		for _, found := range earlier.FindAllStringSubmatch(content, -1) {
			t.Errorf("%s names the release %s: describe the present, and put the rest in the upgrade notes", file, found[1])
		}
	})
}

func TestUsersNeedNoInternals(t *testing.T) {
	forUsers := regexp.MustCompile(`^docs/(?:(?:concepts|guides|runbooks)/.*|[a-z-]+)\.md$`)
	internal := regexp.MustCompile(`\]\([./]*(?:adr|internals?)/[^)]*\)`)
	walk(t, func(file, content string) {
		if !forUsers.MatchString(file) {
			return
		}
		for _, link := range internal.FindAllString(content, -1) {
			t.Errorf("%s has the link %s: state the fact on the page, or in the reference", file, link)
		}
	})
}

func TestEachAlertLinksToItsRunbook(t *testing.T) {
	rules := strings.Split(readFile(t, "deploy/monitoring/alerts.yml"), "- alert: ")[1:]
	index := readFile(t, "docs/runbooks/README.md")
	if listed := strings.Count(index, "| [Korvet"); listed != len(rules) {
		t.Errorf("the index of the runbooks lists %d alerts, and there are %d", listed, len(rules))
	}

	for _, rule := range rules {
		alert, _, _ := strings.Cut(rule, "\n")
		requireTexts(t, "the rule "+alert, rule,
			"runbook: korvet docs runbooks/"+alert+"\n", "runbook_url: http://localhost:8080/docs/runbooks/"+alert+"\n")
		requireTexts(t, "the runbook "+alert, readFile(t, "docs/runbooks/"+alert+".md"), "\n## Check\n", "\n## Cure\n")
		requireTexts(t, "the index of the runbooks", index, "("+alert+".md)")
	}
}

func requireTexts(t *testing.T, name, content string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(content, text) {
			t.Errorf("%s lacks %q", name, text)
		}
	}
}

func readFile(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(path.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
