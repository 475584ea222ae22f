package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/test/faults/interrupted"
	"github.com/korvet-io/korvet/test/harness"
)

const withoutWait = "--korvet.redis.wait-aof=false"

// rack is machines with disks of their own, on one power supply.
type rack struct {
	t        *testing.T
	disks    []*harness.Disk
	machines []*harness.Machine
	seeds    []string
}

// newRack gives the settings only to a single machine.
func newRack(t *testing.T, size int, settings ...string) *rack {
	s := &rack{t: t}
	peers := harness.NewPeers(t, size)
	if size == 1 {
		peers.Settings = settings
	}
	for id := range size {
		disk := harness.NewDisk(t, 4<<30)
		machine := peers.NewMachine(id, disk.DataDir())
		s.disks = append(s.disks, disk)
		s.machines = append(s.machines, machine)
		s.seeds = append(s.seeds, machine.Addr)
	}
	s.start()
	return s
}

// start starts the machines. Their Redis does not sync by itself, so that no write survives by chance.
func (s *rack) start() {
	for _, m := range s.machines {
		m.Launch()
	}
	for _, m := range s.machines {
		m.AwaitReady()
		c := harness.ChildClient(s.t, m.DataDir)
		s.must(nil, c.Do(s.t.Context(), c.B().Arbitrary("CONFIG", "SET", "appendfsync", "no").Build()).Error())
		c.Close()
	}
}

func (s *rack) losses() []metadata.Loss {
	c := harness.ChildClient(s.t, s.machines[0].DataDir)
	defer c.Close()
	losses, err := metadata.ReadLosses(s.t.Context(), c, "korvet")
	s.must(losses, err)
	return losses
}

func (s *rack) cutPower() {
	for _, m := range s.machines {
		m.Freeze()
	}
	for i, m := range s.machines {
		m.Crash()
		s.disks[i].LoseUnsynced()
	}
	s.start()
}

func (s *rack) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *rack) admin() *kadm.Client { return kadm.NewClient(s.client()) }

func (s *rack) client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.seeds...))...)
	s.must(c, err)
	s.t.Cleanup(c.Close)
	return c
}

func TestASchemaSurvivesAPowerFailure(t *testing.T) {
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprint(size, " machines"), func(t *testing.T) {
			s := newRack(t, size)
			for _, m := range s.machines { // A follower asks the primary to sync.
				registry, err := sr.NewClient(sr.URLs(m.URL("")))
				s.must(registry, err)
				text := fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, m.ID+1)
				var registered sr.SubjectSchema
				eventually(t, "a registration", func() (err error) {
					registered, err = registry.CreateSchema(t.Context(), fmt.Sprint("s", m.ID), sr.Schema{Schema: text})
					return err
				})

				s.cutPower()
				got, err := registry.SchemaByID(t.Context(), registered.ID)
				if err != nil || got.Schema != registered.Schema.Schema {
					t.Errorf("schema %d is %q (%v), want %q", registered.ID, got.Schema, err, text)
				}
			}
		})
	}
}

func TestWhatClientsBuildOnSurvivesAPowerFailure(t *testing.T) {
	s := newRack(t, 1)
	ctx := t.Context()

	created, err := s.admin().CreateTopic(ctx, 2, 1, nil, "t")
	s.must(created, err)
	s.cutPower()
	topics, err := s.admin().ListTopics(ctx)
	if err != nil || topics["t"].ID != created.ID {
		t.Fatalf("the topic has the id %v (%v), want %v", topics["t"].ID, err, created.ID)
	}

	user := kadm.UpsertSCRAM{User: "u", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "p"}
	added, err := s.admin().AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{user})
	s.must(nil, errors.Join(err, added.Error()))
	s.cutPower()
	deleted, err := s.admin().AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: "u", Mechanism: user.Mechanism}}, nil)
	s.must(nil, errors.Join(err, deleted.Error()))
	s.cutPower()
	if users, err := s.admin().DescribeUserSCRAMs(ctx); err != nil || len(users) > 0 {
		t.Errorf("a deleted user has returned: %v, %v", users, err)
	}

	version1 := kgo.MaxVersions(kversion.V3_6_0())
	fenced, successor := interrupted.Franz(t, s.seeds, version1), interrupted.Franz(t, s.seeds, version1)
	s.must(nil, fenced.Play("t", "init,begin,send 0 old"))
	s.must(nil, successor.Play("t", "init,begin"))
	s.cutPower()
	if err := fenced.Play("t", "commit"); !errors.Is(err, kerr.ProducerFenced) {
		t.Errorf("the commit of a fenced producer: got %v, want PRODUCER_FENCED", err)
	}
}

