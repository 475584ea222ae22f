package ecosystem_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

// The brokers of these tests have the default timeouts of streams groups.

var streamsProtocol = []string{"-Dstreams.group.protocol=streams", "-Dprocessing.guarantee=exactly_once_v2"}

func parallelJVMs(t *testing.T) {
	if testing.Short() {
		t.Skip("starts JVMs")
	}
	t.Parallel()
}

// output runs a program that must succeed, and returns what it printed, with single spaces.
func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args[1:], err, out)
	}
	return strings.Join(strings.Fields(string(out)), " ")
}

func expectParts(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from: %s", part, text)
		}
	}
}

func (w *wordCount) kafkaTool(class string, args ...string) string {
	w.t.Helper()
	java := []string{"-cp", w.classpath, class, "--bootstrap-server", w.broker.Addr}
	return output(w.t, exec.Command("java", slices.Concat(jvm("128m"), java, args)...))
}

func (w *wordCount) streamsGroups(args ...string) string {
	w.t.Helper()
	return w.kafkaTool("org.apache.kafka.tools.streams.StreamsGroupCommand", args...)
}

func (w *wordCount) groupConfigs(args ...string) string {
	w.t.Helper()
	return w.kafkaTool("org.apache.kafka.tools.ConfigCommand", append(args, "--entity-type", "groups", "--entity-name", w.app)...)
}

func (w *world) korvet(args ...string) string {
	w.t.Helper()
	return output(w.t, exec.Command(harness.Binary(w.t), append(args, "-b", w.broker.Addr)...))
}

func (w *world) awaitState(group, want string) {
	w.t.Helper()
	w.await("group "+group+" to be "+want, func() error {
		state, _, err := w.describe(group)
		if err == nil && state != want {
			return fmt.Errorf("it is %s", state)
		}
		return err
	})
}

// countMore writes more lines, and checks that every word so far is counted exactly once.
func (w *wordCount) countMore() {
	w.t.Helper()
	w.write(scaled(100))
	w.awaitCommitted(w.app, w.input)
	w.checkCommitted()
}

func TestStreamsGroupCountsExactlyOnceThroughKills(t *testing.T) {
	parallelJVMs(t)
	cluster := harness.StartProduction(t, harness.Profile{Brokers: 3, FileTier: true})
	w := newWordCount(worldOf(t, cluster.Brokers[0]), "remote.storage.enable=true", "remote.storage.iceberg.target.lag.ms=1000")
	w.groupConfigs("--alter", "--add-config", "streams.num.standby.replicas=1")

	first := w.run(t.TempDir(), streamsProtocol...)
	w.awaitOpenTransaction()
	w.run(t.TempDir(), append(streamsProtocol, "-Dstreams.num.stream.threads=2")...)
	for _, b := range cluster.Brokers {
		w.awaitOpenTransaction()
		b.Kill9()
		b.Restart()
	}
	w.awaitMembers(w.app, 3)

	w.killInTransaction(first)
	w.countMore()
	w.checkTable()
}

func TestStreamsGroupOutlastsACrashOfRedis(t *testing.T) {
	parallelJVMs(t)
	b := harness.Start(t, harness.Options{Own: true})
	w := newWordCount(worldOf(t, b))
	w.run(t.TempDir(), streamsProtocol...)
	w.awaitOpenTransaction()
	b.Redis.Restart()
	w.countMore()
}

// The first rewind forgets the group and its internal topics. The second brings back the instance's predecessor.
func TestStreamsGroupOutlastsRewindsOfRedis(t *testing.T) {
	parallelJVMs(t)
	cluster := harness.StartProduction(t, harness.Profile{})
	w := newWordCount(worldOf(t, cluster.Brokers[0]))
	count := func() {
		w.write(scaled(100))
		w.checkAtLeast()
	}

	cluster.Redis.Do("SAVE")
	for range 2 {
		app := w.run(t.TempDir(), streamsProtocol[0], "-Dstreams.group.instance.id=one")
		count()
		cluster.Redis.Restart()
		count()
		cluster.Redis.Do("SAVE")
		app.stop()
	}
}

