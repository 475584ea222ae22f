package manual

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

const home = `# Manual

Begin with [the start](start.md), or read about [backups](guides/backup.md).

## Guides

- [Topics](guides/topics.md), which mentions [SQL](reference/sql.md)

### Operating

| Page | Contents |
|---|---|
| **[Backups](guides/backup.md)** | See [the changes](../CHANGELOG.md) |

## Runbooks

1. [Alerts](runbooks/README.md)
2. [The worst](runbooks/KorvetDown.md)

## Reference

- [Commands](reference/commands/)
`

const backup = "# Backing up\n\nA copy of Redis.\n\n## Every `night`, at 3\n\nUse cron.\n\n### Details\n\n" +
	"| Setting | Meaning |\n|---|---|\n| `korvet.backup.max-age` | When a copy is overdue |\n\n" +
	"<a id=\"former\"></a>\n\n## Restoring\n\n```sh\n# not a heading\n```\n\n## Restoring\n\nAgain.\n"

func sample(t *testing.T) *Manual {
	t.Helper()
	files := fstest.MapFS{"images/flow.svg": {}}
	for name, text := range map[string]string{
		"README.md":                    home,
		"start.md":                     "# Start here",
		"adr/cron.md":                  "# Cron\n\nWhy cron.",
		"adr/sql.md":                   "# Why SQL",
		"adr/start.md":                 "# Why start",
		"guides/backup.md":             backup,
		"guides/topics.md":             "# Topics\n\n## Cron jobs\n\nNone.",
		"reference/sql.md":             "# SQL",
		"reference/commands/README.md": "# All commands\n\n- [sql](sql.md)\n- [backup](backup.md)",
		"reference/commands/backup.md": "# korvet backup",
		"reference/commands/sql.md":    "# korvet sql",
		"runbooks/README.md":           "# Runbooks",
		"runbooks/KorvetDown.md":       "# KorvetDown",
		"runbooks/KorvetSlow.md":       "# KorvetSlow",
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}

	m, err := Load(files)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func labels(entries []Entry) string {
	var all []string
	for _, entry := range entries {
		all = append(all, strings.TrimSuffix(entry.Label+"("+labels(entry.Children)+")", "()"))
	}
	return strings.Join(all, ", ")
}

func TestContentsFollowTheHomePage(t *testing.T) {
	var got []string
	for _, part := range sample(t).Parts {
		for _, group := range part.Groups {
			got = append(got, fmt.Sprintf("%s/%s: %s", part.Title, group.Title, labels(group.Entries)))
		}
	}

	want := []string{
		"Start/: Start here",
		"Guides/: Topics, SQL",
		"Guides/Operating: Backups",
		"Runbooks/: Alerts(KorvetSlow), The worst",
		"Reference/: Commands(sql, backup)",
		"More/: Cron, Why SQL, Why start",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestTheBuiltinContentsHaveEveryPageOnce(t *testing.T) {
	m, err := Builtin()
	if err != nil {
		t.Fatal(err)
	}

	count := map[*Page]int{m.Home: 1}
	for _, part := range m.Parts {
		for _, entry := range part.Entries() {
			count[entry.Page]++
		}
	}
	for _, page := range m.Pages {
		if count[page] != 1 || m.Find(page.Name) != page {
			t.Errorf("%s is listed %d times, or another page has its name", page.File, count[page])
		}
	}
}

func TestANameMeansOnePage(t *testing.T) {
	m := sample(t)
	for name, want := range map[string]string{
		"guides/backup":         "guides/backup.md",
		"backup":                "guides/backup.md",
		"docs/guides/backup.md": "guides/backup.md",
		"commands/backup":       "reference/commands/backup.md",
		"korvetdown":            "runbooks/KorvetDown.md",
		"/docs/runbooks/":       "runbooks/README.md",
		"runbooks/readme.md":    "runbooks/README.md",
		"commands":              "reference/commands/README.md",
		"start":                 "start.md",
		"README":                "README.md",
		"/docs":                 "README.md",
		"sql":                   "", // Two pages for users end alike.
		"ackup":                 "",
	} {
		got := ""
		if page := m.Find(name); page != nil {
			got = page.File
		}
		if got != want {
			t.Errorf("%q means %q, want %q", name, got, want)
		}
	}
}

func TestAnUnknownNameGetsSuggestions(t *testing.T) {
	m := sample(t)
	for name, want := range map[string][]string{
		"guide/bakcup":           {"guides/backup", "reference/commands/backup"},
		"sql":                    {"reference/commands/sql", "reference/sql", "adr/sql"},
		"slow":                   {"runbooks/KorvetSlow"},
		"zebra":                  nil,
		strings.Repeat("a", 1e6): nil,
	} {
		var got []string
		for _, page := range m.Suggest(name) {
			got = append(got, page.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%.20s: got %q", name, got)
		}
	}
}

func TestASectionEndsAtTheNextHeadingOfItsLevel(t *testing.T) {
	page := sample(t).Find("backup")
	for anchor, want := range map[string][2]string{
		"every-night-at-3":      {"## Every `night`", "</a>\n\n"},
		"korvet.backup.max-age": {"### Details", "</a>\n\n"},
		"former":                {"## Restoring", "# not a heading\n```\n\n"},
		"Restoring-1":           {"## Restoring", "Again.\n"},
		"":                      {"# Backing up", "Again.\n"},
	} {
		source, _ := page.Section(anchor)
		if !strings.HasPrefix(string(source), want[0]) || !strings.HasSuffix(string(source), want[1]) {
			t.Errorf("#%s is %q", anchor, source)
		}
	}

	if _, found := page.Section("not-a-heading"); found {
		t.Error("a comment in code is a section")
	}
}

func TestSearchRanksByWordsHeadingsAndReaders(t *testing.T) {
	m := sample(t)
	for query, want := range map[string][]string{
		"CRON":                   {"adr/cron", "guides/topics#cron-jobs", "guides/backup#every-night-at-3"},
		"start":                  {"start", "adr/start"},
		"overdue max-age":        {"guides/backup#korvet.backup.max-age"},
		"when are copies xyzzy?": {"guides/backup", "guides/backup#korvet.backup.max-age"},
		"overd":                  {"guides/backup#korvet.backup.max-age"},
		"xyzzy":                  nil,
		"(":                      nil,
	} {
		var got []string
		for _, found := range m.Search(query) {
			got = append(got, strings.TrimPrefix(found.Page.Command(found.Anchor), "korvet docs "))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q", query, got)
		}
	}
}
