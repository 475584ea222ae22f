package console

import (
	"fmt"
	"net/url"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/messages"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/test/harness"
)

const (
	compactOnly  = `"cleanup.policy":"compact"`
	compactTable = compactOnly + `,"remote.storage.enable":"true"`
	copyAtOnce   = `"remote.storage.iceberg.target.lag.ms":"1000"`
	quickTicks   = "--korvet.storage.worker.tick-interval=1s"
)

func (a api) createTopic(name string, partitions int, configs string) {
	a.t.Helper()
	a.expect(fmt.Sprintf(`POST /topics {"topic":%q,"partitions":%d,"configs":{%s}}`, name, partitions, configs), 200)
}

// put writes records of the form key=value, or key for a tombstone.
func put(t *testing.T, client *kgo.Client, topic string, texts ...string) {
	t.Helper()
	var records []*kgo.Record
	for _, text := range texts {
		key, value, hasValue := strings.Cut(text, "=")
		r := &kgo.Record{Topic: topic, Partition: messages.AnyPartition, Key: append([]byte{}, key...)}
		if hasValue {
			r.Value = []byte(value)
		}
		records = append(records, r)
	}
	check(t, client.ProduceSync(t.Context(), records...).FirstErr())
}

// expectLatest looks up keys that are given as key=value, or alone if they must have no record.
func (a api) expectLatest(topic string, want ...string) {
	a.t.Helper()
	for _, text := range want {
		key, value, hasValue := strings.Cut(text, "=")
		request := "GET /topics/" + topic + "/keys/" + url.PathEscape(key)
		if hasValue {
			a.expect(request, 200, `"value":"`+value+`"`)
		} else {
			a.expect(request, 404, "has no record")
		}
	}
}

// awaitEviction has a topic's records copied, and waits until Redis no longer has them.
func (a api) awaitEviction(p *harness.Production, topic string, partitions int) {
	a.t.Helper()
	a.expect(`PATCH /topics/`+topic+` {"configs":{`+copyAtOnce+`}}`, 200)
	poll := time.Tick(50 * time.Millisecond)
	redistest.Eventually(a.t, "Redis drops the records of "+topic, func() bool {
		<-poll
		segments := p.Redis.Do("KEYS", "korvet:storage:segment:{*:"+topic+":*")
		streams, err := segments.AsStrSlice()
		check(a.t, err)
		for partition := range partitions {
			streams = append(streams, fmt.Sprintf("korvet:storage:local:%s:%d", topic, partition))
		}
		for _, stream := range streams {
			if p.Redis.Text("XLEN", stream) != "0" {
				return false
			}
		}
		return true
	})
}

func TestEveryBrokerFindsTheLatestRecordInEveryLayout(t *testing.T) {
	p, a := start(t, harness.Profile{Brokers: 2, FileTier: true, Args: []string{quickTicks}})
	brokers := []api{a, {t: t, broker: p.Brokers[1]}}
	client := kafka(t, p, kgo.ProducerLinger(0))
	transactional := kafka(t, p, kgo.TransactionalID("writer"), kgo.ProducerLinger(0))

	for topic, configs := range map[string]string{
		"untiered":   compactOnly,
		"compressed": compactTable + `,"storage.compression.type":"zstd"`,
		"batch":      compactTable + `,"storage.layout":"batch"`,
		"shared":     compactTable + `,"storage.layout":"shared"`,
	} {
		a.createTopic(topic, 4, configs)
		expect := func(want ...string) {
			t.Helper()
			for _, broker := range brokers {
				broker.expectLatest(topic, want...)
			}
		}
		expect("a")

		large := strings.Repeat("0123456789", 30_000)
		put(t, client, topic, "a=1", "b=1", "c=1", "a=2", "large="+large)
		expect("a=2", "b=1", "large="+large, "d")

		for round := range 6 {
			check(t, transactional.BeginTransaction())
			put(t, transactional, topic, fmt.Sprint("t=", round), "u=undecided")
			put(t, client, topic, fmt.Sprint("u=", round))
			expect(fmt.Sprint("u=", round))

			check(t, transactional.EndTransaction(t.Context(), round%2 == 0))
			expect(fmt.Sprint("t=", round-round%2), fmt.Sprint("u=", round))
		}

		if topic != "untiered" {
			a.awaitEviction(p, topic, 4)
		}
		put(t, client, topic, "a=3", "b")
		expect("a=3", "b", "c=1", "t=4", "u=5", "large="+large)

		a.expect("DELETE /topics/"+topic, 200)
		for _, broker := range brokers {
			broker.expect("GET /topics/"+topic+"/keys/a", 404, "there is no topic")
		}
	}

	a.createTopic("batch", 1, compactTable)
	brokers[1].expectLatest("batch", "a", "c")
	if found := p.Brokers[1].Metric(`korvet_lookup_keys_total{result="found"}`); found != 4*26 {
		t.Errorf("the metric counts %v keys that were found", found)
	}
}

