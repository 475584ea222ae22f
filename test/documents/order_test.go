package documents

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// restOfCommand matches up to the end of a shell command, which a backslash or a quotation carries over a line's end.
const restOfCommand = `(?:[^"'\\#\n]|\\(?s:.)|"(?:[^"\\]|\\(?s:.))*"|'[^']*')*.*\n`

// notRun matches the commands that install or start something, or that need programs which other suites test.
var notRun = regexp.MustCompile(`(?m)^(?:\w+=\S+ )?(?:make |sudo |helm |psql |scripts/|redis-server |kafka-\S+\.sh |` +
	`korvet doctor --production|(?:bin/)?korvet (?:init|server)|export KORVET_STORAGE_REMOTE_PATH=|` +
	`(?:bin/)?korvet (?:sql|duckdb|tables erase) |sleep )` + restOfCommand)

// followedElsewhere are the guides that start brokers of their own, or whose commands build on SQL. This package has
// tests for the first three, test/stores for the next two, and test/ecosystem for the last.
var followedElsewhere = []string{"views.md", "replicated.md", "security.md", "own-store.md", "growing.md", "migrating.md"}

func TestACommandIsLeftOutWhole(t *testing.T) {
	for _, command := range []string{
		"korvet sql 'SELECT 1'\n",
		"korvet sql \\\n  'SELECT 1'\n",
		"korvet sql \"SELECT 'a' AS \\\"b\\\"\n  FROM (SELECT 1)\"\n",
		"psql -c 'SELECT 1\n  AS \"b\"'\n",
		"make build # the broker's binary\n",
	} {
		const next = "echo 'kept'\n"
		if left := notRun.ReplaceAllString(command+next, ""); left != next {
			t.Errorf("%sleaves\n%s", command, left)
		}
	}
}

// One installation goes through every page, so a page fails if it collides with the topics and groups of an earlier
// one.
func TestGuidesWorkInReadingOrder(t *testing.T) {
	t.Run("with the settings of korvet init", func(t *testing.T) { followGuides(t, laptopSettings(t)...) })
	t.Run("without settings", func(t *testing.T) { followGuides(t) })
}

func followGuides(t *testing.T, settings ...string) {
	pages := []string{readme, gettingStarted}
	for _, link := range regexp.MustCompile(`\| \[.*?\]\((guides/.*?)\)`).FindAllStringSubmatch(read(t, "../../docs/README.md"), -1) {
		pages = append(pages, "../../docs/"+link[1])
	}
	pages = append(pages, "../../docs/reference/console.md", "../../docs/reference/native-readers.md")

	t.Setenv("KORVET_STORAGE_REMOTE_PATH", "file://"+t.TempDir())
	b := harness.Start(t, harness.Options{Own: true, Args: append(settings, "--korvet.storage.worker.tick-interval=1s")})
	run, dir, blocks := runner(t, b), t.TempDir(), 0
	for _, page := range pages {
		if slices.Contains(followedElsewhere, path.Base(page)) {
			continue
		}
		for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(read(t, page), -1) {
			script := strings.ReplaceAll(notRun.ReplaceAllString(block[1], ""), "curl $api", "curl -f $api")
			if out, err := run("cd " + dir + "\n" + script); err != nil {
				t.Fatalf("%s:\n%s%v: %s", page, script, err, out)
			}
			blocks++
		}
	}
	if blocks < 20 {
		t.Errorf("found only %d blocks of commands", blocks)
	}
}
