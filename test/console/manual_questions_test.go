package console

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

func TestANewcomersQuestionsFindTheirPagesInChromiumAndTheTerminal(t *testing.T) {
	p, _ := start(t, harness.Profile{FileTier: true})
	b := openBrowser(t, p.Brokers[0])
	b.MustSetViewport(1280, 800, 1, false)
	b.visit("/docs/")

	const best = 3
	inBrowser := func(question string) []string {
		b.MustElement(".bar input").MustSelectAllText().MustInput(question)
		b.see(".results [role=status]", "“"+question+"”")
		const links = `(n) => [...document.querySelectorAll(".results a")].slice(0, n).map((a) => a.href.split("/docs/")[1]).join(" ")`
		return strings.Fields(strings.ReplaceAll(b.MustEval(links, best).Str(), "/#", "#"))
	}
	command := regexp.MustCompile(`(?m)^korvet docs (\S+)`)
	inTerminal := func(question string) (found []string) {
		for _, match := range command.FindAllStringSubmatch(harness.Command(t, "docs", "--search", question), best) {
			found = append(found, match[1])
		}
		return found
	}

	for question, page := range map[string]string{
		"keep rows for a year":           "guides/retention",
		"How do I install korvet?":       "guides/installing",
		"connect Grafana":                "guides/postgres",
		"how to back up my data":         "guides/backup",
		"restore from a backup":          "guides/restoring",
		"add a user with a password":     "reference/commands/users",
		"delete a customer's data":       "guides/erasing",
		"migrate from Kafka":             "guides/migrating",
		"store tables in S3":             "guides/own-store",
		"redis is running out of memory": "guides/memory",
		"reset consumer group offsets":   "guides/groups",
		"run on k8s":                     "guides/kubernetes",
		"import a CSV file":              "guides/loading-files",
		"high availability":              "guides/replicated",
		"send events over HTTP":          "guides/writing-events",
	} {
		found := inBrowser(question)
		if !slices.ContainsFunc(found, func(link string) bool { return link == page || strings.HasPrefix(link, page+"#") }) {
			t.Errorf("%q finds %q, want %s", question, found, page)
		}
		if printed := inTerminal(question); !slices.Equal(printed, found) {
			t.Errorf("%q finds %q in the terminal, and %q in the browser", question, printed, found)
		}
	}

	for _, unfinished := range []string{"kuberne", "kubernates"} {
		if found := inBrowser(unfinished); !slices.Contains(found, "guides/kubernetes") {
			t.Errorf("%q finds %q", unfinished, found)
		}
	}
}