func TestNothingAcknowledgedIsLostInAPowerFailure(t *testing.T) {
	for name, versions := range map[string]*kversion.Versions{"version 1": kversion.V3_6_0(), "version 2": kversion.Stable()} {
		t.Run("transactions of "+name, func(t *testing.T) {
			s := newRack(t, 1)
			ctx := t.Context()
			s.must(s.admin().CreateTopics(ctx, 1, 1, nil, "t", "plain"))
			producer := interrupted.Franz(t, s.seeds, kgo.MaxVersions(versions))

			s.must(s.client().ProduceSync(ctx, &kgo.Record{Topic: "plain", Value: []byte("acknowledged")}).First())
			s.cutPower()
			s.expectValues("plain", "acknowledged")

			offsets := kadm.Offsets{}
			offsets.AddOffset("plain", 0, 1, -1)
			s.must(nil, s.admin().CommitAllOffsets(ctx, "group", offsets))
			s.cutPower()
			if commits, err := s.admin().FetchOffsets(ctx, "group"); err != nil || commits["plain"][0].At != 1 {
				t.Errorf("the commits are %+v: %v", commits, err)
			}

			// Flink commits after its checkpoint, and cannot send the records again. So the open one must not abort.
			s.must(nil, producer.Play("t", "init,begin,send 0 committed,commit"))
			s.cutPower()
			s.must(nil, producer.Play("t", "begin,send 0 open"))
			s.cutPower()
			s.must(nil, producer.Play("t", "commit"))
			s.expectValues("t", "committed", "open")

			if losses := s.losses(); len(losses) > 0 {
				t.Errorf("it reports %+v", losses)
			}
		})
	}
}

// expectValues reads a topic's first committed records.
func (s *rack) expectValues(topic string, want ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	consumer := s.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer consumer.Close()

	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("%s has %q, want %q", topic, got, want)
	}
}

func TestATransactionAbortsIfItDidNotWaitForTheDisk(t *testing.T) {
	s := newRack(t, 1, withoutWait)
	s.must(s.admin().CreateTopic(t.Context(), 1, 1, nil, "t"))
	producer := interrupted.Franz(t, s.seeds, kgo.MaxVersions(kversion.V3_6_0()))

	// Without a trace of the second transaction, its commit would pass for a repetition of the first.
	s.must(nil, producer.Play("t", "init,begin,send 0 first,commit"))
	s.must(s.admin().CreateTopic(t.Context(), 1, 1, nil, "causes-a-sync"))
	s.must(nil, producer.Play("t", "begin,send 0 second"))
	s.cutPower()
	if err := producer.Play("t", "commit"); !errors.Is(err, kerr.UnknownProducerID) {
		t.Errorf("the commit of a lost transaction: got %v, want UNKNOWN_PRODUCER_ID", err)
	}
}

func TestAPowerFailureLeavesATraceIfNothingWaitedForTheDisk(t *testing.T) {
	for size, kind := range map[int]string{1: metadata.Crash, 3: metadata.LossyElection} {
		t.Run(fmt.Sprint(size, " machines"), func(t *testing.T) {
			s := newRack(t, size, withoutWait)
			s.must(s.admin().CreateTopic(t.Context(), 1, -1, nil, "causes-a-sync"))

			s.cutPower()
			eventually(t, "one loss with its time span", func() error {
				losses := s.losses()
				if len(losses) != 1 || losses[0].Kind != kind || losses[0].SinceMs == 0 || losses[0].SinceMs > losses[0].TimeMs {
					return fmt.Errorf("the losses are %+v", losses)
				}
				return nil
			})
		})
	}
}

func TestNoConsumerSeesARecordThatAPowerFailureTakesBack(t *testing.T) {
	s := newRack(t, 1)
	s.must(s.admin().CreateTopic(t.Context(), 1, 1, nil, "t"))
	producer := s.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())

	s.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("seen")}).First())
	s.expectValues("t", "seen")
	s.cutPower()
	s.expectValues("t", "seen")
}

func TestDeletedRecordsStayDeletedAfterAPowerFailure(t *testing.T) {
	s := newRack(t, 1)
	ctx := t.Context()
	s.must(s.admin().CreateTopic(ctx, 1, 1, nil, "t"))
	s.must(s.client().ProduceSync(ctx, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t"}).First())

	offsets := kadm.Offsets{}
	offsets.AddOffset("t", 0, 1, -1)
	deleted, err := s.admin().DeleteRecords(ctx, offsets)
	s.must(nil, errors.Join(err, deleted.Error()))
	s.cutPower()
	if starts, err := s.admin().ListStartOffsets(ctx, "t"); err != nil || starts["t"][0].Offset != 1 {
		t.Errorf("the log starts at %+v (%v), want 1", starts["t"][0], err)
	}
}