func TestAnyKeyCanBeLookedUp(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	client := kafka(t, p)
	a.createTopic("t", 3, `"cleanup.policy":"compact,delete"`)
	put(t, client, "t", "a/b=slash", "a//b=slashes", "/=root", ".=dot", "..=dots", "=empty", "-=dash", "Köln ?#%=odd",
		"\x00\xff=binary")

	a.expectLatest("t", "a/b=slash", "a//b=slashes", "-=dash", "Köln ?#%=odd", "\x00\xff=binary", "a")
	for key, value := range map[string]string{"": "empty", ".": "dot", "..": "dots", "/": "root"} {
		a.expect("GET /topics/t/keys/-?key="+url.QueryEscape(key), 200, `"value":"`+value+`"`)
	}
	a.expect("GET /topics/t/keys/%2E%2E", 200, `"value":"dots"`)
	a.expect("GET /topics/t/keys/00ff?encoding=hex", 200, `"key":"AP8=","key_encoding":"base64","value":"binary"`)
	a.expect("GET /topics/t/keys/AP8=?encoding=base64", 200, `"value":"binary"`)
	a.expect(`POST /topics/t/keys {"keys":["absent","..",""]}`, 200, `{"records":[null,{`, `"dots"`, `"empty"`)

	for _, path := range []string{"a/b", "a//b", ""} {
		a.expect("GET /topics/t/keys/"+path, 400, "%2F")
	}
	a.expect("GET /topics/t/keys/a?key=b", 400, "needs -")
	a.expect("GET /topics/t/keys/xyz?encoding=hex", 400, "key 1")
	a.expect("GET /topics/t/keys/a?encoding=rot13", 400, "unknown encoding")
	a.expect("GET /topics/t/keys/1?encoding=json", 400, `t-key\", which does not exist`)
	a.expect(`POST /topics/t/keys {"keys":[]}`, 400, "from 1 to 100")
	a.expect(`POST /topics/t/keys {"keys":["a",null]}`, 400, "key 2 is null")
	a.expect(`POST /topics/t/keys {"keys":[`+strings.Repeat(`"a",`, 100)+`"a"]}`, 400, "from 1 to 100")

	put(t, client, "t", "large="+strings.Repeat("x", 900_000))
	a.expect(`POST /topics/t/keys {"keys":["large","large","large","large"]}`, 200)
	a.expect(`POST /topics/t/keys {"keys":["large","large","large","large","large"]}`, 413, "ask for fewer keys")

	a.expect(`POST /topics/t/messages {"key":"split","value":"1","partition":0}`, 200)
	a.expect(`POST /topics/t/messages {"key":"split","value":"2","partition":2,"headers":[{"key":"h","value":null}]}`, 200)
	a.expect("GET /topics/t/keys/split", 200, `"partition":2`, `"value":"2","headers":[{"key":"h","value":null}]`,
		`"other_partitions":[0]`)

	a.expect("DELETE /topics/t/messages", 200)
	a.expectLatest("t", "split", "a/b")

	a.createTopic("plain", 1, "")
	a.expect("GET /topics/plain/keys/a", 409, "is not compacted")
}

// registerAccounts creates a topic whose key 1 was written with two versions of its schema, and key 2 with the first.
func registerAccounts(t *testing.T, a api) {
	registry, err := sr.NewClient(sr.URLs(a.broker.URL("")))
	check(t, err)
	register := func(subject, fields string) {
		_, err := registry.CreateSchema(t.Context(), subject, sr.Schema{Schema: `{"type":"record","name":"R","fields":[` + fields + `]}`})
		check(t, err)
	}
	produce := func(id int, owner string) {
		a.expect(fmt.Sprintf(`POST /topics/accounts/messages {"partition":0,"key":"{\"id\":%d}","key_subject":"accounts-key",`+
			`"value":"{\"owner\":\"%s\"}","value_subject":"accounts-value"}`, id, owner), 200)
	}

	a.createTopic("accounts", 1, compactOnly)
	register("accounts-value", `{"name":"owner","type":"string"}`)
	register("accounts-key", `{"name":"id","type":"int"}`)
	produce(1, "old")
	produce(2, "bob")
	register("accounts-key", `{"name":"id","type":"long"}`)
	produce(1, "alice")
}