func TestStreamsGroupRunsWithTheRightsOfTheGuide(t *testing.T) {
	parallelJVMs(t)
	const listener = "--korvet.broker.listeners[0]."
	port := fmt.Sprint(redistest.FreePort(t))
	w := newWordCount(worldOf(t, harness.Start(t, harness.Options{Own: true, Args: []string{
		"--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:ANONYMOUS",
		listener + "name=apps", listener + "port=" + port, listener + "sasl.enabled=true",
	}})))

	user := kadm.UpsertSCRAM{User: "app", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "a long password"}
	if _, err := w.admin.AlterUserSCRAMs(w.context(), nil, []kadm.UpsertSCRAM{user}); err != nil {
		t.Fatal(err)
	}
	for _, rights := range []*kadm.ACLBuilder{
		kadm.NewACLs().Groups(w.app).Topics(w.input).Operations(kadm.OpRead),
		kadm.NewACLs().TransactionalIDs(w.app + "-").Topics(w.output).Operations(kadm.OpWrite),
		kadm.NewACLs().Topics(w.app+"-").Operations(kadm.OpCreate, kadm.OpRead, kadm.OpWrite, kadm.OpDelete),
	} {
		if _, err := w.admin.CreateACLs(w.context(), rights.Allow("User:app").ResourcePatternType(kadm.ACLPatternPrefixed)); err != nil {
			t.Fatal(err)
		}
	}

	w.run(t.TempDir(), append(streamsProtocol, "-Dstreams.bootstrap.servers=127.0.0.1:"+port,
		"-Dstreams.security.protocol=SASL_PLAINTEXT", "-Dstreams.sasl.mechanism=SCRAM-SHA-256",
		`-Dstreams.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="app" password="a long password";`)...)
	w.countMore()
}

// serve starts an instance with interactive queries, and returns it with its port.
func (w *wordCount) serve(properties ...string) (*child, int) {
	port := redistest.FreePort(w.t)
	program := []string{fmt.Sprint("-Dstreams.application.server=127.0.0.1:", port), "-cp", w.classpath,
		"QueriedWordCount", w.broker.Addr, w.app, w.t.TempDir(), w.input, w.output}
	return start(w.t, fmt.Sprint("word count ", port), "java", slices.Concat(jvm("256m"), streamsProtocol, properties, program)...), port
}

// awaitAnswers waits until all instances have the count of some words, and agree on one of the given places for each.
// Every place must occur.
func (w *wordCount) awaitAnswers(ports []int, places ...string) {
	w.t.Helper()
	w.await("interactive queries", func() error {
		used := map[int]bool{}
		for i := range 12 {
			word := fmt.Sprint("word", i)
			var answers []string
			for _, port := range ports {
				resp, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/%s", port, word))
				if err != nil {
					return err
				}
				body, _ := io.ReadAll(resp.Body) // a part of it is a wrong answer
				resp.Body.Close()
				answers = append(answers, string(body))
			}

			place := slices.IndexFunc(places, func(p string) bool { return answers[0] == fmt.Sprint(p, " ", w.counts[word]) })
			if place < 0 || answers[0] != answers[len(answers)-1] {
				return fmt.Errorf("%s was written %d times: %q", word, w.counts[word], answers)
			}
			used[place] = true
		}
		if len(used) < len(places) {
			return fmt.Errorf("only %d of the places %q occur", len(used), places)
		}
		return nil
	})
}

