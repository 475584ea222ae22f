package mirror_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/admin/schemas"
	"github.com/korvet-io/korvet/internal/migrate/mirror"
	"github.com/korvet-io/korvet/internal/schema"
)

type object = map[string]any

func registryAt(t *testing.T, address string) *sr.Client {
	client, err := sr.NewClient(sr.URLs(address))
	check(t, err)
	return client
}

func (c *cluster) registry() *sr.Client { return registryAt(c.t, c.broker.URL("")) }

func avroRecord(name, fields string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
}

func (c *cluster) register(subject, text string, references ...sr.SchemaReference) int {
	c.t.Helper()
	id, err := c.registry().RegisterSchema(c.t.Context(), subject, sr.Schema{Schema: text, References: references}, -1, -1)
	check(c.t, err)
	return id
}

func (c *cluster) purge(subject string, versions ...int) {
	c.t.Helper()
	deletion := schemas.Deletion{All: len(versions) == 0, Versions: versions, Permanent: true}
	_, err := schemas.Registry{Client: c.registry()}.Delete(c.t.Context(), subject, deletion)
	check(c.t, err)
}

// liveVersions describes what clients see of a registry.
func (c *cluster) liveVersions() (lines []string) {
	all, err := c.registry().AllSchemas(c.t.Context())
	check(c.t, err)
	for _, s := range all {
		lines = append(lines, fmt.Sprint(s.Subject, " ", s.Version, " ", s.ID, " ", s.Schema.Schema))
	}
	return lines
}

func (p pair) sameSchemas() error {
	if from, to := p.from.liveVersions(), p.to.liveVersions(); !slices.Equal(from, to) {
		return fmt.Errorf("the source has %q, the target %q", from, to)
	}
	return nil
}

func (p pair) withSchemas(from *sr.Client, topics ...string) mirror.Options {
	o := p.options(topics...)
	o.FromRegistry, o.ToRegistry = from, p.to.registry()
	return o
}

func (p pair) status(o mirror.Options) *mirror.Status {
	p.t.Helper()
	status, err := p.open(o).Status(bounded(p.t), mirror.StatusOptions{})
	check(p.t, err)
	return status
}

// expectLines checks that the i-th line contains the i-th text, and that there are no others.
func expectLines(t *testing.T, what string, lines []string, want ...string) {
	t.Helper()
	if !slices.EqualFunc(lines, want, strings.Contains) {
		t.Errorf("%s:\n%s\nwant %q", what, strings.Join(lines, "\n"), want)
	}
}

// foreignRegistry serves what korvet's own registry could not hold. Each subject has one version.
func foreignRegistry(t *testing.T, subjects, configs map[string]object) *sr.Client {
	responses := object{"/subjects": slices.Sorted(maps.Keys(subjects))}
	for name, version := range subjects {
		responses["/subjects/"+name+"/versions"] = []int{1}
		responses["/subjects/"+name+"/versions/1"] = version
	}
	for name, config := range configs {
		responses[strings.TrimSuffix("/config/"+name, "/")] = config
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, found := responses[r.URL.Path]
		if !found || r.Method != http.MethodGet {
			w.WriteHeader(http.StatusNotFound)
			response = object{"error_code": 40401, "message": "Not found."}
		}
		_ = json.NewEncoder(w).Encode(response)
	}))
	t.Cleanup(server.Close)
	return registryAt(t, server.URL)
}