func TestKeysWithASchemaAreFoundInEveryVersion(t *testing.T) {
	_, a := start(t, harness.Profile{FileTier: true})
	registerAccounts(t, a)
	byJSON := func(key string) string { return "GET /topics/accounts/keys/" + url.PathEscape(key) + "?encoding=json" }

	a.expect(byJSON(`{"id": 1}`), 200, `"json":"{\"id\":1}"`, `"json":"{\"owner\":\"alice\"}"`)
	a.expect(byJSON(`{"id":2}`), 200, `"json":"{\"owner\":\"bob\"}"`)
	a.expect(byJSON(`{"id":3}`), 404)
	a.expect(byJSON(`{"id":"x"}`), 400, "matches no version")

	a.expect(`POST /topics/accounts/messages {"key":"{\"id\":2}","key_subject":"accounts-key"}`, 200)
	a.expect(byJSON(`{"id":2}`), 404)

	a.expect(`POST /topics/accounts/messages {"key":"08","key_encoding":"hex","value":"without an id"}`, 200)
	a.expect(byJSON(`{"id":4}`), 200, "without an id")
}

func TestTheGetCommandPrintsRecordsAndFailsForMissingKeys(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	registerAccounts(t, a)
	a.createTopic("t", 3, compactOnly)
	client := kafka(t, p, kgo.ProducerLinger(0))
	many := []string{"t"}
	var values string
	for n := range 150 {
		put(t, client, "t", fmt.Sprintf("k%d=%d", n, n))
		many = append(many, fmt.Sprint("k", n))
		values += fmt.Sprintln(n)
	}
	large := strings.Repeat("x", 900_000)
	put(t, client, "t", "\xff=binary", "large="+large)

	expect := func(code int, want, complaint string, args ...string) {
		t.Helper()
		command := exec.CommandContext(t.Context(), harness.Binary(t), append([]string{"get", "-b", a.broker.Addr}, args...)...)
		var stderr strings.Builder
		command.Stderr = &stderr
		out, _ := command.Output() // The exit code is checked instead.
		if command.ProcessState.ExitCode() != code || string(out) != want || !strings.Contains(stderr.String(), complaint) {
			t.Errorf("%.100q: %v with %.200q and %q", args, command.ProcessState, out, &stderr)
		}
	}
	expect(0, values, "", many...)
	expect(0, strings.Repeat(large+"\n", 5), "", "t", "large", "large", "large", "large", "large")
	expect(0, "binary\n", "", "t", "\xff")
	expect(0, "ff binary\n", "", "t", "ff", "--key-encoding", "hex", "-f", `%k{hex} %v\n`)
	expect(1, "k1=1\nk2=2\n", `the key "absent" has no record`, "t", "k1", "absent", "k2", "-K", "=")
	expect(0, `{"id":1} {"owner":"alice"}`+"\n", "", "accounts", `{"id":1}`, "--key-encoding", "json", "--decode", "-K", " ")
	expect(1, "", `there is no topic "absent"`, "absent", "k")
	expect(2, "", "the key is missing", "t")
	expect(2, "", "--key-encoding must be", "t", "k", "--key-encoding", "utf8")
}

func TestAKeyIsLookedUpInChromium(t *testing.T) {
	p, a := start(t, harness.Profile{FileTier: true})
	registerAccounts(t, a)
	a.createTopic("t", 3, compactTable)
	put(t, kafka(t, p), "t", "..=old", "..="+markup, "other=1")

	b := openBrowser(t, a.broker)
	b.visit("/topics/t/messages")
	b.see("#status", "3 shown")
	b.submit("#lookup", "key", "..")
	b.see("details pre", markup)
	b.see("#status", "The latest committed record")
	b.submit("#lookup", "key", "absent")
	b.see("#status", "The key has no record")
	b.submit("#lookup", "key", "xyz", "encoding", "Hex")
	b.see("#failure", "key 1")

	b.visit("/topics/accounts/messages")
	b.submit("#lookup", "key", `{"id":1}`, "encoding", "JSON")
	b.see("details pre", `"owner": "alice"`)
	b.fitsAPhone("/topics/t/messages")
}
