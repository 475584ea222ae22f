package mirror_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/korvet-io/korvet/internal/migrate"
	"github.com/korvet-io/korvet/internal/migrate/mirror"
)

func TestStatusNamesTheClientsThatFailTheCutover(t *testing.T) {
	parallel(t)
	p := startPair(t)
	p.from.create("t", 1)
	p.from.fill("t", 1, 3)
	p.from.commit("readers", "t", 1)
	o := p.options("t")
	check(t, p.catchUp(o))
	status := func(options mirror.StatusOptions) *mirror.Status {
		s, err := p.open(o).Status(bounded(t), options)
		check(t, err)
		return s
	}
	cutover := func(skipActive bool) error {
		options := migrate.CutoverOptions{Quiet: time.Millisecond, SkipActive: skipActive}
		_, err := p.open(o).Cutover(bounded(t), mirror.CutoverOptions{CutoverOptions: options})
		return err
	}
	watching := mirror.StatusOptions{Quiet: time.Millisecond}
	expectLines(t, "without clients", status(watching).ActiveClients)

	member := p.from.open(kgo.ConsumerGroup("readers"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	await(t, "the member", func() error {
		if _, generation := member.GroupMetadata(); generation < 1 {
			return errors.New("it has not joined")
		}
		return nil
	})
	producer := p.from.open(kgo.TransactionalID("open"), kgo.TransactionTimeout(waitTimeout))
	check(t, producer.BeginTransaction())
	check(t, producer.ProduceSync(bounded(t), &kgo.Record{Topic: "t"}).FirstErr())
	s := status(watching)
	expectLines(t, "with clients", s.ActiveClients, "topics t are still written to", "groups readers have members")
	if !s.CaughtUp || len(s.Problems) > 0 {
		t.Errorf("the clients hide that the copy has caught up: %+v", s)
	}
	expectError(t, cutover(false), "groups readers have members")
	expectError(t, cutover(true), "topics t are still written to")
	expectLines(t, "ignoring them", status(mirror.StatusOptions{SkipActive: true}).ActiveClients)
	check(t, producer.EndTransaction(bounded(t), kgo.TryAbort))

	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			case <-time.After(20 * time.Millisecond):
				p.from.Client.ProduceSync(t.Context(), &kgo.Record{Topic: "t"})
			}
		}
	}()
	s = status(mirror.StatusOptions{Quiet: time.Hour, SkipActive: true})
	expectLines(t, "with a producer", s.ActiveClients, "topics t are still written to")
	close(stop)
	<-stopped

	watching.SkipActive = true
	expectLines(t, "after the producers have stopped", status(watching).ActiveClients)
	check(t, cutover(true))
}