func TestPlanAndStatusNameEverySubjectThatWouldFailTheCutover(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("rides", 1)
	p.from.create("fares", 1)
	p.from.fill("rides", 1, 3)
	own := p.to.register("tried-value", `"long"`)
	purged := p.to.register("forgotten", `"double"`)
	p.to.purge("forgotten")
	rules := object{"encodingRules": []object{
		{"name": "seal", "kind": "TRANSFORM", "mode": "WRITEREAD", "type": "ENCRYPT_PAYLOAD", "disabled": false},
	}}
	metadata := object{"properties": object{"confluent:version": "1"}}
	const guid = "0b5e55ed-0000-4000-8000-000000000070" // not the one that korvet would derive
	ride := avroRecord("Ride", `{"name":"stop","type":"Stop"}`)
	from := foreignRegistry(t, map[string]object{
		"rides-value": {"id": 70, "guid": guid, "schema": ride, "metadata": metadata, "ruleSet": rules,
			"references": []object{{"name": "Stop", "subject": "types/stop", "version": 1}}},
		"types/stop":         {"id": 71, "schema": avroRecord("Stop", `{"name":"zone","type":"int","default":null}`)},
		":.test:rides-value": {"id": 70, "schema": `"int"`},
		":.eu:fares-value":   {"id": 3, "schema": `"int"`},
		"dangling":           {"id": 72, "schema": ride, "references": []object{{"name": "Stop", "subject": "gone", "version": 1}}},
		"reused":             {"id": purged, "schema": `"float"`},
		"tried-value":        {"id": own, "schema": `"string"`},
		"xml":                {"id": 73, "schema": "<a/>", "schemaType": "XML"},
	}, map[string]object{
		"":            {"compatibilityLevel": "FULL", "compatibilityPolicy": "LENIENT"},
		"rides-value": {"compatibilityPolicy": "STRICT", "normalize": true, "compatibilityGroup": "major"},
	})

	o := p.withSchemas(from, "rides", "fares")
	obstacles := []string{
		"subject :.eu:fares-value: it belongs to a moved topic", "subject dangling: ", "belongs to another schema",
		"subject tried-value: the target cannot take version 1", "--subjects '!xml' leaves it out",
	}
	plan, err := p.open(o).Plan(bounded(t))
	check(t, err)
	expectLines(t, "the plan's problems", plan.Problems, obstacles...)
	expectLines(t, "not moved", plan.NotMoved[:2], "context .test", "compatibilityGroup")
	expectLines(t, "the target after the plan", p.to.liveVersions(), "tried-value")
	expectError(t, p.catchUp(o), "subject xml")
	status := p.status(o)
	expectLines(t, "the status's problems", status.Problems, obstacles...)
	if status.CaughtUp {
		t.Error("the status is caught up")
	}

	o.Subjects = mirror.Patterns{"!:.eu:*", "!dangling", "!reused", "!t*", "!xml"}
	if status := p.status(o); !status.CaughtUp {
		t.Errorf("without those subjects: %+v", status)
	}
	_, err = p.open(o).Cutover(bounded(t), mirror.CutoverOptions{})
	check(t, err)
	for path, want := range map[string]object{
		"/subjects/rides-value/versions/1":                          {"id": 70, "guid": guid, "metadata": metadata, "ruleSet": rules},
		"/subjects/" + url.PathEscape("types/stop") + "/versions/1": {"id": 71},
		"/config":             {"compatibilityLevel": "FULL", "compatibilityPolicy": "LENIENT"},
		"/config/rides-value": {"compatibilityLevel": "FULL", "compatibilityPolicy": "STRICT", "normalize": true},
	} {
		var got object
		check(t, o.ToRegistry.Do(t.Context(), http.MethodGet, path, nil, &got))
		for key := range want {
			if fmt.Sprint(got[key]) != fmt.Sprint(want[key]) {
				t.Errorf("%s has the %s %v, want %v", path, key, got[key], want[key])
			}
		}
	}
}

func TestSubjectsThatAreRegisteredAnewAreFollowedOrReported(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("t", 1)
	registerBoth := func(field string) int {
		p.from.register("part", avroRecord("Part", `{"name":"`+field+`","type":"int"}`))
		return p.from.register("t-value", avroRecord("T", `{"name":"p","type":"Part"}`),
			sr.SchemaReference{Name: "Part", Subject: "part", Version: 1})
	}
	registerBoth("a")
	gone := p.from.register("gone", `"int"`)
	p.from.register("t-key", `"int"`)
	p.from.register("t-key", `"long"`)
	o := p.withSchemas(p.from.registry(), "t")
	check(t, o.FromRegistry.SetCompatibility(t.Context(), sr.SetCompatibility{Level: sr.CompatNone}, "t-key")[0].Err)
	end := p.follow(o)
	await(t, "the first copy", func() error {
		return errors.Join(p.sameSchemas(), o.ToRegistry.Compatibility(t.Context(), "t-key")[0].Err)
	})

	for _, subject := range []string{"t-value", "part", "gone"} {
		p.from.purge(subject)
	}
	registerBoth("b")
	check(t, o.FromRegistry.ResetCompatibility(t.Context(), "t-key")[0].Err)
	await(t, "the new versions", func() error {
		if o.ToRegistry.Compatibility(t.Context(), "t-key")[0].Err == nil {
			return errors.New("the level stays")
		}
		return p.sameSchemas()
	})
	if _, err := o.ToRegistry.SchemaByID(t.Context(), gone); err != nil {
		t.Errorf("a schema that copied records may name: %v", err)
	}
	expectError(t, end(true), "canceled")

	p.from.purge("t-key", 2)
	p.from.purge("t-value")
	p.from.register("t-value", `"bytes"`)
	expectLines(t, "after changes that no run has seen", p.status(o).Problems,
		"`korvet schemas delete t-key --version 2`", "`korvet schemas delete t-value --version 1 --permanent`")
	expectError(t, p.catchUp(o), "version 1 has the id")
	check(t, o.ToRegistry.DeleteSchema(t.Context(), "t-key", 2, sr.SoftDelete))
	p.to.purge("t-value", 1)
	if status := p.status(o); len(status.Problems) > 0 || status.SubjectsBehind != 1 || status.CaughtUp {
		t.Errorf("after the advice: %+v", status)
	}
	check(t, p.catchUp(o))
	check(t, p.sameSchemas())
	p.to.register("t-value", `["bytes","null"]`) // no import mode is left
}

