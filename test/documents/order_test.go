package documents

import (
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

// notRun matches the lines that install or start something, or that need programs which other suites test.
var notRun = regexp.MustCompile(`(?m)^(?:\w+=\S+ )?(?:make |sudo |helm |psql |scripts/|redis-server |kafka-\S+\.sh |` +
	`alias |korvet doctor --production|(?:bin/)?korvet (?:init|server)|export KORVET_STORAGE_REMOTE_PATH=|` +
	`(?:bin/)?korvet (?:sql|duckdb|tables erase) |sleep )(?:.*\\\n)*.*\n`)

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
	t.Setenv("KORVET_STORAGE_REMOTE_PATH", "file://"+t.TempDir())
	b := harness.Start(t, harness.Options{Own: true, Args: append(settings, "--korvet.storage.worker.tick-interval=1s")})
	run, dir, blocks := runner(t, b), t.TempDir(), 0
	for _, page := range pages {
		text := read(t, page)
		if strings.HasSuffix(page, "/migrating.md") { // test/ecosystem runs the earlier sections against Apache Kafka
			text = text[strings.Index(text, "\n## Copying a topic\n"):]
		}
		if strings.HasSuffix(page, "/replicated.md") || strings.HasSuffix(page, "/security.md") { // They start their own.
			continue
		}
		if strings.HasSuffix(page, "/own-store.md") || strings.HasSuffix(page, "/growing.md") { // test/stores runs them
			continue
		}
		for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(text, -1) {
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
