package live

import (
	"context"
	"errors"
	"testing"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/record"
)

func TestAWaitForACopyEndsOnceTheEarlierRecordsAreCopied(t *testing.T) {
	r := newRig(t)
	p := r.topic(2)
	send(p[0], "a=1")
	send(p[1], "b=1")
	r.live.RequestCopy = func(context.Context, *metadata.Topic) error {
		r.copyAll(p...)
		send(p[0], "later=1")
		return nil
	}

	if err := r.live.AwaitCopy(t.Context(), r.entry()); err != nil {
		t.Fatal(err)
	}
	if rows := len(r.Rows(p[0])) + len(r.Rows(p[1])); rows != 2 {
		t.Errorf("the table has %d rows, want 2", rows)
	}
}

func TestAWaitForACopySaysWhyItFails(t *testing.T) {
	r := newRig(t)
	p := r.topic(1)[0]
	leader := p.Lead(record.BatchLayout)
	expect := func(want error) {
		t.Helper()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		r.live.RequestCopy = func(context.Context, *metadata.Topic) error {
			cancel()
			return nil
		}
		if err := r.live.AwaitCopy(ctx, r.entry()); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
	expect(nil)

	leader.Send(1, "a=1")
	expect(errOpenTransaction)
	leader.Commit(1)
	expect(errNotCopied)

	r.alter(p, "remote.log.copy.disable=true")
	expect(errNeverCopied)
}