// countingTransport counts the look-ups by id.
type countingTransport struct {
	mu      sync.Mutex
	lookUps int
}

func (c *countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	c.mu.Lock()
	if strings.HasPrefix(r.URL.Path, "/schemas/ids/") {
		c.lookUps++
	}
	c.mu.Unlock()
	return http.DefaultTransport.RoundTrip(r)
}

func TestASchemaIsCopiedBeforeTheFirstRecordThatNamesIt(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("t", 1)
	counter := &countingTransport{}
	from, err := sr.NewClient(sr.URLs(p.from.broker.URL("")), sr.HTTPClient(&http.Client{Transport: counter}))
	check(t, err)
	o := p.withSchemas(from, "t")
	o.Refresh = time.Hour // no regular pass
	end := p.follow(o)

	inValue := schema.AppendID(nil, schema.ID{Number: int32(p.from.register("com.example.Any", `"null"`))})
	inHeader := schema.AppendID(nil, schema.ID{Number: int32(p.from.register("t-value", `"int"`))})
	records := []*kgo.Record{
		{Topic: "t", Value: inValue},
		{Topic: "t", Value: []byte{2}, Headers: []kgo.RecordHeader{{Key: schema.Value.Header(), Value: inHeader}}},
	}
	const head, nested = `syntax = "proto3"; message Outer { `, "message A { bool a = 1; } "
	var spellings []int // the second is the twin of the first
	for _, text := range []string{
		head + "map<string, string> m = 1; " + nested + "}",
		head + "repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; string value = 2; } " +
			nested + "}",
	} {
		id, err := from.RegisterSchema(t.Context(), "outer", sr.Schema{Schema: text, Type: sr.TypeProtobuf}, -1, -1)
		check(t, err)
		spellings = append(spellings, id)
	}
	records = append(records, &kgo.Record{Topic: "t", Value: schema.AppendID(nil, schema.ID{Number: int32(spellings[1])})})
	const lookalikes = 1000
	for i := range int32(lookalikes) {
		records = append(records, &kgo.Record{Topic: "t", Key: schema.AppendID(nil, schema.ID{Number: 1e6 + i})})
	}
	check(t, p.from.Client.ProduceSync(bounded(t), records...).FirstErr())
	await(t, "the records", func() error { return p.sameBounds("t") })
	check(t, p.sameSchemas())
	if _, err := o.ToRegistry.SchemaByID(t.Context(), spellings[1]); err != nil || spellings[0] == spellings[1] {
		t.Errorf("the ids %v of two spellings: %v", spellings, err)
	}
	expectError(t, end(true), "canceled")
	if counter.lookUps > lookalikes/10 {
		t.Errorf("%d look-ups for keys that only look like ids", counter.lookUps)
	}
}

func TestEarlierVersionsAreCopiedBeforeARecordHoweverItsIDArrived(t *testing.T) {
	parallel(t)
	p := startPair(t)
	topics := []string{"orders", "direct", "referenced", "shared"}
	for _, topic := range topics {
		p.from.create(topic, 1)
	}
	o := p.withSchemas(p.from.registry(), topics...)
	o.Refresh = time.Hour // no regular pass
	end := p.follow(o)
	send := func(topic string, id int) {
		p.from.put(topic, "k="+string(schema.AppendID(nil, schema.ID{Number: int32(id)})))
		await(t, "the record", func() error { return p.sameBounds(topic) })
	}
	const added = `{"name":"n","type":"int","default":0}`
	ids := map[string]int{}
	for _, topic := range topics[1:] {
		p.from.register(topic+"-value", avroRecord(topic, ""))
		ids[topic] = p.from.register(topic+"-value", avroRecord(topic, added))
		check(t, o.FromRegistry.DeleteSchema(t.Context(), topic+"-value", 1, sr.SoftDelete))
	}
	send("orders", p.from.register("orders-value", avroRecord("Order", `{"name":"r","type":"referenced"}`),
		sr.SchemaReference{Name: "referenced", Subject: "referenced-value", Version: 2}))
	p.from.register("orders-key", avroRecord("shared", added))
	p.from.put("orders", string(schema.AppendID(nil, schema.ID{Number: int32(ids["shared"])}))+"=v")
	await(t, "the key", func() error { return p.sameBounds("orders") })

	for topic, id := range ids {
		send(topic, id)
		numbers, err := o.ToRegistry.SubjectVersions(sr.WithParams(t.Context(), sr.ShowDeleted), topic+"-value")
		if err != nil || !slices.Equal(numbers, []int{1, 2}) {
			t.Errorf("%s has the versions %v, %v", topic, numbers, err)
		}
	}
	expectError(t, end(true), "canceled")
}
