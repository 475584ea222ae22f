package documents

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const readme = "../../README.md"

func TestReadmeRecordReachesTheConsole(t *testing.T) {
	b := harness.Start(t, harness.Options{Own: true})
	if want := "url=http://" + b.HTTPAddr + "/"; !strings.Contains(b.Logs(), want) {
		t.Errorf("the log lacks the console's address, %s", want)
	}
	run := runner(t, b)
	found := regexp.MustCompile("(?s)```sh\n(echo hello .*?)```.*?<(http://localhost:8080)(/.*?)>").FindStringSubmatch(read(t, readme))
	if found == nil {
		t.Fatal("README.md has no first record with a link to the console")
	}
	commands, origin, path := found[1], found[2], found[3]
	checkOutputs(t, run, []typed{
		{commands, "\nhello\n"},
		{"curl -fs " + origin + path, "greetings"},
		{regexp.MustCompile("(?m)^bin/korvet redis cli .*").FindString(read(t, readme)), "hello"},
		{"curl -fs " + origin + "/api/v1" + path, `"value":"hello"`},
	})
}

// The first query of a new topic has its records, with the settings of korvet init.
func TestFirstQueries(t *testing.T) {
	run := runner(t, startWithDuckDB(t, laptopSettings(t)...))
	trips := regexp.MustCompile("(?s)```sh\n(printf [^\n]* produce trips\n.*?)```").FindStringSubmatch(read(t, readme))
	if trips == nil {
		t.Fatal("README.md has no first table")
	}
	out, err := run(trips[1])
	if err != nil || !regexp.MustCompile(`Rome +│ +2 │ +13\.0 `).MatchString(out) {
		t.Errorf("%s%v: %s", trips[1], err, out)
	}

	overHTTP := regexp.MustCompile(`(?m)^curl .*/topics/trips/records .*\n.*`).FindString(read(t, readme))
	checkOutputs(t, run, []typed{{overHTTP, `"rows":[[4.0]]`}})
}

func TestLoadingAFile(t *testing.T) {
	run := runner(t, startWithDuckDB(t))
	page := read(t, "../../docs/guides/loading-files.md")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```\n\n```\n(.*?)```").FindStringSubmatch(page)
	if blocks == nil {
		t.Fatal("the page has no example with its output")
	}
	checkOutputs(t, run, []typed{{"cd " + t.TempDir() + "\n" + blocks[1], blocks[2]}})
}

// laptopSettings returns the arguments that give a broker of the harness the settings of the manual's first step. The
// harness's own flags override its addresses and its Redis.
func laptopSettings(t *testing.T) []string {
	dir := t.TempDir()
	harness.Command(t, "init", "laptop", "--no-download", "--dir", dir, "--korvet.postgres.port=0")
	return []string{"--config", filepath.Join(dir, "korvet.yml")}
}

// korvetAt is the shell command that runs korvet against a broker.
func korvetAt(t *testing.T, b *harness.Broker) string {
	return "KORVET_BOOTSTRAP_SERVER=" + b.Addr + " KORVET_SCHEMA_REGISTRY=" + b.HTTPAddr + " " + harness.Binary(t)
}

// plain leaves out empty lines and makes every time in ms the same.
func plain(text string) string {
	text = regexp.MustCompile(`\b1[0-9]{12}\b`).ReplaceAllString(text, "<ms>")
	return strings.TrimSpace(regexp.MustCompile(`\n\n+`).ReplaceAllString(text, "\n"))
}
