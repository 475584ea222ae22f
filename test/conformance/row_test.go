package conformance

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// row is one line of a table: a request and a short description of its response. A table's rows run in parallel, each
// with its own connection and topics.
type row struct {
	name string
	do   func(c *conn) string
	want string // Apache Kafka's response
	// korvet, if set, is korvet's response instead.
	korvet *difference
	// rebuilt, if set, is korvet's response once batches have left the cache and are rebuilt from their records.
	rebuilt string
	// neverCached means that the record layout rebuilds the batch even if it is in the cache.
	neverCached bool
}

// difference is a korvet response that differs from Kafka's on purpose.
type difference struct {
	want string
	doc  string // the bold words that begin its passage in docs/reference/compatibility.md
}

func differs(want, doc string) *difference { return &difference{want: want, doc: doc} }

func run(t *testing.T, to *target, rows []row) {
	t.Helper()
	for _, r := range rows {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			want := r.want
			if r.korvet != nil {
				checkDocumented(t, r.korvet.doc)
				if to.korvet {
					want = r.korvet.want
				}
			}
			if r.rebuilt != "" {
				checkDocumented(t, "Rebuilt batches")
				if to.uncached || r.neverCached && to.korvet && !to.storesBatches {
					want = r.rebuilt
				}
			}
			if got := r.do(dial(t, to)); got != want {
				t.Errorf("response:\n got %s\nwant %s", got, want)
			}
		})
	}
}

// expected picks the response to expect, for tests that are not tables.
func (c *conn) expected(kafka string, korvet *difference) string {
	c.t.Helper()
	checkDocumented(c.t, korvet.doc)
	if c.to.korvet {
		return korvet.want
	}
	return kafka
}

// checkDocumented requires a difference to be documented.
func checkDocumented(t *testing.T, words string) {
	t.Helper()
	doc, err := os.ReadFile("../../docs/reference/compatibility.md")
	if err != nil {
		t.Fatalf("read compatibility page: %v", err)
	}
	if !strings.Contains(string(doc), "**"+words+"**") {
		t.Errorf("docs/reference/compatibility.md has no passage **%s**", words)
	}
}

// code is the name of a Kafka error code, OK for none.
func code(c int16) string {
	if c == 0 {
		return "OK"
	}
	e := kerr.TypedErrorForCode(c)
	if e == nil || e.Code != c {
		return fmt.Sprintf("error code %d", c)
	}
	if e == kerr.NotLeaderForPartition {
		return "NOT_LEADER_OR_FOLLOWER" // its name since Kafka 2.6
	}
	return e.Message
}

// outcome describes a request that got no response.
func outcome(err error) string {
	if err == errClosed {
		return "closed"
	}
	return err.Error()
}

func text(s *string) string {
	if s == nil {
		return "null"
	}
	return *s
}
