package documents

import (
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/korvet-io/korvet/test/harness"
)

const (
	readme         = "../../README.md"
	gettingStarted = "../../docs/getting-started.md"
)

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
		{regexp.MustCompile("(?m)^redis-cli .*").FindString(read(t, readme)), "hello"},
		{"curl -fs " + origin + "/api/v1" + path, `"value":"hello"`},
	})
}

// The commands of the first example print the output that the page shows.
func TestGettingStartedTopic(t *testing.T) {
	b := harness.Start(t, harness.Options{Own: true})
	_, redisPort, err := net.SplitHostPort(b.RedisAddr)
	if err != nil {
		t.Fatal(err)
	}
	page := read(t, gettingStarted)
	blocks := regexp.MustCompile("(?s)```(?:sh)?\n(.*?)```").FindAllStringSubmatch(page, -1)
	var commands, want string
	for _, block := range blocks {
		switch {
		case strings.Contains(block[1], "korvet produce") && strings.Contains(block[1], "XRANGE"):
			commands = block[1]
		case strings.Contains(block[1], `1) "`):
			want = block[1]
		}
	}
	_, commands, found := strings.Cut(commands, "localhost:8080/readyz\n")
	if !found || want == "" {
		t.Fatal("the page has no first topic with its outcome")
	}
	commands = strings.ReplaceAll(commands, "korvet ", korvetAt(t, b)+" ")
	commands = strings.ReplaceAll(commands, "redis-cli", "redis-cli --no-raw -p "+redisPort)
	out, err := exec.Command("bash", "-euo", "pipefail", "-c", commands).Output()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if got, want := plain(string(out)), plain(want); got != want {
		t.Errorf("got\n%s\nwhere the page has\n%s", got, want)
	}
}

func TestGettingStartedGroup(t *testing.T) {
	b := harness.Start(t, harness.Options{Own: true, Args: []string{"--korvet.broker.rebalance-delay=0"}})
	_, redisPort, err := net.SplitHostPort(b.RedisAddr)
	if err != nil {
		t.Fatal(err)
	}
	page := read(t, gettingStarted)
	blocks := regexp.MustCompile("(?s)```sh\n(korvet consume .*?)```\n\n```\n(.*?)```").FindStringSubmatch(page)
	if blocks == nil {
		t.Fatal("the page has no group with its outcome")
	}
	korvet := korvetAt(t, b)
	commands := strings.NewReplacer("redis-cli", "redis-cli --no-raw -p "+redisPort, "korvet ", korvet+" ").Replace(blocks[1])
	out, err := exec.Command("bash", "-euo", "pipefail", "-c", `echo 'o-17:{"amount":42}' | `+korvet+" produce orders -K :\n"+commands).Output()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	id := regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f-]{27}`)
	if got, want := id.ReplaceAllString(plain(string(out)), "<id>"), id.ReplaceAllString(plain(blocks[2]), "<id>"); got != want {
		t.Errorf("got\n%s\nwhere the page has\n%s", got, want)
	}
}

// The first query of a new topic has its records, with the settings of korvet init.
func TestFirstQueries(t *testing.T) {
	run := runner(t, startWithDuckDB(t, laptopSettings(t)...))
	trips := regexp.MustCompile("(?s)```sh\n(printf [^\n]* produce trips\n.*?)```").FindStringSubmatch(read(t, readme))
	visits := regexp.MustCompile("(?s)```sh\n(printf [^\n]* produce visits\n.*?)```\n\n```\n(.*?)```").FindStringSubmatch(read(t, gettingStarted))
	if trips == nil || visits == nil {
		t.Fatal("a page has no table")
	}
	for script, want := range map[string]string{trips[1]: `Rome +│ +2 │ +13\.0 `, visits[1]: regexp.QuoteMeta(visits[2])} {
		if out, err := run(script); err != nil || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s%v: %s", script, err, out)
		}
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
