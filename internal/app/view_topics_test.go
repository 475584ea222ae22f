package app

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/kafka/relay"
	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/topiccopy"
	"github.com/korvet-io/korvet/internal/redis/redistest"
	"github.com/korvet-io/korvet/internal/security"
	"github.com/korvet-io/korvet/internal/security/quota"
	"github.com/korvet-io/korvet/test/harness"
)

const columnsSetting = "remote.storage.iceberg.columns"

// relayOf returns a relay to a broker's handlers. Unless id is the broker's own, its requests come through Redis.
func relayOf(b *Broker, id int32) *relay.Relay {
	p := b.current()
	return relay.New(p.kafka.server, p.redis, p.cfg.Namespace, id, p.store.Cluster.Nodes, slog.New(slog.DiscardHandler))
}

func relayed(t *testing.T, r *relay.Relay, caller security.Caller, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := r.Client(caller, options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestTheRefresherNeedsNoLoginACLOrQuota(t *testing.T) {
	b := start(t, load(t, "--korvet.redis.uri="+redistest.Start(t).URI(), "--korvet.broker.sasl.enabled=true",
		"--korvet.broker.acl.enabled=true", "--korvet.broker.super-users=User:admin"))

	own, other := relayOf(b, b.current().store.Cluster.Self().ID), relayOf(b, 99)
	go own.Serve(t.Context()) // A single broker reads no mailbox by itself.
	go other.Serve(t.Context())

	refresher := relayed(t, other, security.Refresher(), kgo.TransactionalID(security.RefresherIDPrefix+"totals"))
	marked := map[string]*string{"materialized.view": new("true")}
	if _, err := kadm.NewClient(refresher).CreateTopic(t.Context(), 1, 1, marked, "totals"); err != nil {
		t.Fatal(err)
	}

	admin := relayed(t, other, security.Caller{Principal: security.User("admin")})
	if err := admin.ProduceSync(t.Context(), &kgo.Record{Topic: "totals"}).FirstErr(); !errors.Is(err, kerr.PolicyViolation) {
		t.Errorf("a super user's record: %v", err)
	}

	tiny := quota.Change{Entity: quota.Entity{User: quota.Selector{Default: true}}, Kind: quota.Produce, Value: 1}
	if err := b.current().quotas.Alter(t.Context(), []quota.Change{tiny}); err != nil {
		t.Fatal(err)
	}

	if err := refresher.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	produce(t, refresher, "totals", strings.Repeat("row ", 10_000))
	produce(t, refresher, "totals", "row")
	if err := refresher.EndTransaction(t.Context(), kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
}

// viewTopic is the topic v, which a test writes as its refresher, and reads with DuckDB.
type viewTopic struct {
	t      *testing.T
	broker *Broker
	client *kgo.Client
}

func newViewTopic(t *testing.T, columns string, settings ...string) *viewTopic {
	b := start(t, load(t, "--korvet.redis.uri="+redistest.Start(t).URI(), "--korvet.storage.remote.path=file://"+t.TempDir(),
		"--korvet.sql.enabled=true", "--korvet.sql.duckdb-dir="+harness.InstalledDuckDB(t),
		"--korvet.storage.worker.tick-interval=200ms"))
	v := &viewTopic{t: t, broker: b, client: relayed(t, relayOf(b, b.current().store.Cluster.Self().ID), security.Refresher())}

	configs := map[string]*string{
		"materialized.view": new("true"), "cleanup.policy": new("compact"), "remote.storage.enable": new("true"), columnsSetting: &columns,
	}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		configs[name] = &value
	}
	if _, err := kadm.NewClient(v.client).CreateTopic(t.Context(), 1, 1, configs, "v"); err != nil {
		t.Fatal(err)
	}
	return v
}

func (v *viewTopic) set(name, value string) {
	v.t.Helper()
	results, err := kadm.NewClient(v.client).AlterTopicConfigs(v.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, "v")
	if err != nil || results[0].Err != nil {
		v.t.Fatal(err, results)
	}
}

func (v *viewTopic) write(key string, value []byte) {
	v.t.Helper()
	if err := v.client.ProduceSync(v.t.Context(), &kgo.Record{Topic: "v", Key: []byte(key), Value: value}).FirstErr(); err != nil {
		v.t.Fatal(err)
	}
}

// query returns the cells of a result, joined by | and line breaks, and then any warnings. It returns an error as text.
func (v *viewTopic) query(sql string) string {
	v.t.Helper()
	request, _ := json.Marshal(map[string]string{"query": sql})
	resp, err := http.Post("http://"+v.broker.HTTPAddr()+"/api/v1/sql", "application/json", strings.NewReader(string(request)))
	if err != nil {
		v.t.Fatal(err)
	}
	defer resp.Body.Close()

	var result struct {
		Rows     [][]any
		Warnings []any
	}
	body, _ := io.ReadAll(resp.Body)
	if json.Unmarshal(body, &result) != nil || resp.StatusCode != http.StatusOK || len(result.Warnings) > 0 {
		return string(body)
	}

	var lines []string
	for _, row := range result.Rows {
		var cells []string
		for _, cell := range row {
			cells = append(cells, fmt.Sprint(cell))
		}
		lines = append(lines, strings.Join(cells, "|"))
	}
	return strings.Join(lines, "\n")
}

// expect checks a query of the live table at once. TABLE stands for the table.
func (v *viewTopic) expect(sql, want string) {
	v.t.Helper()
	if got := v.query(strings.ReplaceAll(sql, "TABLE", "v")); got != want {
		v.t.Errorf("%s gives\n%s\nwant\n%s", sql, got, want)
	}
}

// expectCopied waits until the copied table gives a result, and then checks the live one again.
func (v *viewTopic) expectCopied(sql, want string) {
	v.t.Helper()
	v.set("remote.storage.iceberg.target.lag.ms", "1000")
	var got string
	defer func() {
		if got != want {
			v.t.Logf("%s gives\n%s\nwant\n%s", sql, got, want)
		}
	}()
	eventually(v.t, "the copied table", func() bool {
		got = v.query(strings.ReplaceAll(sql, "TABLE", "korvet.v"))
		return got == want
	})
	v.expect(sql, want)
}

const describeOwn = "SELECT string_agg(column_name || ' ' || column_type, ', ') FROM (DESCRIBE TABLE) " +
	"WHERE NOT regexp_matches(column_name, '^_kafka_(partition|offset|timestamp|append_time|key|value|headers)')"

func TestTheCopyOfAMaterializedViewIsAnOrdinaryTopic(t *testing.T) {
	v := newViewTopic(t, "n:long")
	v.write("1", []byte(`{"n":1}`))

	user := client(t, v.broker)
	cluster := migrate.NewCluster(user)
	m, err := topiccopy.Open(t.Context(), topiccopy.Options{From: cluster, To: cluster, Source: "v", Target: "copied"})
	if err == nil {
		err = m.Copy(t.Context(), false)
	}
	if err != nil {
		t.Fatal(err)
	}

	if err := user.ProduceSync(t.Context(), &kgo.Record{Topic: "copied", Key: []byte("2"), Value: []byte(`{"n":2}`)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	v.expect("SELECT sum(n) FROM copied", "3")
}

func TestDeclaredColumnsAreExact(t *testing.T) {
	const (
		columns = `z:timestamp,n:timestamp_ntz,"sum(a, b): é":decimal(38,9),l:long,i:int,d:double,f:float,s:string,u:uuid,b:binary,` +
			`li:list<string>,m:map<long,list<double>>,st:struct<z:timestamp,n:timestamp_ntz,"a b":decimal(38,0),e:list<struct<s:string>>>`
		types = `z TIMESTAMP WITH TIME ZONE, n TIMESTAMP, sum(a, b): é DECIMAL(38,9), l BIGINT, i INTEGER, d DOUBLE, f FLOAT, ` +
			`s VARCHAR, u UUID, b BLOB, li VARCHAR[], m MAP(BIGINT, DOUBLE[]), ` +
			`st STRUCT(z TIMESTAMP WITH TIME ZONE, n TIMESTAMP, "a b" DECIMAL(38,0), e STRUCT(s VARCHAR)[])`
		full = `{"z":"2027-01-09T10:00:00.000001Z","n":"2027-01-09T10:00:00","sum(a, b): é":12345678901234567890123456789.123456789,` +
			`"l":-9007199254740993,"i":2147483647,"d":0.30000000000000004,"f":16777216.0,"s":"N/A",` +
			`"u":"123e4567-e89b-12d3-a456-426614174000","b":"AP8=","li":["","N/A","null",null],` +
			`"m":{"9007199254740993":[5e-324,null],"1":[],"2":null},"st":{"z":"2027-01-09T10:00:00Z","n":"2027-01-09T10:00:00",` +
			`"a b":-99999999999999999999999999999999999999,"e":[{"s":""},null,{"s":null}]}}`
		wanted = `WITH wanted AS (VALUES (TIMESTAMPTZ '2027-01-09 10:00:00.000001Z', TIMESTAMP '2027-01-09 10:00:00', ` +
			`12345678901234567890123456789.123456789, -9007199254740993, 2147483647, 0.1::DOUBLE + 0.2::DOUBLE, 16777216::FLOAT, 'N/A', ` +
			`'123e4567-e89b-12d3-a456-426614174000'::UUID, '\x00\xFF'::BLOB, ['', 'N/A', 'null', NULL], ` +
			`MAP {9007199254740993: [5e-324, NULL], 1: [], 2: NULL}, {z: TIMESTAMPTZ '2027-01-09 10:00:00Z', ` +
			`n: TIMESTAMP '2027-01-09 10:00:00', "a b": '-99999999999999999999999999999999999999'::DECIMAL(38,0), ` +
			`e: [{s: ''}, NULL, {s: NULL}]}), ` +
			`(NULL, NULL, NULL, NULL, NULL, 1.7976931348623157e308, 0.1::FLOAT, '', NULL, ''::BLOB, [], MAP {}, ` +
			`{z: NULL, n: NULL, "a b": NULL, e: []}), ` +
			`(NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'null', NULL, NULL, NULL, NULL, NULL)) `
		matches = wanted + `SELECT count(*) FROM (FROM wanted INTERSECT SELECT COLUMNS(lambda c: c NOT LIKE '_kafka_%') FROM TABLE)`
	)

	for _, isView := range []string{"true", "false"} {
		t.Run("view="+isView, func(t *testing.T) {
			v := newViewTopic(t, columns, "materialized.view="+isView)
			v.expect(strings.ReplaceAll(describeOwn, "TABLE", "korvet.v"), types)

			v.write("1", []byte(full))
			v.write("2", []byte(`{"d":1.7976931348623157e308,"f":0.1,"s":"","b":"","li":[],"m":{},"st":{"e":[]}}`))
			v.write("3", []byte(`{"z":null,"s":"null","li":null,"m":null,"st":null}`))
			v.expect(matches, "3")
			v.expectCopied(matches, "3")
			v.expectCopied(describeOwn, types)
		})
	}
}

func TestDeclaredColumnsExceedTheLimitOnInferredOnes(t *testing.T) {
	var columns, types, members []string
	for i := 600; i > 0; i-- {
		columns = append(columns, fmt.Sprintf("c%d:int", i))
		types = append(types, fmt.Sprintf("c%d INTEGER", i))
		members = append(members, fmt.Sprintf(`"c%d":%[1]d`, i))
	}

	for _, isView := range []string{"true", "false"} {
		t.Run("view="+isView, func(t *testing.T) {
			v := newViewTopic(t, strings.Join(columns, ","), "materialized.view="+isView)
			v.expect(describeOwn, strings.Join(types, ", "))
			v.write("1", []byte("{"+strings.Join(members, ",")+"}"))

			const sum = "SELECT list_sum([*COLUMNS('^c[0-9]+$')]) FROM TABLE"
			v.expect(sum, "180300")
			v.expectCopied(sum, "180300")
		})
	}
}

func TestAViewsTableFollowsItsDeclarations(t *testing.T) {
	v := newViewTopic(t, "a:long,b:decimal(4,2),c:string,gone:long,s:struct<x:long,y:long>,l:list<long>")
	v.write("1", []byte(`{"a":1,"b":1.50,"c":"7","gone":1,"s":{"x":1,"y":2,"z":3},"l":[1],"later":"x"}`))
	v.write("2", []byte(`{"a":2,"c":"text"}`))
	v.write("3", []byte(`{"a":3,"c":"text"}`))
	v.write("4", []byte(`{"a":4,"c":"text"}`))
	v.write("3", nil)
	v.expectCopied("SELECT sum(a) FROM TABLE", "7")

	// The rows 2 and 4 do not convert, until they are replaced.
	const types = "later VARCHAR, a DOUBLE, b VARCHAR, c BIGINT, s STRUCT(y BIGINT, z BIGINT), l DOUBLE[]"
	v.set(columnsSetting, "later:string,a:double,b:string,c:long,s:struct<y:long,z:long>,l:list<double>")
	v.expect(describeOwn, types)
	v.expectCopied(describeOwn, types)
	v.write("2", []byte(`{"a":2.5,"b":"x","c":8,"s":{"z":4},"l":[0.5]}`))
	v.write("4", nil)

	const rows, want = "SELECT concat_ws(' ', later, a, b, c + 0, s, l::VARCHAR) FROM TABLE ORDER BY a",
		"x 1.0 1.50 7 {'y': 2, 'z': 3} [1.0]\n2.5 x 8 {'y': NULL, 'z': 4} [0.5]"
	v.expect(rows, want)
	v.expectCopied(rows, want)
}
