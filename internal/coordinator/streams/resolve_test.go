package streams

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
)

// foreignKeyJoin is a loop: each subtopology reads what the other writes.
const foreignKeyJoin = `{"subtopologies":[
	{"id":"1","sources":["customers"],"repartition_sources":[{"name":"ask"}],"repartition_sinks":["answer"],
		"changelogs":[{"name":"store"}],"copartitioned":[["customers","ask"]]},
	{"id":"0","sources":["orders"],"repartition_sources":[{"name":"answer"}],"repartition_sinks":["ask"],
		"copartitioned":[["orders","answer"]]}]}`

func parse(text string) (*Topology, error) {
	t := &Topology{}
	if err := json.Unmarshal([]byte(text), t); err != nil {
		return nil, err
	}
	return t, t.Normalize()
}

// resolveAndCreate resolves a topology, creates the missing topics, and resolves it again.
func resolveAndCreate(t *Topology, topics map[string]int32) (first, second *Plan) {
	existing := func(name string) int32 { return topics[name] }
	first = t.Resolve(existing)
	for _, topic := range first.Missing {
		topics[topic.Name] = topic.Partitions
	}
	return first, t.Resolve(existing)
}

func TestAForeignKeyJoinFollowsBothTables(t *testing.T) {
	topology, err := parse(foreignKeyJoin)
	if err != nil {
		t.Fatal(err)
	}

	topics := map[string]int32{"orders": 8, "customers": 2}
	_, plan := resolveAndCreate(topology, topics)
	if got := fmt.Sprint(topics, plan.Tasks); got != "map[answer:8 ask:2 customers:2 orders:8 store:2] [{0 8 false} {1 2 true}]" {
		t.Error(got)
	}

	topics["customers"] = 3
	_, plan = resolveAndCreate(topology, topics)
	if plan.Problem == nil || !strings.Contains(plan.Problem.Detail, "ask has 2, customers has 3") || plan.Tasks != nil {
		t.Errorf("after a joined topic has grown: %+v", plan)
	}
}

func TestAChangelogThatDoesNotFitNamesItsInput(t *testing.T) {
	topology, _ := parse(`{"subtopologies":[{"id":"0","sources":["a","b"],"changelogs":[{"name":"store"}]}]}`)
	plan, _ := resolveAndCreate(topology, map[string]int32{"a": 4, "b": 6, "store": 4})
	if want := "of b is 6, but the state in store was built for 4"; !strings.Contains(plan.Problem.Detail, want) {
		t.Error(plan.Problem.Detail)
	}
}

func TestAnInvalidTopologyIsNamed(t *testing.T) {
	for subtopologies, want := range map[string]string{
		`{"id":"0","sources":["a"]},{"id":"0","sources":["b"]}`:                     `two subtopologies have the id "0"`,
		`{"id":"0","sources":["a"]},{"id":"1","sources":["a"]}`:                     `topic a is already read by subtopology "0"`,
		`{"id":"0","repartition_sources":[{"name":"r"}],"repartition_sinks":["r"]}`: "no source topic leads to repartition topic r",
		`{"id":"0","repartition_sources":[{"name":"r","partitions":-1}]}`:           "r asks for -1 partitions",
		strings.Repeat(`{},`, maxSubtopologies) + `{}`:                              "2001 subtopologies",
	} {
		_, err := parse(`{"subtopologies":[` + subtopologies + `]}`)
		if !errors.Is(err, ErrInvalidTopology) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestTopologiesDifferOnlyInTheirContent(t *testing.T) {
	stored, _ := parse(foreignKeyJoin)
	for change, want := range map[[2]string]string{
		{`"customers","ask"`, `"ask","customers"`}:          "",
		{`"store"`, `"store","configs":{}`}:                 "",
		{`"store"`, `"store","configs":{"segment.ms":"5"}`}: `subtopology "1" differs in its changelog topics or their settings`,
		{"orders", "sales"}:                                 `subtopology "0" differs in its source topics`,
	} {
		sent, _ := parse(strings.ReplaceAll(foreignKeyJoin, change[0], change[1]))
		if got := sent.Difference(stored); got != want {
			t.Errorf("%s: got %q, want %q", change[1], got, want)
		}
	}
}

func FuzzMissingTopicsCanBeCreated(f *testing.F) {
	f.Add(foreignKeyJoin)
	f.Fuzz(func(t *testing.T, text string) {
		topology, err := parse(text)
		if err != nil {
			return
		}

		first, second := resolveAndCreate(topology, map[string]int32{"orders": 8, "customers": 2})
		if len(second.Missing) > 0 {
			t.Errorf("after creating %v, %v are missing", first.Missing, second.Missing)
		}
	})
}
