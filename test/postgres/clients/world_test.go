package clients

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// trips are the records of the topic trips. Each has its field started as its timestamp.
var trips = []string{
	`{"id":1,"city":"Rome","km":2.5,"fare":12.3,"started":"2027-01-02T10:00:00.123Z","stops":["a"],"driver":{"name":"Ann"}}`,
	`{"id":2,"city":"Oslo","km":7.25,"fare":0.05,"started":"2027-01-02T10:30:00Z","stops":["b","c d"],"driver":{"name":"Bo"}}`,
	`{"id":9007199254740993,"city":"Rome","km":4,"fare":8,"started":"2027-01-03T08:00:00Z","stops":[],"driver":{"name":"Cy"}}`,
}

// world is a broker with the tables trips and zones.
type world struct {
	*harness.Production
	address string // of the PostgreSQL port
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startBroker(t *testing.T, args ...string) world {
	port := redistest.FreePort(t)
	p := harness.StartProduction(t, harness.Profile{FileTier: true, Args: append(args,
		"--korvet.sql.enabled=true", "--korvet.sql.duckdb-dir="+harness.InstalledDuckDB(t),
		"--korvet.postgres.host=127.0.0.1", fmt.Sprint("--korvet.postgres.port=", port),
	)})
	return world{p, fmt.Sprint("127.0.0.1:", port)}
}

func start(t *testing.T) world {
	w := startBroker(t)
	createTables(t, w.kafka(t))
	return w
}

func (w world) url() string { return "postgresql://" + w.address + "/korvet" }

func (w world) kafka(t *testing.T, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(w.Seeds()...))...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

func createTables(t *testing.T, client *kgo.Client) {
	configs := map[string]*string{"remote.storage.enable": new("true"), "remote.storage.iceberg.value.format": new("auto")}
	_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, configs, "zones")
	check(t, err)
	configs["remote.storage.iceberg.columns"] = new("fare:decimal(10,2)")
	_, err = kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, configs, "trips")
	check(t, err)

	var records []*kgo.Record
	for _, trip := range trips {
		started, err := time.Parse(time.RFC3339, regexp.MustCompile(`2027[^"]*`).FindString(trip))
		check(t, err)
		records = append(records, &kgo.Record{Topic: "trips", Value: []byte(trip), Timestamp: started})
	}
	check(t, client.ProduceSync(t.Context(), records...).FirstErr())
}

// run returns the output of a program, which runs in an empty folder. node-postgres takes its user from USER.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "TZ=UTC", "USER=ann")
	var stderr strings.Builder
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", program, err, out, stderr.String())
	}
	return string(out)
}

// expect compares an output with some lines.
func expect(t *testing.T, got string, lines ...string) {
	t.Helper()
	if want := strings.Join(lines, "\n"); strings.TrimSpace(got) != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// recipe returns the code below a heading of the guide, with this broker's address.
func (w world) recipe(t *testing.T, heading string) string {
	t.Helper()
	return strings.ReplaceAll(codeIn(t, "postgres.md", heading), "localhost:5433", w.address)
}

// codeIn returns the first code below a heading of a guide.
func codeIn(t *testing.T, name, heading string) string {
	t.Helper()
	guide, err := os.ReadFile("../../../docs/guides/" + name)
	check(t, err)

	found := regexp.MustCompile("(?s)\n## " + heading + "\n.*?```\\w+\n(.*?)\n```").FindSubmatch(guide)
	if found == nil {
		t.Fatalf("the guide has no recipe for %s", heading)
	}
	return string(found[1])
}