func TestStreamsGroupAnswersQueriesFromStandbysAndIsManagedByTools(t *testing.T) {
	parallelJVMs(t)
	w := newWordCount(worldOf(t, harness.Start(t, harness.Options{Own: true})))
	w.groupConfigs("--alter", "--add-config", "streams.num.standby.replicas=1")
	changelog := w.app + "-counts-changelog"

	first, a := w.serve()
	w.countMore()
	second, b := w.serve("-Dstreams.num.stream.threads=2")
	w.awaitMembers(w.app, 3)
	w.broker.Restart()
	w.countMore()
	w.awaitAnswers([]int{a, b}, fmt.Sprintf("%d [%d]", a, b), fmt.Sprintf("%d [%d]", b, a))

	endpoint := fmt.Sprint("127.0.0.1:", a)
	expectParts(t, w.streamsGroups("--list", "--state"), w.app+" Stable")
	expectParts(t, w.streamsGroups("--describe", "--group", w.app, "--members", "--verbose"), "ACTIVE: 0:[", "STANDBY: 1:[")
	expectParts(t, w.streamsGroups("--describe", "--group", w.app), w.input+" 2 0")
	expectParts(t, w.korvet("groups", "describe", w.app, "--members"), "STANDBY-TASKS", " 2 "+endpoint+" 0:")
	_, page := w.broker.Get("/groups/" + w.app)
	expectParts(t, page, "Standby tasks", endpoint, `href="/topics/`+changelog)

	first.stop()
	w.countMore()
	w.awaitAnswers([]int{b}, fmt.Sprint(b, " []"))
	second.stop()
	w.awaitState(w.app, "Empty")

	w.streamsGroups("--reset-offsets", "--group", w.app, "--input-topic", w.input, "--to-offset", "5", "--execute")
	expectParts(t, w.korvet("groups", "describe", w.app), w.input+" 2 5 ")
	w.streamsGroups("--delete", "--group", w.app, "--delete-all-internal-topics")
	if left := w.korvet("topics", "list") + w.korvet("groups", "list"); strings.Contains(left, w.app) {
		t.Errorf("after the deletion: %s", left)
	}
}

// Each protocol checks the partitions of the internal topics that the other has created.
func TestStreamsGroupJoinsTablesAndChangesItsProtocol(t *testing.T) {
	parallelJVMs(t)
	w := newWordCount(newWorld(t))
	customers := w.createTopic("customers", 2)
	keyed, err := kgo.NewClient(kgo.SeedBrokers(w.broker.Addr))
	if err != nil {
		t.Fatal(err)
	}
	defer keyed.Close()
	w.client = keyed

	for i := range 6 {
		w.produce(&kgo.Record{Topic: customers, Key: fmt.Append(nil, "customer", i), Value: fmt.Append(nil, "country", i%3)})
	}
	for _, properties := range [][]string{streamsProtocol, streamsProtocol[1:], streamsProtocol} {
		program := []string{"-cp", w.classpath, "Joins", w.broker.Addr, w.app, t.TempDir(), w.input, customers, w.output}
		app := start(t, "joins", "java", slices.Concat(jvm("256m"), properties, program)...)
		for i := range 30 {
			w.produce(&kgo.Record{Topic: w.input, Key: fmt.Append(nil, "order", w.updates), Value: fmt.Append(nil, "customer", i%6)})
			w.counts[fmt.Sprint("country", i%3)]++
			w.updates++
		}
		w.checkCommitted()
		app.stop()
		w.awaitState(w.app, "Empty")
	}
}

func TestStreamsGroupMovesFromApacheKafka(t *testing.T) {
	m := newMove(t, "app.")
	w := newWordCount(m.from)
	migrate := func(topics string, args ...string) string {
		return m.from.korvet(append([]string{"migrate", "--keep-offsets", "--topics", topics, "--to-bootstrap-server", m.to.broker.Addr}, args...)...)
	}
	w.groupConfigs("--alter", "--add-config", "streams.num.standby.replicas=2")
	app := w.run(t.TempDir(), streamsProtocol...)
	w.countMore()

	expectParts(t, m.from.korvet("groups", "describe", w.app, "--members"), " 6 - 0:0,1,2 1:0,1,2 -")
	expectParts(t, migrate(w.input, "--plan"), "also uses the topics app.wordcount-words-repartition, app.wordcount-counts-changelog")
	app.stop()
	w.awaitState(w.app, "Empty")
	migrate("app.*", "--run", "--stop-when-caught-up")
	migrate("app.*", "--cutover", "--quiet", "100ms")

	w.world = m.to
	expectParts(t, w.groupConfigs("--describe"), "streams.num.standby.replicas=2")
	w.run(t.TempDir(), streamsProtocol...)
	w.countMore()
}

func TestStreamsGroupConformanceCasesHoldForApacheKafka(t *testing.T) {
	parallelJVMs(t)
	cmd := exec.Command("go", "test", "-count=1", "-v", "-run", "^TestConformance$/^Streams", "../conformance")
	cmd.Env = append(os.Environ(), "KORVET_TEST_EXPECT=kafka", "KORVET_TEST_BOOTSTRAP="+startKafka(t, jvm("384m")).addr)
	expectParts(t, output(t, cmd), "PASS: TestConformance/StreamsGroups ", "PASS: TestConformance/StreamsTopologies ")
}
