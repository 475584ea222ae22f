package faults

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/rueidis"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/korvet-io/korvet/internal/metadata"
	"github.com/korvet-io/korvet/internal/redis/redisproc"
	"github.com/korvet-io/korvet/test/faults/interrupted"
	"github.com/korvet-io/korvet/test/harness"
)

// rack is machines with disks of their own, on one power supply.
type rack struct {
	t        *testing.T
	disks    []*harness.Disk
	machines []*harness.Machine
	seeds    []string
}

func newRack(t *testing.T, size int) *rack {
	s := &rack{t: t}
	peers := harness.NewPeers(t, size)
	if size == 1 {
		peers.Settings = nil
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
		c := s.redisOf(m)
		s.must(nil, c.Do(s.t.Context(), c.B().Arbitrary("CONFIG", "SET", "appendfsync", "no").Build()).Error())
		c.Close()
	}
}

func (s *rack) redisOf(m *harness.Machine) rueidis.Client {
	address, _ := redisproc.RunningAddr(m.DataDir)
	c, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{address}, DisableCache: true, ForceSingleClient: true})
	s.must(c, err)
	return c
}

func (s *rack) losses() []metadata.Loss {
	c := s.redisOf(s.machines[0])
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

	// Without a trace of the second transaction, its commit would pass for a repetition of the first.
	s.must(nil, successor.Play("t", "init,begin,send 0 first,commit"))
	s.must(s.admin().CreateTopic(ctx, 1, 1, nil, "causes-a-sync"))
	s.must(nil, successor.Play("t", "begin,send 0 second"))
	s.cutPower()
	if err := successor.Play("t", "commit"); !errors.Is(err, kerr.UnknownProducerID) {
		t.Errorf("the commit of a lost transaction: got %v, want UNKNOWN_PRODUCER_ID", err)
	}
}

func TestAPowerFailureLeavesATrace(t *testing.T) {
	for size, kind := range map[int]string{1: metadata.Crash, 3: metadata.LossyElection} {
		t.Run(fmt.Sprint(size, " machines"), func(t *testing.T) {
			s := newRack(t, size)
			if size == 1 {
				s.machines[0].Crash()
				s.start()
				if losses := s.losses(); len(losses) > 0 {
					t.Fatalf("after processes were killed on a machine that stayed up: %+v", losses)
				}
			} else {
				s.must(s.admin().CreateTopic(t.Context(), 1, -1, nil, "causes-a-sync"))
			}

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

func TestNoConsumerSkipsRecordsAfterAPowerFailure(t *testing.T) {
	for name, c := range map[string]struct {
		versions   *kversion.Versions
		nextOffset int64
	}{
		"with leader epochs, it notices the truncation": {kversion.Stable(), 0},
		"without them, what it has read is on disk":     {kversion.V2_0_0(), 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := newRack(t, 1)
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			s.must(s.admin().CreateTopic(ctx, 1, 1, nil, "t"))
			produce := func(value string) {
				s.must(s.client().ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte(value)}).First())
			}
			consumer := s.client(kgo.ConsumeTopics("t"), kgo.MaxVersions(c.versions))
			next := func() *kgo.Record {
				for {
					if records := consumer.PollRecords(ctx, 1).Records(); len(records) > 0 {
						return records[0]
					}
					s.must(nil, ctx.Err())
				}
			}

			produce("before")
			next()
			consumer.PauseFetchTopics("t")
			s.cutPower()
			produce("first")
			produce("second")
			consumer.ResumeFetchTopics("t")

			// The kernel may have written the earlier record by itself, so the offset is a lower bound.
			if r := next(); string(r.Value) != "first" || r.Offset < c.nextOffset {
				t.Errorf("the consumer continues with %q at offset %d", r.Value, r.Offset)
			}
		})
	}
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
