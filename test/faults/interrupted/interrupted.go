// Package interrupted makes Redis lose writes at each point of a transaction, and checks that no part of it commits and
// that its producer carries on after one abort.
package interrupted

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/redis/redistest"
)

// Client runs one step with the producer of a name, which is also its topic and its group. The steps are "init",
// "begin", "send PARTITION VALUE", "offset OFFSET", "commit" and "abort".
type Client func(name, step string) error

// scenario has the steps that Redis keeps, those that it loses, and those that follow the loss.
type scenario struct{ name, kept, lost, after string }

const (
	keptTransaction = "init,begin,send 0 kept,send 1 kept,offset 1,commit"
	lostTransaction = "begin,send 0 lost,send 1 lost,offset 2,commit"
	lastTransaction = "begin,send 0 last,send 1 last,commit"
)

func scenarios() []scenario {
	return []scenario{
		{"everything", "", "begin,send 0 debit,send 1 credit", "commit"},
		{"first-half", "", "begin,send 0 debit", "send 1 credit,commit"},
		{"second-half", "begin,send 0 debit", "send 1 credit", "commit"},
		{"middle", "begin,send 0 debit", "send 0 fee", "send 0 credit,commit"},
		{"same-partition", "", "begin,send 0 debit", "send 0 credit,commit"},
		{"offsets", "begin,send 0 debit", "offset 3", "commit"},
		{"before-offsets", "", "begin,send 0 debit", "offset 3,commit"},
		{"earlier-ones", "", lostTransaction + "," + lostTransaction + ",begin,send 0 debit", "send 1 credit,commit"},
		{"earlier-commit", "begin,send 0 lost", "send 1 lost,offset 2,commit,begin,send 1 debit", "commit"},
	}
}

// Test describes one run of all scenarios.
type Test struct {
	Seeds   []string
	Client  Client
	Offsets bool   // the client commits offsets
	Keep    func() // makes Redis keep what it has
	Lose    func() // makes Redis lose what followed
}

// Run fails t if a guarantee is broken.
func (x Test) Run(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	admin := kadm.NewClient(x.connect(t))

	for _, s := range scenarios() {
		_, err := admin.CreateTopic(ctx, 2, 1, nil, s.name)
		must(t, err)
		must(t, x.Client.Play(s.name, keptTransaction))
		redistest.Eventually(t, "the commit to complete", func() bool {
			states, err := admin.DescribeTransactions(ctx, s.name)
			return err == nil && states[s.name].State == "CompleteCommit"
		})
		must(t, x.Client.Play(s.name, s.kept))
	}
	x.Keep()
	for _, s := range scenarios() {
		must(t, x.Client.Play(s.name, s.lost))
	}
	x.Lose()

	admin = kadm.NewClient(x.connect(t))
	for _, s := range scenarios() {
		err := x.Client.Play(s.name, s.after)
		if err == nil {
			t.Errorf("%s: the interrupted transaction has committed", s.name)
			continue
		}
		t.Log(err)

		must(t, x.Client.Play(s.name, "abort,"+lastTransaction))
		if got, want := x.read(ctx, t, s.name), "kept kept last last"; got != want {
			t.Errorf("%s: a consumer reads %q, want %q", s.name, got, want)
		}
		offsets, err := admin.FetchOffsets(kadm.RequireStable(ctx), s.name)
		must(t, err)
		if got, _ := offsets.Lookup(s.name, 0); x.Offsets && (got.At != 1 || got.Err != nil) {
			t.Errorf("%s: the group is at offset %d (%v), want 1", s.name, got.At, got.Err)
		}
	}
}

// Play runs steps that are separated by commas, up to the first error.
func (c Client) Play(name, steps string) error {
	for step := range strings.FieldsFuncSeq(steps, func(r rune) bool { return r == ',' }) {
		if err := c(name, step); err != nil {
			return fmt.Errorf("%s: %s: %w", name, step, err)
		}
	}
	return nil
}

// read returns the sorted values of a topic's committed records.
func (x Test) read(ctx context.Context, t *testing.T, topic string) string {
	consumer := x.connect(t, kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var values []string
	for strings.Count(strings.Join(values, " "), "last") < 2 {
		fetches := consumer.PollFetches(ctx)
		must(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	slices.Sort(values)
	return strings.Join(values, " ")
}

func (x Test) connect(t *testing.T, options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(x.Seeds...), kgo.MetadataMinAge(100*time.Millisecond))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
